using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// Holds the values that one entry reads. A paged store gathers them before the entry is applied, so that the event loop never waits for the disk, even if
/// another thread evicts a value in the meantime. Use it from one thread at a time.
/// </summary>
/// <param name="values">The value store of the state.</param>
/// <param name="parser">The event loop's parser, or null on another thread.</param>
internal sealed class HeldValues(IValueStore values, CommandParser? parser = null) : IValueReader
{
    /// <summary>The held values, by address.</summary>
    private readonly Dictionary<long, ReadOnlyMemory<byte>> _held = [];
    private Func<Row, ReadOnlyMemory<byte>?>? _source;
    private long _index;

    public long Bytes { get; private set; }

    /// <summary>The first version whose value the source could not provide in the last gathering, or null if it provided all of them.</summary>
    public Row? FirstMissed { get; private set; }

    /// <summary>Returns the keys whose values an entry may read, depending on the state.</summary>
    public static List<KeyRange> KeysReadBy(ReadOnlySpan<byte> payload, CommandParser? parser = null)
    {
        ReadOnlySpan<byte> command = CommandIn(payload);
        if (KeyValueCommand.TryRead(command, out KeyValueCommand simple))
            return simple is { Operation: KeyValueOperation.CompareAndSwap, ExpectsAbsent: false } ? [KeyRange.Key(simple.Key.ToArray())] : [];
        return TransactionIn(command, parser) is { } transaction && ReadsValues(transaction) ? [.. KeysReadBy(transaction)] : [];
    }

    /// <summary>Gathers and holds the values that an entry reads in a state, and releases the values of any other entry.</summary>
    /// <param name="entry">The next entry to be applied to that state.</param>
    /// <param name="live">Returns the writer's tree, or a tree that the caller holds.</param>
    /// <param name="source">Returns the value of a version, or null if it is not available.</param>
    /// <returns>False if the source could not provide a value.</returns>
    public bool TryGather(in Entry entry, Func<TreeView> live, Func<Row, ReadOnlyMemory<byte>?> source)
    {
        if (entry.Index != _index) Begin(entry.Index);
        return entry.Kind != EntryKind.Command || TryGather(entry.Payload.Span, live, source);
    }

    /// <summary>Gathers and holds the values for a command that has no entry yet. The instance must then be used only for that command.</summary>
    public bool TryGather(ReadOnlySpan<byte> payload, Func<TreeView> live, Func<Row, ReadOnlyMemory<byte>?> source)
    {
        ReadOnlySpan<byte> command = CommandIn(payload);
        if (command is [] or [(byte)KeyValueOperation.Put, ..]) return true;
        (_source, FirstMissed) = (source, null);
        try
        {
            Visit(command, live);
        }
        finally
        {
            _source = null;
        }

        return FirstMissed is null;
    }

    public void Hold(in Row row, ReadOnlyMemory<byte> value)
    {
        Bytes += value.Length;
        if (row.HasLongValue) _held[row.Address] = value;
    }

    /// <returns>The value, or null if it is not held or the held values belong to another state.</returns>
    public ReadOnlyMemory<byte>? Find(IValueStore state, in Row row) =>
        state == values && _held.TryGetValue(row.Address, out ReadOnlyMemory<byte> held) ? held : default(ReadOnlyMemory<byte>?);

    /// <summary>Takes over the values that another thread has gathered for the same state.</summary>
    public void Take(HeldValues gathered)
    {
        Begin(gathered._index);
        foreach ((long address, ReadOnlyMemory<byte> value) in gathered._held) _held[address] = value;
    }

    public ReadOnlyMemory<byte> Load(in Row row)
    {
        if (_held.Count > 0 && _held.TryGetValue(row.Address, out ReadOnlyMemory<byte> held)) return held;
        if (_source is null) return values.Load(row);
        if (_source(row) is not { } loaded)
        {
            // Any value can be returned here, because the result is discarded.
            FirstMissed ??= row;
            return default;
        }

        Hold(row, loaded);
        return loaded;
    }

    private static Txn? TransactionIn(ReadOnlySpan<byte> command, CommandParser? parser) =>
        ((parser is null ? StoreCommand.TryRead(command) : parser.Read(command)) as StoreCommand.Transact)?.Transaction;

    /// <summary>
    /// Returns true if <see cref="KeysReadBy(TxnOperation)"/> would return any key. Most transactions read no values, and this check does not allocate.
    /// </summary>
    private static bool ReadsValues(TxnOperation operation) => operation is PutOperation { Options.KeepValue: true }
        || (operation is Txn transaction && (Array.Exists(transaction.Conditions, static condition => condition.Target == CompareTarget.Value)
            || Array.Exists(transaction.Success, ReadsValues) || Array.Exists(transaction.Failure, ReadsValues)));

    private static IEnumerable<KeyRange> KeysReadBy(TxnOperation operation) => operation switch
    {
        PutOperation { Options.KeepValue: true } put => [KeyRange.Key(put.Key)],
        Txn transaction => transaction.Conditions.Where(static condition => condition.Target == CompareTarget.Value).Select(static condition => condition.Keys)
            .Concat(transaction.Success.Concat(transaction.Failure).SelectMany(KeysReadBy)),
        _ => [],
    };

    private static ReadOnlySpan<byte> CommandIn(ReadOnlySpan<byte> payload)
    {
        ReadOnlySpan<byte> command = payload.Length > SessionEnvelope.HeaderSize ? payload[SessionEnvelope.HeaderSize..] : default;
        _ = CallerMark.Take(ref command);
        return command;
    }

    private void Begin(long index)
    {
        _index = index;
        if (_held.Count > 0) _held.Clear();
    }

    private void Visit(ReadOnlySpan<byte> command, Func<TreeView> live)
    {
        if (KeyValueCommand.TryRead(command, out KeyValueCommand simple))
        {
            if (simple is { Operation: KeyValueOperation.CompareAndSwap, ExpectsAbsent: false } && TreeReader.Find(live(), simple.Key) is { } current)
                _ = Load(current);
        }
        else if (TransactionIn(command, parser) is { } transaction && ReadsValues(transaction))
        {
            foreach (Row kept in new TxnSteps(transaction, live(), this).KeptValues()) _ = Load(kept);
        }
    }
}
