using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// The values that one entry reads. A paged store gathers them before the entry is applied, so that the loop never waits for a disk, and nothing that another
/// thread evicts meanwhile is missed. One thread at a time.
/// </summary>
internal sealed class HeldValues(IValueStore values) : IValueReader
{
    private readonly Dictionary<KeyValueRecord, KeyValueRecord> _held = new(SameVersion.Instance);
    private Func<KeyValueRecord, KeyValueRecord?>? _source;
    private bool _hasMissed;
    private long _index;
    private StoreCommand? _command;

    public long Bytes { get; private set; }

    /// <summary>The keys whose values an entry reads in some state.</summary>
    public static List<KeyRange> KeysReadBy(ReadOnlySpan<byte> payload)
    {
        ReadOnlySpan<byte> command = CommandIn(payload);
        if (KeyValueCommand.TryRead(command, out KeyValueCommand simple))
            return simple is { Operation: KeyValueOperation.CompareAndSwap, ExpectsAbsent: false } ? [KeyRange.Key(simple.Key.ToArray())] : [];
        return StoreCommand.TryRead(command) is StoreCommand.Transact transact ? [.. KeysReadBy(transact.Transaction)] : [];
    }

    /// <summary>The entry's command if it has been parsed already.</summary>
    public StoreCommand? CommandAt(long index) => index == _index ? _command : null;

    /// <summary>Holds the values that an entry reads in a state. It lets go of those of any other entry.</summary>
    /// <param name="entry">The next one for that state.</param>
    /// <param name="live">The writer's tree, or a held one.</param>
    /// <param name="source">Gives a record with its value, or null.</param>
    /// <returns>False: the source lacks one.</returns>
    public bool TryGather(in Entry entry, Func<TreeView> live, Func<KeyValueRecord, KeyValueRecord?> source)
    {
        if (entry.Index != _index) Begin(entry.Index);
        ReadOnlySpan<byte> command = entry.Kind == EntryKind.Command ? CommandIn(entry.Payload.Span) : default;
        if (command is [] or [(byte)KeyValueOperation.Put, ..]) return true;
        (_source, _hasMissed) = (source, false);
        try
        {
            Visit(command, live);
        }
        finally
        {
            _source = null;
        }

        return !_hasMissed;
    }

    /// <summary>Takes over what another thread has gathered for the same state.</summary>
    public void Take(HeldValues gathered)
    {
        Begin(gathered._index);
        foreach ((KeyValueRecord record, KeyValueRecord whole) in gathered._held) _held[record] = whole;
    }

    public int LengthOf(KeyValueRecord record) => values.LengthOf(record);

    public KeyValueRecord Load(KeyValueRecord record)
    {
        if (_held.Count > 0 && _held.TryGetValue(record, out KeyValueRecord? whole)) return whole;
        if (_source is null) return values.Load(record);
        if (_source(record) is not { } loaded)
        {
            // Any value will do, for the outcome is thrown away.
            _hasMissed = true;
            return KeyValueRecord.Compacted;
        }

        Bytes += loaded.ValueLength;
        return record.HasLongValue ? _held[record] = loaded : loaded;
    }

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
        (_index, _command) = (index, null);
        if (_held.Count > 0) _held.Clear();
    }

    private void Visit(ReadOnlySpan<byte> command, Func<TreeView> live)
    {
        if (KeyValueCommand.TryRead(command, out KeyValueCommand simple))
        {
            if (simple is { Operation: KeyValueOperation.CompareAndSwap, ExpectsAbsent: false } && TreeReader.Find(live(), simple.Key) is { } current) _ = Load(current);
        }
        else if ((_command ??= StoreCommand.TryRead(command)) is StoreCommand.Transact { Transaction: var transaction } && KeysReadBy(transaction).Any())
        {
            foreach (KeyValueRecord kept in new TxnSteps(transaction, live(), this).KeptValues()) _ = Load(kept);
        }
    }
}
