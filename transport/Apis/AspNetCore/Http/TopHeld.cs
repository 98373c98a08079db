using DEngine.Load;
using DEngine.Protocol.KeyValue;

namespace DEngine.Server.Http;

/// <summary>
/// The part of the <c>/top</c> response that shows who holds the cluster's limited resources. It lists the owners of the connections, watches
/// and calls on all nodes, and of the leases and idempotency keys.
/// </summary>
/// <param name="Total">The total of the nodes that responded.</param>
/// <param name="Owners">The owner with the largest share of a limit comes first.</param>
/// <param name="Leases">The number of leases in the cluster.</param>
internal sealed record TopHeld(TopUse Total, TopOwner[] Owners, int Leases)
{
    /// <summary>The maximum number of owners that are listed for each kind of resource.</summary>
    private const int RowsMax = 5;

    /// <summary>Combines the holdings of the nodes, or returns null if there are no nodes.</summary>
    public static TopHeld? Of(NodeHoldings[] nodes, DataSizes? data)
    {
        if (nodes.Length == 0) return null;
        TopUse total = new(
            nodes.Sum(node => node.Connections), nodes.Sum(node => node.ConnectionsMax), nodes.Sum(node => node.Watches), nodes.Sum(node => node.WatchesMax),
            nodes.Sum(node => node.Calls), nodes.Sum(node => node.CallsMax));
        IEnumerable<TopOwner> parts = nodes.SelectMany(node => node.Owners)
            .Select(owner =>
                new TopOwner(owner.User, owner.Address, owner.Addresses, owner.Connections, owner.Watches, Leases: 0, owner.Calls, owner.IdempotencyBytes))
            .Concat((data?.LeasesByOwner ?? [])
            .Select(owner => new TopOwner(owner.Key is "" ? null : owner.Key, Address: null, Addresses: null, Connections: 0, Watches: 0, owner.Value)));
        TopOwner[] owners =
        [
            .. parts.GroupBy(owner => (owner.User, owner.Address), (name, alike) => new TopOwner(
                name.User, name.Address, CallerLoad.AddressesOf(name.User, alike.SelectMany(owner => owner.Addresses ?? [])),
                alike.Sum(owner => owner.Connections), alike.Sum(owner => owner.Watches), alike.Sum(owner => owner.Leases),
                alike.Sum(owner => owner.Calls), alike.Max(owner => owner.IdempotencyBytes))),
        ];
        Func<TopOwner, double>[] shares =
        [
            owner => (double)owner.Connections / Math.Max(1, total.ConnectionsMax), owner => (double)owner.Watches / Math.Max(1, total.WatchesMax),
            owner => (double)owner.Leases / StoreLimits.LeasesMax, owner => (double)owner.Calls / Math.Max(1, total.CallsMax),
            owner => (double)owner.IdempotencyBytes / NodeHoldings.IdempotencyBytesMax,
        ];
        IEnumerable<TopOwner> largest = shares.SelectMany(share => owners.Where(owner => share(owner) > 0).OrderByDescending(share).Take(RowsMax));
        return new(total, [.. largest.Distinct().OrderByDescending(owner => shares.Max(share => share(owner)))], data?.Leases ?? 0);
    }
}

/// <summary>The numbers of connections, watches and HTTP/2 calls of one node or of all nodes, and their limits.</summary>
internal sealed record TopUse(int Connections, int ConnectionsMax, int Watches, int WatchesMax, int Calls = 0, long CallsMax = 0)
{
    public static TopUse? Of(NodeHoldings? node) =>
        node is null ? null : new(node.Connections, node.ConnectionsMax, node.Watches, node.WatchesMax, node.Calls, node.CallsMax);
}

/// <summary>
/// The resources of a user, with its addresses, or of an unauthenticated address. The row with neither counts the leases and idempotency keys that belong to no
/// user.
/// </summary>
internal sealed record TopOwner(
    string? User, string? Address, string[]? Addresses, int Connections, int Watches, int Leases, int Calls = 0, long IdempotencyBytes = 0);
