using DEngine.Network.Limits;

namespace DEngine.Load;

/// <summary>What a user holds, or an address where there is no login. One of the two is null.</summary>
/// <param name="User">Its name.</param>
/// <param name="Address">Without a port.</param>
/// <param name="Addresses">See <see cref="CallerLoad.AddressesOf"/>.</param>
/// <param name="Connections">To the node's own port.</param>
/// <param name="Watches">On all faces.</param>
internal sealed record OwnerHolding(string? User, string? Address, string[]? Addresses, int Connections, int Watches);

/// <summary>The connections and watches of one node at this moment, with their limits and their largest owners. Nodes send it to each other.</summary>
internal sealed record NodeHoldings(int Connections, int ConnectionsMax, int Watches, int WatchesMax, IReadOnlyList<OwnerHolding> Owners)
{
    /// <summary>For each of the two, which keeps the message short.</summary>
    private const int OwnersMax = 50;

    public static NodeHoldings Of(IEnumerable<(Owner Owner, string Origin)> connections, int connectionsMax, IEnumerable<(Owner Owner, string Origin)> watches, int watchesMax)
    {
        (ILookup<Owner, string> connected, ILookup<Owner, string> watching) = (OriginsOf(connections), OriginsOf(watches));
        OwnerHolding[] owners =
        [
            .. Largest(connected).Union(Largest(watching)).Select(owner => new OwnerHolding(
                owner.User, owner.Address, CallerLoad.AddressesOf(owner.User, connected[owner].Concat(watching[owner])), connected[owner].Count(), watching[owner].Count())),
        ];
        return new(connected.Sum(Enumerable.Count), connectionsMax, watching.Sum(Enumerable.Count), watchesMax, owners);

        static ILookup<Owner, string> OriginsOf(IEnumerable<(Owner Owner, string Origin)> held) => held.ToLookup(static one => one.Owner, static one => one.Origin);

        static IEnumerable<Owner> Largest(ILookup<Owner, string> held) => held.OrderByDescending(Enumerable.Count).Take(OwnersMax).Select(static share => share.Key);
    }
}
