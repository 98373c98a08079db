namespace DEngine.Network.Limits;

/// <summary>Tracks the items that each holder has, such as watches, and chooses the one to evict when a newcomer finds no free slot. Not thread-safe.</summary>
internal sealed class Shares<THolder, TItem>
    where THolder : notnull
    where TItem : class
{
    private readonly Dictionary<THolder, Share> _byHolder = [];
    private readonly Dictionary<TItem, (Share Share, LinkedListNode<TItem>? Node)> _byItem = [];
    private readonly SortedSet<Share> _bySize =
        new(Comparer<Share>.Create(static (one, other) => (one.Evictable.Count, one.Number).CompareTo((other.Evictable.Count, other.Number))));
    private long _lastNumber;

    public int Count => _byItem.Count;

    /// <summary>The newest evictable item of the holder that has the most evictable items, or null if no item may be evicted.</summary>
    public TItem? NewestOfLargest => _bySize.Max?.Evictable.Last?.Value;

    /// <param name="holder">The item's holder.</param>
    /// <param name="item">The item, which must not have been added already.</param>
    /// <param name="mayGiveWay">Whether the item may be evicted. If false, it counts against its holder only when that holder is the newcomer.</param>
    public void Add(THolder holder, TItem item, bool mayGiveWay = true)
    {
        if (_byHolder.TryGetValue(holder, out Share? share)) _bySize.Remove(share);
        else _byHolder.Add(holder, share = new Share(holder, ++_lastNumber));
        _byItem.Add(item, (share, mayGiveWay ? share.Evictable.AddLast(item) : null));
        share.Count++;
        _bySize.Add(share);
    }

    /// <summary>Removes an item. It can be called more than once.</summary>
    public void Remove(TItem item)
    {
        if (!_byItem.Remove(item, out (Share Share, LinkedListNode<TItem>? Node) place)) return;
        _bySize.Remove(place.Share);
        if (place.Node is not null) place.Share.Evictable.Remove(place.Node);
        if (--place.Share.Count == 0) _byHolder.Remove(place.Share.Holder);
        else _bySize.Add(place.Share);
    }

    /// <summary>
    /// Returns <see cref="NewestOfLargest"/> if <see cref="Owner.MustGiveUpSlot"/> is true for its holder, or null if the newcomer must be rejected.
    /// </summary>
    public TItem? FindToEvict(THolder newcomer) =>
        Owner.MustGiveUpSlot(_bySize.Max?.Evictable.Count ?? 0, _byHolder.GetValueOrDefault(newcomer)?.Count ?? 0) ? NewestOfLargest : null;

    /// <param name="Holder">The holder of the items.</param>
    /// <param name="Number">Orders shares of equal size.</param>
    private sealed record Share(THolder Holder, long Number)
    {
        public int Count { get; set; }

        /// <summary>The items that may be evicted, oldest first.</summary>
        public LinkedList<TItem> Evictable { get; } = [];
    }
}
