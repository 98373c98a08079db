namespace DEngine.Network.Limits;

/// <summary>The items that each holder has, such as watches, and the one that gives way when a newcomer finds no place. One thread at a time.</summary>
internal sealed class Shares<THolder, TItem>
    where THolder : notnull
    where TItem : class
{
    private readonly Dictionary<THolder, Share> _byHolder = [];
    private readonly Dictionary<TItem, (Share Share, LinkedListNode<TItem>? Node)> _byItem = [];
    private readonly SortedSet<Share> _bySize = new(Comparer<Share>.Create(static (one, other) => (one.Evictable.Count, one.Number).CompareTo((other.Evictable.Count, other.Number))));
    private long _lastNumber;

    public int Count => _byItem.Count;

    /// <summary>The newest item of the holder that has most. Null: no item may give way.</summary>
    public TItem? NewestOfLargest => _bySize.Max?.Evictable.Last?.Value;

    /// <param name="holder">Of the item.</param>
    /// <param name="item">Has not been added.</param>
    /// <param name="mayGiveWay">False: the item only counts against its holder as a newcomer.</param>
    public void Add(THolder holder, TItem item, bool mayGiveWay = true)
    {
        if (_byHolder.TryGetValue(holder, out Share? share)) _bySize.Remove(share);
        else _byHolder.Add(holder, share = new Share(holder, ++_lastNumber));
        _byItem.Add(item, (share, mayGiveWay ? share.Evictable.AddLast(item) : null));
        share.Count++;
        _bySize.Add(share);
    }

    /// <summary>May be called again.</summary>
    public void Remove(TItem item)
    {
        if (!_byItem.Remove(item, out (Share Share, LinkedListNode<TItem>? Node) place)) return;
        _bySize.Remove(place.Share);
        if (place.Node is not null) place.Share.Evictable.Remove(place.Node);
        if (--place.Share.Count == 0) _byHolder.Remove(place.Share.Holder);
        else _bySize.Add(place.Share);
    }

    /// <summary><see cref="NewestOfLargest"/>, if its holder <see cref="Owner.GivesWay"/>. Null: the newcomer is refused.</summary>
    public TItem? FindToEvict(THolder newcomer) =>
        Owner.GivesWay(_bySize.Max?.Evictable.Count ?? 0, _byHolder.GetValueOrDefault(newcomer)?.Count ?? 0) ? NewestOfLargest : null;

    /// <param name="Holder">Of the items.</param>
    /// <param name="Number">Orders shares of equal size.</param>
    private sealed record Share(THolder Holder, long Number)
    {
        public int Count { get; set; }

        /// <summary>Oldest first.</summary>
        public LinkedList<TItem> Evictable { get; } = [];
    }
}
