using DEngine.Core.StateMachine.Services;
using DEngine.Network.Limits;

namespace DEngine.Load;

/// <summary>What a user holds, or an address where there is no login. The row with neither has the idempotency keys that no user has sent.</summary>
/// <param name="User">Its name.</param>
/// <param name="Address">Without a port.</param>
/// <param name="Addresses">See <see cref="CallerLoad.AddressesOf"/>.</param>
/// <param name="Connections">To the node's own port.</param>
/// <param name="Watches">On all faces.</param>
/// <param name="Calls">Open calls of HTTP/2.</param>
/// <param name="IdempotencyBytes">Of all services. Every replica has the same.</param>
internal sealed record OwnerHolding(string? User, string? Address, string[]? Addresses, int Connections, int Watches, int Calls = 0, long IdempotencyBytes = 0);

/// <summary>What callers hold at one node at this moment, with the limits and the largest owners. Nodes send it to each other.</summary>
internal sealed record NodeHoldings(int Connections, int ConnectionsMax, int Watches, int WatchesMax, IReadOnlyList<OwnerHolding> Owners, int Calls = 0, long CallsMax = 0)
{
    /// <summary>For each thing that can be held, which keeps the message short.</summary>
    public const int OwnersMax = 50;

    /// <summary>Of one service.</summary>
    public static int IdempotencyBytesMax => IdempotencyBounds.Usual.BytesMax;

    public static NodeHoldings Of(
        IEnumerable<(Owner Owner, string Origin)> connections, int connectionsMax, IEnumerable<(Owner Owner, string Origin)> watches, int watchesMax,
        Dictionary<Owner, int> calls, long callsMax, Dictionary<Owner, long> idempotencyBytes)
    {
        (ILookup<Owner, string> connected, ILookup<Owner, string> watching) = (OriginsOf(connections), OriginsOf(watches));
        OwnerHolding[] owners =
        [
            .. Largest(connected).Union(Largest(watching)).Union(Highest(calls)).Union(Highest(idempotencyBytes)).Select(owner => new OwnerHolding(
                owner.User, owner.Address, CallerLoad.AddressesOf(owner.User, connected[owner].Concat(watching[owner])), connected[owner].Count(), watching[owner].Count(),
                calls.GetValueOrDefault(owner), idempotencyBytes.GetValueOrDefault(owner))),
        ];
        return new(connected.Sum(Enumerable.Count), connectionsMax, watching.Sum(Enumerable.Count), watchesMax, owners, calls.Values.Sum(), callsMax);

        static ILookup<Owner, string> OriginsOf(IEnumerable<(Owner Owner, string Origin)> held) => held.ToLookup(static one => one.Owner, static one => one.Origin);

        static IEnumerable<Owner> Largest(ILookup<Owner, string> held) => held.OrderByDescending(Enumerable.Count).Take(OwnersMax).Select(static share => share.Key);

        static IEnumerable<Owner> Highest<T>(Dictionary<Owner, T> held) => held.OrderByDescending(static share => share.Value).Take(OwnersMax).Select(static share => share.Key);
    }
}
