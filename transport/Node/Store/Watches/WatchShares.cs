using DEngine.Network.Limits;

namespace DEngine.Store;

/// <summary>Tracks the open watches of each owner and connection, and decides which watch to evict when the node has no free slot. Not thread-safe.</summary>
internal sealed class WatchShares
{
    /// <summary>The number of watches that administrators may open beyond the node's limit.</summary>
    public const int Reserve = 16;

    private readonly Shares<Owner, OpenWatch> _byOwner = new();
    private readonly Dictionary<Owner, Shares<object, OpenWatch>> _byConnection = [];

    public void Add(OpenWatch watch)
    {
        _byOwner.Add(watch.Owner, watch);
        if (!_byConnection.TryGetValue(watch.Owner, out Shares<object, OpenWatch>? connections)) _byConnection.Add(watch.Owner, connections = new());
        connections.Add(watch.Connection, watch);
    }

    public void Remove(OpenWatch watch)
    {
        _byOwner.Remove(watch);
        Shares<object, OpenWatch> connections = _byConnection[watch.Owner];
        connections.Remove(watch);
        if (connections.Count == 0) _byConnection.Remove(watch.Owner);
    }

    /// <summary>
    /// Chooses the newest watch on the largest connection of the owner that has the most watches. If no other owner has to give up a watch, the same rule
    /// applies among the new watch's owner's connections, so that one leaking process does not block the other processes of its user.
    /// </summary>
    /// <returns>The watch to evict, or null if the new watch must be rejected.</returns>
    public OpenWatch? FindWatchToEvict(OpenWatch newcomer) => _byOwner.FindToEvict(newcomer.Owner) is { } ofLargest
        ? _byConnection[ofLargest.Owner].NewestOfLargest
        : _byConnection.GetValueOrDefault(newcomer.Owner)?.FindToEvict(newcomer.Connection);
}
