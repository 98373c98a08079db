using DEngine.Core.Members;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Nemesis;

/// <summary>
/// Generates an operator's membership changes: replacing nodes that were wiped, adding and removing nodes, and promoting and demoting them. The operator asks
/// either the leader or a random node. It also generates the faults that occur during such a change.
/// </summary>
internal sealed class MembershipStepGenerator(RunPlan plan, SimulatedWorld world)
{
    /// <summary>Returns a membership request for the leader or a random node, or null if that node is down or there is nothing to change.</summary>
    public Step? Generate(ref DeterministicRandom random)
    {
        if (GenerateReplacement(ref random) is { } replaced) return replaced;
        int any = (int)random.Next(world.Nodes.Length);
        if (plan.HasAddresses && random.Chance(0.9)) return GenerateAdminRequest(any, ref random);
        return Generate(random.Chance(0.8) ? world.LeaderOr(any) : any, ref random);
    }

    /// <summary>Returns a membership request for the given node, or null if the node is down or no sensible change was generated.</summary>
    public MembershipStep? Generate(int asked, ref DeterministicRandom random)
    {
        if (world.Nodes[asked].Node is not { } node) return null;
        Membership members = node.Raft.Membership;
        var changes = new List<MemberChange>();
        for (long count = random.Chance(0.3) ? random.Between(2, 3) : 1; count > 0; count--)
        {
            if (GenerateChange(members, asked, ref random) is { } change && !changes.Exists(other => other.Node == change.Node)) changes.Add(change);
        }

        return changes.Count > 0 && world.LeavesIntactQuorum(members, changes) ? new MembershipStep(asked, changes) : null;
    }

    /// <summary>
    /// Returns a fault for a leader that has just begun a membership change, or null to use the general faults that can affect any node at any moment.
    /// </summary>
    public Step? GenerateStrike(int leader, TimeSpan duration, ref DeterministicRandom random)
    {
        int nodes = plan.NodeCount;
        switch (random.Next(6))
        {
            case 0:
                return new CutStep(Shapes.Isolate(nodes, leader), duration);
            case 1:
                return new CutStep(Shapes.Isolate(nodes, leader, bridge: (int)random.Next(nodes)), duration);
            case 2 when world.Nodes[leader].Node is { Raft.Membership: var members }:
                // The voters can communicate only with each other.
                return new CutStep(Shapes.Between(nodes, i => members.Find(world.Nodes[i].Id) is { IsVoter: true }), duration);
            case 3:
                return Generate((int)random.Next(nodes), ref random);
            case 4:
                return new TransferStep(leader, random.Chance(0.5) ? -1 : (int)random.Next(nodes));
            default:
                return null;
        }
    }

    /// <summary>
    /// Generates an admin request. It is usually a sensible one, and otherwise an arbitrary request about any node, which the leader must reject or find
    /// already done.
    /// </summary>
    private AdminRequestStep GenerateAdminRequest(int asked, ref DeterministicRandom random)
    {
        TimeSpan timeout = random.Between(plan.Node.Raft.HeartbeatInterval, plan.Node.Raft.ElectionTimeoutMax * (random.Chance(0.3) ? 1 : 10));
        if (random.Chance(0.7) && Generate(world.LeaderOr(asked), ref random) is { Changes: var changes })
        {
            if (!world.Members.IsMember(world.IdOf(changes[0].Node)))
                return new AdminRequestStep(asked, AdminRequestVerb.Join, [new(changes[0].Node, default)], timeout);
            MemberChange[] ordered = [.. changes.Select(c => c.Target == MembershipTarget.Voter ? c : c with { Target = MembershipTarget.Removed })];
            return new AdminRequestStep(asked, AdminRequestVerb.Change, ordered, timeout);
        }

        var verb = (AdminRequestVerb)random.Next(4);
        var about = new MemberChange((int)random.Next(world.Nodes.Length), verb == AdminRequestVerb.Change ? MembershipTarget.Voter : default);
        return new AdminRequestStep(asked, verb, verb == AdminRequestVerb.Transfer && random.Chance(0.3) ? [] : [about], timeout);
    }

    /// <summary>
    /// Returns a request to replace a node whose disk was wiped, or occasionally one that needs no replacement. Some operators give up quickly.
    /// </summary>
    private ReplaceStep? GenerateReplacement(ref DeterministicRandom random)
    {
        int? position = null;
        foreach (SimulatedNode node in world.Nodes)
        {
            bool isThere = world.Members.IsVoter(node.Id) && world.TakesPart(node);
            if (!isThere && node.WasWiped && random.Chance(0.7)) position = node.Position;
        }

        if (position is null && random.Chance(0.1)) position = (int)random.Next(world.Nodes.Length);

        // A directory that is not the node's own is wiped first.
        if (position is not { } replaced || !world.Nodes[replaced].HasOwnDirectory) return null;
        TimeSpan timeout = random.Chance(0.3) ? plan.Node.Raft.HeartbeatInterval * 4 : plan.Node.Raft.ElectionTimeoutMax * 20;
        return new ReplaceStep(replaced, random.Between(plan.Node.Raft.HeartbeatInterval, timeout));
    }

    private MemberChange? GenerateChange(Membership members, int asked, ref DeterministicRandom random)
    {
        // The node that is asked may itself be the one to be removed.
        int position = random.Chance(0.2) ? asked : (int)random.Next(world.Nodes.Length);
        MembershipRole? role = members.Find(world.Nodes[position].Id)?.Role;

        // A node without a directory of its own gets an empty one before it may come back.
        if (role is null && !world.Nodes[position].HasOwnDirectory) return null;
        if (role is null) return new MemberChange(position, MembershipTarget.Learner);
        if (role == MembershipRole.Learner) return new MemberChange(position, random.Chance(0.9) ? MembershipTarget.Voter : MembershipTarget.Removed);

        // Prefer more members to fewer, or there will soon be too few for anything to go wrong.
        if (members.Voters.Length <= plan.Faults.VotersMin || random.Chance(0.4)) return null;
        return new MemberChange(position, random.Chance(0.5) ? MembershipTarget.Removed : MembershipTarget.Learner);
    }
}
