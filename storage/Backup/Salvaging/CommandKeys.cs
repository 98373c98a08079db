using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;

namespace DEngine.Storage.Backups.Salvaging;

/// <summary>What the effect of a write command depends on, and the keys that it may write in any of its branches.</summary>
internal sealed class CommandKeys
{
    private readonly int _commandLength;

    private CommandKeys(int commandLength) => _commandLength = commandLength;

    public List<KeyRange> Read { get; } = [];

    public List<KeyRange> Written { get; } = [];

    /// <summary>The keys whose version or creation revision the command compares with a number other than 0. A put does not overwrite these fields.</summary>
    public List<KeyRange> Counted { get; } = [];

    /// <summary>The leases that the command's puts name.</summary>
    public List<long> Leases { get; } = [];

    /// <summary>Whether the command reads a past revision, and is therefore rejected if that revision is compacted.</summary>
    public bool ReadsHistory { get; private set; }

    /// <summary>Whether the command may put a key, and is therefore subject to the store's size limit.</summary>
    public bool Puts { get; private set; }

    /// <returns>The keys, or null if the entry is not a put, a compare-and-swap or a transaction.</returns>
    public static CommandKeys? Of(in Entry entry)
    {
        ReadOnlySpan<byte> command = CommandIn(entry);
        var keys = new CommandKeys(command.Length);
        if (KeyValueCommand.TryRead(command, out KeyValueCommand simple) && simple.Operation != KeyValueOperation.Delete)
        {
            keys.Puts = true;
            keys.Written.Add(KeyRange.Key(simple.Key.ToArray()));
            if (simple.Operation == KeyValueOperation.CompareAndSwap) keys.Read.Add(keys.Written[0]);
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
        Puts |= operation is PutOperation;
        ReadsHistory |= operation is GetOperation { Options.Revision: not 0 };
        if (operation is PutOperation { Options.Lease: not 0 and var lease }) Leases.Add(lease);
        if (operation is PutOperation put) Written.Add(KeyRange.Key(put.Key));
        if (operation is PutOperation { Options: { KeepValue: true } or { KeepLease: true } }) Read.Add(Written[^1]);
        if (operation is DeleteOperation delete) Written.Add(delete.Keys);
        if (operation is not Txn transaction) return;
        Read.AddRange(transaction.Conditions.Select(static condition => condition.Keys));
        Counted.AddRange(transaction.Conditions
            .Where(static condition => condition is { Target: CompareTarget.Version or CompareTarget.CreateRevision, Number: not 0 })
            .Select(static condition => condition.Keys));
        foreach (TxnOperation inner in transaction.Success.Concat(transaction.Failure)) Add(inner);
    }
}
