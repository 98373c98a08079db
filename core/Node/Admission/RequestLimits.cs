using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Services;

namespace DEngine.Core.Service;

/// <summary>Holds what a client has encoded to the node's limits, which the client may not know.</summary>
internal sealed class RequestLimits(TxnRules rules)
{
    /// <summary>Why a query that came over the network is not answered; null: it is.</summary>
    public RequestMistake? MistakeOf(StoreQuery query) => query switch
    {
        StoreQuery.Ranges ranges => ranges.Queries.Select(range => rules.MistakeOf(range.Keys)).FirstOrDefault(static mistake => mistake is not null),
        StoreQuery.Evaluate evaluate => rules.MistakeOf(evaluate.Transaction),
        StoreQuery.Lease { KeysAfter: { IsEmpty: false } after } => rules.MistakeOfKey(after.Length),
        _ => null,
    };

    /// <summary>Whether a command that came over the network may enter the log.</summary>
    public bool MayPropose(EntryKind kind, ReadOnlySpan<byte> payload)
    {
        if (kind == EntryKind.RegisterSession) return payload.IsEmpty;
        if (!SessionEnvelope.TryRead(payload, out SessionEnvelope envelope)) return false;
        if (envelope.Closes) return true;
        if (ServiceCommand.TryFind(envelope.Command, out ReadOnlySpan<byte> named)) return !CallerMark.IsIn(envelope.Command) && MayCall(named);
        if (AccessCommand.IsIn(envelope.Command))
            return AccessCommand.TryRead(envelope.Command) is { } change && (!change.NamesKeys || rules.MistakeOf(change.Keys) is null);
        if (StoreCommand.IsIn(envelope.Command)) return MayPropose(envelope.Command);
        return KeyValueCommand.TryRead(envelope.Command, out KeyValueCommand command)
            && (command.Key.IsEmpty || rules.IsKeyLength(command.Key.Length)) && rules.MistakeOfValue(Math.Max(command.Value.Length, command.Expected.Length)) is null;
    }

    /// <summary>The other kinds of <see cref="ServiceCommand"/> are exempt from rights, so only a node may write them.</summary>
    private bool MayCall(ReadOnlySpan<byte> named) => NamePrefix.IsValid(NamePrefix.NameIn(named))
        && ServiceCommand.TryRead(NamePrefix.After(named).ToArray()) is ServiceCommand.Call { IsRemote: true } call && rules.MistakeOfValue(call.Json.Length) is null;

    private bool MayPropose(ReadOnlySpan<byte> command) => command.Length <= rules.TransactionBytesMax && StoreCommand.TryRead(command) switch
    {
        null or StoreCommand.Maintain => false,
        StoreCommand.Transact transact => rules.MistakeOf(transact.Transaction) is null,
        _ => true,
    };
}
