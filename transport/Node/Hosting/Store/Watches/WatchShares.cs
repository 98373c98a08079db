namespace DEngine.Store;

/// <summary>The open watches of each connection, and the rule for which watch gives way when the node has no free place. One thread at a time.</summary>
internal sealed class WatchShares
{
    private readonly Dictionary<object, Share> _byConnection = [];

    /// <summary>Only the shares whose watches may give way.</summary>
    private readonly SortedSet<Share> _bySize = new(Comparer<Share>.Create(static (one, other) => (one.Watches.Count, one.Number).CompareTo((other.Watches.Count, other.Number))));
    private long _lastNumber;

    public void Add(OpenWatch watch)
    {
        if (_byConnection.TryGetValue(watch.Connection, out Share? share)) _bySize.Remove(share);
        else _byConnection.Add(watch.Connection, share = new Share(++_lastNumber));
        watch.PlaceInShare = share.Watches.AddLast(watch);
        if (watch.MayGiveWay) _bySize.Add(share);
    }

    public void Remove(OpenWatch watch)
    {
        Share share = _byConnection[watch.Connection];
        _bySize.Remove(share);
        share.Watches.Remove(watch.PlaceInShare!);
        if (share.Watches.Count == 0) _byConnection.Remove(watch.Connection);
        else if (watch.MayGiveWay) _bySize.Add(share);
    }

    /// <summary>
    /// The newest watch of the connection that has most. That connection must have at least two more than the newcomer's. With only one more, the two would
    /// swap roles, and take the same place from each other for ever.
    /// </summary>
    /// <returns>Null: the newcomer is refused.</returns>
    public OpenWatch? FindWatchToEvict(OpenWatch newcomer)
    {
        int own = _byConnection.GetValueOrDefault(newcomer.Connection)?.Watches.Count ?? 0;
        return _bySize.Max is { } largest && largest.Watches.Count >= own + 2 ? largest.Watches.Last!.Value : null;
    }

    /// <param name="number">Orders shares of equal size.</param>
    private sealed class Share(long number)
    {
        public long Number => number;

        /// <summary>Oldest first.</summary>
        public LinkedList<OpenWatch> Watches { get; } = [];
    }
}
