using DEngine.Network.Limits;

namespace DEngine.Store;

/// <summary>The open watches of each owner and connection, and the rule for which watch gives way when the node has no free place. One thread at a time.</summary>
internal sealed class WatchShares
{
    /// <summary>Administrators may open so many watches beyond the node's limit.</summary>
    public const int Reserve = 16;

    private readonly Shares<Owner, OpenWatch> _byOwner = new();
    private readonly Dictionary<Owner, Shares<object, OpenWatch>> _byConnection = [];

    public void Add(OpenWatch watch)
    {
        _byOwner.Add(watch.Owner, watch, watch.MayGiveWay);
        if (!_byConnection.TryGetValue(watch.Owner, out Shares<object, OpenWatch>? connections)) _byConnection.Add(watch.Owner, connections = new());
        connections.Add(watch.Connection, watch, watch.MayGiveWay);
    }

    public void Remove(OpenWatch watch)
    {
        _byOwner.Remove(watch);
        Shares<object, OpenWatch> connections = _byConnection[watch.Owner];
        connections.Remove(watch);
        if (connections.Count == 0) _byConnection.Remove(watch.Owner);
    }

    /// <summary>
    /// The owner that has most gives the newest watch of its largest connection. If no owner gives way, the same rule holds among the newcomer's own
    /// connections, so one leaking process does not stop the others of its user.
    /// </summary>
    /// <returns>Null: the newcomer is refused.</returns>
    public OpenWatch? FindWatchToEvict(OpenWatch newcomer) => _byOwner.FindToEvict(newcomer.Owner) is { } ofLargest
        ? _byConnection[ofLargest.Owner].NewestOfLargest
        : _byConnection.GetValueOrDefault(newcomer.Owner)?.FindToEvict(newcomer.Connection);
}
