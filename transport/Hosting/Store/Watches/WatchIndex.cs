using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Store;

/// <summary>Finds the watches that changes match, without touching any other. One thread at a time.</summary>
internal sealed class WatchIndex
{
    private readonly Dictionary<ReadOnlyMemory<byte>, WatchGroup> _keys = new(new KeyComparer());
    private readonly IntervalTree _intervals = new();
    private readonly List<WatchGroup> _matching = [];
    private readonly List<WatchGroup> _noted = [];

    public void Add(OpenWatch watch)
    {
        KeyRange keys = watch.Request.Keys;
        if (Find(keys) is not { } group)
        {
            group = new WatchGroup(keys);
            if (keys.IsSingleKey) _keys.Add(keys.Start, group);
            else _intervals.Add(group);
        }

        group.Watches.Add(watch);
    }

    public void Remove(OpenWatch watch)
    {
        KeyRange keys = watch.Request.Keys;
        if (Find(keys) is not { } group || !group.Watches.Remove(watch) || group.Watches.Count > 0) return;
        if (keys.IsSingleKey) _keys.Remove(keys.Start);
        else _intervals.Remove(keys);
    }

    /// <summary>Tells each watch which of the changes from a revision on it matches.</summary>
    public void Dispatch(ChangeList changes, long fromRevision)
    {
        for (int position = changes.PositionOf(fromRevision); position < changes.Count; position++)
        {
            KeyValueRecord record = changes[position].Record;
            if (_keys.TryGetValue(record.Key, out WatchGroup? ofKey)) _matching.Add(ofKey);
            _intervals.Collect(record.KeyBytes, _matching);
            foreach (WatchGroup group in _matching)
            {
                if (group.Note(record.ModifyRevision, record.IsTombstone)) _noted.Add(group);
            }

            _matching.Clear();
        }

        foreach (WatchGroup group in _noted) group.Tell();
        _noted.Clear();
    }

    private WatchGroup? Find(KeyRange keys) => keys.IsSingleKey ? _keys.GetValueOrDefault(keys.Start) : _intervals.Find(keys);

    private sealed class KeyComparer : IEqualityComparer<ReadOnlyMemory<byte>>
    {
        public bool Equals(ReadOnlyMemory<byte> x, ReadOnlyMemory<byte> y) => x.Span.SequenceEqual(y.Span);

        public int GetHashCode(ReadOnlyMemory<byte> obj)
        {
            var hash = default(HashCode);
            hash.AddBytes(obj.Span);
            return hash.ToHashCode();
        }
    }
}
