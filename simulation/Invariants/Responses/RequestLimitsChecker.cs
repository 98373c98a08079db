using DEngine.Core.Service;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Simulation.Model;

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

    /// <summary>Compares the result of validating a transaction or a query with the model's.</summary>
    public static void OnValidated(RequestError? error, bool isValid)
    {
        if (error is null != isValid) throw new ViolationException($"STORE the model disagrees with a validation that finds {error?.Message ?? "no error"}");
    }

    /// <summary>Checks the key under which a front end counts a transaction, which it finds without parsing the transaction.</summary>
    public static void OnCounted(Txn transaction, ReadOnlySpan<byte> key)
    {
        if (StoreModel.Text(key) != RequestModel.FirstKeyOf(transaction))
            throw new ViolationException($"STORE a transaction is counted under '{StoreModel.Text(key)}', which is not its first key");
    }
}
