using DEngine.Core.Members;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;

namespace DEngine.Simulation.World.Network;

/// <summary>
/// Tracks each node's real address, what its configuration file says, and the addresses at which it looks for its peers. A frame is delivered only if its
/// sender uses the receiver's real address.
/// </summary>
internal sealed class SimulatedAddresses(RunPlan plan)
{
    /// <summary>An address at which there is no node.</summary>
    public const string Nowhere = "nowhere:1";

    private readonly string[] _addresses = [.. Enumerable.Range(1, plan.NodeCount).Select(node => $"n{node}:1")];
    private readonly IReadOnlyList<PeerRoute>[] _routes = new IReadOnlyList<PeerRoute>[plan.NodeCount];

    /// <summary>Returns a node's address, or null if the run has no addresses.</summary>
    public string? Of(int position) => plan.HasAddresses ? _addresses[position] : null;

    /// <summary>Moves the node to a new address, and updates its own configuration file.</summary>
    public void Move(int position) => _addresses[position] += "0";

    public void SetRoutes(int position, IReadOnlyList<PeerRoute> routes) => _routes[position] = routes;

    /// <summary>Returns a function that gets the routes that a node last published, or null if the run has no addresses.</summary>
    public Func<IReadOnlyList<PeerRoute>>? RoutesOf(int position) => plan.HasAddresses ? () => _routes[position] : null;

    public bool Reaches(int from, int to) => !plan.HasAddresses || HasRoute(from, to);

    /// <summary>
    /// Returns the node's own entry in its configuration file. Most spare nodes ask to become voters, and some list an address that is not theirs.
    /// </summary>
    public Member OwnEntryOf(int position)
    {
        var own = new Member(new NodeId((uint)position + 1), MembershipRole.Learner, Attributes: plan.AttributesOf(position), Address: Of(position));
        if (position < plan.NodeCount - plan.Spares) return own with { Role = MembershipRole.Voter };
        if (own.IsWitness) return own with { Attributes = MemberAttributes.Witness | MemberAttributes.Promotable };
        return new RandomStreams(plan.Seed).Of(Concern.Joining, position).Next(10) switch
        {
            0 or 4 => own with { Attributes = MemberAttributes.ReadOnly },
            1 or 2 => own,
            3 => own with { Attributes = MemberAttributes.Promotable, Address = Nowhere },
            _ => own with { Attributes = MemberAttributes.Promotable },
        };
    }

    /// <summary>Returns a node's configuration file, which lists the founding nodes at their original addresses, and the node itself.</summary>
    public Membership FileOf(int position, Membership founders) =>
        new([.. founders.Members.ToArray().Where(member => member.Id.Value != position + 1), OwnEntryOf(position)], isInitial: true);

    private bool HasRoute(int from, int to) => _routes[from].Any(route => route.Peer.Value == to + 1 && route.Addresses.Contains(_addresses[to]));
}
