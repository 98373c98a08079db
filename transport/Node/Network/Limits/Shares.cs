namespace DEngine.Network.Limits;

/// <summary>Tracks the items that each holder has, such as watches, and chooses the one to evict when a newcomer finds no free slot. Not thread-safe.</summary>
internal sealed class Shares<THolder, TItem>
    where THolder : notnull
    where TItem : class
{
    private readonly Dictionary<THolder, Share> _byHolder = [];
    private readonly Dictionary<TItem, (Share Share, LinkedListNode<TItem> Node)> _byItem = [];
    private readonly SortedSet<Share> _bySize =
        new(Comparer<Share>.Create(static (one, other) => (one.Items.Count, one.Number).CompareTo((other.Items.Count, other.Number))));
    private long _lastNumber;

    public int Count => _byItem.Count;

    /// <summary>The newest item of the holder that has the most items, or null if there is none.</summary>
    public TItem? NewestOfLargest => _bySize.Max?.Items.Last?.Value;

    /// <summary>Adds an item, which must not have been added already.</summary>
    public void Add(THolder holder, TItem item)
    {
        if (_byHolder.TryGetValue(holder, out Share? share)) _bySize.Remove(share);
        else _byHolder.Add(holder, share = new Share(holder, ++_lastNumber));
        _byItem.Add(item, (share, share.Items.AddLast(item)));
        _bySize.Add(share);
    }

    /// <summary>Removes an item. It can be called more than once.</summary>
    public void Remove(TItem item)
    {
        if (!_byItem.Remove(item, out (Share Share, LinkedListNode<TItem> Node) place)) return;
        _bySize.Remove(place.Share);
        place.Share.Items.Remove(place.Node);
        if (place.Share.Items.Count == 0) _byHolder.Remove(place.Share.Holder);
        else _bySize.Add(place.Share);
    }

    /// <summary>
    /// Returns <see cref="NewestOfLargest"/> if <see cref="Owner.MustGiveUpSlot"/> is true for its holder, or null if the newcomer must be rejected.
    /// </summary>
    public TItem? FindToEvict(THolder newcomer) =>
        Owner.MustGiveUpSlot(_bySize.Max?.Items.Count ?? 0, _byHolder.GetValueOrDefault(newcomer)?.Items.Count ?? 0) ? NewestOfLargest : null;

    /// <param name="Holder">The holder of the items.</param>
    /// <param name="Number">Orders shares of equal size.</param>
    private sealed record Share(THolder Holder, long Number)
    {
        /// <summary>The items, oldest first.</summary>
        public LinkedList<TItem> Items { get; } = [];
    }
}
