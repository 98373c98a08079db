using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;

namespace DEngine.Storage.Backups.Salvaging;

/// <summary>The keys on which the effect of a conditional command depends, and the keys that it may write in any of its branches.</summary>
internal sealed class CommandKeys
{
    private readonly int _commandLength;

    private CommandKeys(int commandLength) => _commandLength = commandLength;

    public List<KeyRange> Read { get; } = [];

    public List<KeyRange> Written { get; } = [];

    /// <returns>The keys, or null if the entry is neither a transaction nor a compare-and-swap.</returns>
    public static CommandKeys? Of(in Entry entry)
    {
        ReadOnlySpan<byte> command = CommandIn(entry);
        var keys = new CommandKeys(command.Length);
        if (KeyValueCommand.TryRead(command, out KeyValueCommand simple) && simple.Operation == KeyValueOperation.CompareAndSwap)
        {
            keys.Read.Add(KeyRange.Key(simple.Key.ToArray()));
            keys.Written.Add(keys.Read[0]);
            return keys;
        }

        if (StoreCommand.TryRead(command) is not StoreCommand.Transact transact) return null;
        keys.Add(transact.Transaction);
        return keys;
    }

    public static bool EndsLeases(in Entry entry) => StoreCommand.TryRead(CommandIn(entry)) is StoreCommand.Revoke or StoreCommand.Maintain;

    /// <summary>Returns the same entry with a command that changes nothing. Its session still counts it, so the client's later commands are applied.</summary>
    public Entry WithoutEffect(in Entry entry) =>
        entry with { Payload = (byte[])[.. entry.Payload.Span[..^_commandLength], .. new StoreCommand.Renew([]).Encode().Span] };

    private static ReadOnlySpan<byte> CommandIn(Entry entry)
    {
        ReadOnlySpan<byte> command = entry.Kind == EntryKind.Command && entry.Payload.Length > SessionEnvelope.HeaderSize
            ? entry.Payload.Span[SessionEnvelope.HeaderSize..]
            : default;
        _ = CallerMark.Take(ref command);
        return command;
    }

    private void Add(TxnOperation operation)
    {
        if (operation is PutOperation put) Written.Add(KeyRange.Key(put.Key));
        if (operation is PutOperation { Options: { KeepValue: true } or { KeepLease: true } }) Read.Add(Written[^1]);
        if (operation is DeleteOperation delete) Written.Add(delete.Keys);
        if (operation is not Txn transaction) return;
        Read.AddRange(transaction.Conditions.Select(static condition => condition.Keys));
        foreach (TxnOperation inner in transaction.Success.Concat(transaction.Failure)) Add(inner);
    }
}
