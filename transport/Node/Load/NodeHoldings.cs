using DEngine.Core.StateMachine.Services;
using DEngine.Network.Limits;

namespace DEngine.Load;

/// <summary>
/// The resources that one owner holds. The owner is a user, or an address if the caller is not authenticated. The row with neither has the idempotency keys
/// that were not sent by any user.
/// </summary>
/// <param name="User">The user's name.</param>
/// <param name="Address">The address, without a port.</param>
/// <param name="Addresses">See <see cref="CallerLoad.AddressesOf"/>.</param>
/// <param name="Connections">The number of connections to the node's own port.</param>
/// <param name="Watches">The number of watches on all front ends.</param>
/// <param name="Calls">The number of open HTTP/2 calls.</param>
/// <param name="IdempotencyBytes">The size of the owner's idempotency keys in all services. It is the same on every replica.</param>
internal sealed record OwnerHolding(string? User, string? Address, string[]? Addresses, int Connections, int Watches, int Calls = 0, long IdempotencyBytes = 0);

/// <summary>The resources that callers currently hold on one node, with the limits and the largest owners. Nodes exchange this record.</summary>
internal sealed record NodeHoldings(
    int Connections, int ConnectionsMax, int Watches, int WatchesMax, IReadOnlyList<OwnerHolding> Owners, int Calls = 0, long CallsMax = 0)
{
    /// <summary>The maximum number of owners that are listed for each kind of resource, which keeps the message short.</summary>
    public const int OwnersMax = 50;

    /// <summary>The size limit for the idempotency keys of one service.</summary>
    public static int IdempotencyBytesMax => IdempotencyBounds.Default.BytesMax;

    public static NodeHoldings Of(
        IEnumerable<(Owner Owner, string Origin)> connections, int connectionsMax, IEnumerable<(Owner Owner, string Origin)> watches, int watchesMax,
        Dictionary<Owner, int> calls, long callsMax, Dictionary<Owner, long> idempotencyBytes)
    {
        (ILookup<Owner, string> connected, ILookup<Owner, string> watching) = (OriginsOf(connections), OriginsOf(watches));
        OwnerHolding[] owners =
        [
            .. Largest(connected).Union(Largest(watching)).Union(Highest(calls)).Union(Highest(idempotencyBytes)).Select(owner => new OwnerHolding(
                owner.User, owner.Address, CallerLoad.AddressesOf(owner.User, connected[owner].Concat(watching[owner])),
                connected[owner].Count(), watching[owner].Count(),
                calls.GetValueOrDefault(owner), idempotencyBytes.GetValueOrDefault(owner))),
        ];
        return new(connected.Sum(Enumerable.Count), connectionsMax, watching.Sum(Enumerable.Count), watchesMax, owners, calls.Values.Sum(), callsMax);

        static ILookup<Owner, string> OriginsOf(IEnumerable<(Owner Owner, string Origin)> held) =>
            held.ToLookup(static one => one.Owner, static one => one.Origin);

        static IEnumerable<Owner> Largest(ILookup<Owner, string> held) =>
            held.OrderByDescending(Enumerable.Count).Take(OwnersMax).Select(static share => share.Key);

        static IEnumerable<Owner> Highest<T>(Dictionary<Owner, T> held) =>
            held.OrderByDescending(static share => share.Value).Take(OwnersMax).Select(static share => share.Key);
    }
}
