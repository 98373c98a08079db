using DEngine.Core.Service;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;

namespace DEngine.Simulation.Invariants.Responses;

/// <summary>Checks that the request limits in front of the log admit every small command that the store accepts.</summary>
internal static class RequestLimitsChecker
{
    private static readonly RequestLimits Limits = new(new TxnRules(KeyValueLimits.MaxKeyBytes, KeyValueLimits.MaxValueBytes));

    public static void OnAccepted(string clientName, StoreCommand command)
    {
        if (!Limits.MayPropose(EntryKind.Command, command.Encode().Fill(1, 1, 0).Span))
            throw new ViolationException($"TXN a node's limits reject a small command of {clientName} that the store accepts");
    }
}
