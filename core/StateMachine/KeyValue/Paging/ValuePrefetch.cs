using DEngine.Core.Snapshots;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// Reads the values that the next entries may need side by side, in steps, until the first entry has all of its own. A comparison of a range ends at the first
/// value that differs, so the values are read in batches, each twice as large as the one before.
/// </summary>
/// <param name="root">Held, and the state just before the first entry.</param>
/// <param name="entries">The values of all but the first only go into the cache, for those before them may change what they need.</param>
internal sealed class ValuePrefetch(PublishedRoot root, Entry[] entries)
{
    private const int FirstBatchValues = 64;

    private readonly Dictionary<KeyValueRecord, KeyValueRecord> _loaded = new(SameVersion.Instance);
    private readonly HeldValues _probe = new(root.Values);
    private readonly List<KeyValueRecord> _batch = [];
    private IEnumerator<KeyValueRecord>? _candidates;
    private KeyValueRecord?[] _values = [];
    private long _growth = 1;
    private int _nextRead;

    /// <returns>False: it is done, or a value cannot be read. <see cref="Load"/> says why, if that value is needed.</returns>
    public bool Step(Readers readers)
    {
        if (_nextRead == _batch.Count && !TryBeginBatch()) return false;
        if (_batch.Count > 0) _nextRead = readers.Read(_nextRead, _batch.Count, at => _values[at] = TryLoad(_batch[at]));
        if (_nextRead < _batch.Count) return true;
        foreach ((int at, KeyValueRecord? value) in _values.Index())
        {
            if (value is not null) _loaded[_batch[at]] = value;
        }

        return !_values.Contains(null) && !_probe.TryGather(entries[0], () => root.Tree, InMemory);
    }

    /// <inheritdoc cref="IValueReader.Load"/>
    public KeyValueRecord Load(KeyValueRecord record) => _loaded.GetValueOrDefault(record) ?? root.Values.Load(record);

    private bool TryBeginBatch()
    {
        _candidates ??= entries.Where(static entry => entry.Kind == EntryKind.Command)
            .SelectMany(static entry => HeldValues.KeysReadBy(entry.Payload.Span)).SelectMany(keys => TreeReader.Range(root.Tree, keys)).GetEnumerator();
        _batch.Clear();
        (long count, long bytes) = (0, 0);
        for (; count < FirstBatchValues * _growth && bytes < StoreLimits.PageBytesMax * _growth && _candidates.MoveNext(); count++)
        {
            KeyValueRecord record = _candidates.Current;
            bytes += record.ValueLength;
            if (InMemory(record) is { } value) _loaded[record] = value;
            else _batch.Add(record);
        }

        (_values, _nextRead, _growth) = (new KeyValueRecord?[_batch.Count], 0, _growth * 2);
        return count > 0;
    }

    private KeyValueRecord? InMemory(KeyValueRecord record) => _loaded.GetValueOrDefault(record) ?? record.TryCopy() ?? root.Values.FindCached(record)?.TryCopy();

    private KeyValueRecord? TryLoad(KeyValueRecord record)
    {
        try
        {
            return root.Values.Load(record);
        }
        catch (IOException)
        {
            return null;
        }
    }
}
