using DEngine.Core.Snapshots;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// Reads the values that the next entries may need, concurrently and in steps, until the first entry has all the values that it needs. A range comparison ends
/// at the first value that differs, so the values are read in batches, each twice as large as the previous one.
/// </summary>
/// <param name="root">The state just before the first entry, which the caller must hold.</param>
/// <param name="entries">The next entries. The values of all but the first are only cached, because earlier entries may change which values they need.</param>
internal sealed class ValuePrefetch(PublishedRoot root, Entry[] entries)
{
    private const int FirstBatchValues = 64;

    private readonly Dictionary<long, ReadOnlyMemory<byte>> _loaded = [];
    private readonly HeldValues _probe = new(root.Values);
    private readonly List<Row> _batch = [];
    private IEnumerator<Row>? _candidates;
    private ReadOnlyMemory<byte>?[] _values = [];
    private long _growth = 1;
    private int _nextRead;

    /// <returns>False if the prefetch is complete, or a value could not be read. If that value is needed, <see cref="Load"/> reports the error.</returns>
    public bool Step(Readers readers)
    {
        if (_nextRead == _batch.Count && !TryBeginBatch()) return false;
        if (_batch.Count > 0) _nextRead = readers.Read(_nextRead, _batch.Count, at => _values[at] = TryLoad(_batch[at]));
        if (_nextRead < _batch.Count) return true;
        foreach ((int at, ReadOnlyMemory<byte>? value) in _values.Index())
        {
            if (value is not null) _loaded[_batch[at].Address] = value.Value;
        }

        return Array.TrueForAll(_values, static value => value is not null) && !_probe.TryGather(entries[0], () => root.Tree, InMemory);
    }

    /// <inheritdoc cref="IValueReader.Load"/>
    public ReadOnlyMemory<byte>? Load(Row row) => InMemory(row) ?? root.Values.Load(row);

    private bool TryBeginBatch()
    {
        _candidates ??= entries.Where(static entry => entry.Kind == EntryKind.Command)
            .SelectMany(static entry => HeldValues.KeysReadBy(entry.Payload.Span)).SelectMany(keys => TreeReader.Range(root.Tree, keys)).GetEnumerator();
        _batch.Clear();
        (long count, long bytes) = (0, 0);
        long countMax = root.Limits.Of(StepLimit.PrefetchedValues, FirstBatchValues) * _growth;
        for (; count < countMax && bytes < StoreLimits.PageBytesMax * _growth && _candidates.MoveNext(); count++)
        {
            Row row = _candidates.Current;
            bytes += row.ValueLength;
            if (InMemory(row) is { } value) _loaded[row.Address] = value;
            else _batch.Add(row);
        }

        (_values, _nextRead, _growth) = (new ReadOnlyMemory<byte>?[_batch.Count], 0, _growth * 2);
        return count > 0;
    }

    private ReadOnlyMemory<byte>? InMemory(Row row) => _loaded.TryGetValue(row.Address, out ReadOnlyMemory<byte> value) ? value : root.Values.FindInMemory(row);

    private ReadOnlyMemory<byte>? TryLoad(Row row)
    {
        try
        {
            return root.Values.Load(row);
        }
        catch (IOException)
        {
            return null;
        }
    }
}
