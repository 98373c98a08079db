using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Nemesis;

/// <summary>
/// Checks before injecting a data loss whether the committed entries would survive it. It also generates the admin requests of an operator who gives up on a
/// node that is only temporarily unreachable.
/// </summary>
internal sealed class LossGenerator(RunPlan plan, SimulatedWorld world)
{
    /// <summary>The fraction of runs in which power losses and admin requests are injected without checking that the committed entries survive.</summary>
    private const double UncheckedRunFraction = 0.2;

    private readonly bool _skipsSurvivalCheck = new RandomStreams(plan.Seed).Of(Concern.Loss).Chance(UncheckedRunFraction);

    /// <summary>
    /// Returns what a power loss does to a node's unsynced writes. In a run that acknowledges entries before syncing them, the writes are kept if the node is
    /// the last one that stores all committed entries, unless this is one of the runs that skip that check.
    /// </summary>
    public Unsynced Survivable(int node, Unsynced unsynced) =>
        plan.Disk.Flush is null || _skipsSurvivalCheck || world.IsCommittedLogKeptBy(other => other.Position != node) ? unsynced : Unsynced.Kept;

    /// <summary>
    /// Returns true if a node's disk may be corrupted. Most runs allow several disks to be corrupted at the same time, so that the nodes have to repair the
    /// gaps in their logs from each other. In runs where nodes are permanently lost or store no data, however, the other nodes must be able to do without
    /// this one.
    /// </summary>
    public bool MayCorrupt(int node) => !(plan.Faults.LosesNodes || plan.Witnesses > 0) || world.CanDoWithout(node);

    /// <summary>
    /// Makes a node unreachable for a long time, while so many of the others lose power that they cannot elect a leader. If nodes are already stuck like that,
    /// it requests that they accept the loss instead.
    /// </summary>
    public void GiveUp(int node, ref DeterministicRandom random)
    {
        SimulatedNode[] nodes = world.Nodes.ToArray();
        SimulatedNode[] waiting =
            Array.FindAll(nodes, other => other.Node is { Raft: { IsRecovering: true, Counts: false } } && other.IsResponsiveAt(world.Queue.Now));
        if (waiting.Length > 0)
        {
            foreach (SimulatedNode target in waiting)
            {
                if (IsAcceptLossDue(target) && random.Chance(0.9)) world.Perform(new AcceptLossStep(target.Position));
            }

            return;
        }

        if (world.LeaderOr(-1) < 0) return;
        TimeSpan timeout = plan.Node.Raft.ElectionTimeoutMax;
        TimeSpan downtime = timeout * random.Between(4, 20);
        if (nodes[node].IsLeader) world.Perform(new ProposeStep(node, 1));
        world.Perform(random.Next(4) switch
        {
            0 => new CrashStep(node, Unsynced.Stays, downtime),

            // The events that a pause has delayed arrive when it ends, which must happen before the cluster is checked at rest.
            1 => new PauseStep(node, downtime * 0.4),
            _ => new CutStep(Shapes.Isolate(plan.NodeCount, node), downtime),
        });
        foreach (SimulatedNode other in nodes.Where(other => other.Position != node))
        {
            Unsynced unsynced = _skipsSurvivalCheck || world.IsCommittedLogKeptBy(third => third != other && third.Position != node)
                ? Unsynced.Lost
                : Unsynced.Kept;
            if (random.Chance(0.8)) world.Perform(new CrashStep(other.Position, unsynced, random.Between(timeout / 100, timeout / 3)));
        }
    }

    /// <summary>Returns true if the reachable nodes cannot elect a leader, but could after accepting the loss.</summary>
    private bool IsAcceptLossDue(SimulatedNode target)
    {
        bool IsThere(SimulatedNode node) => !world.IsUnreachable(node, target) && !node.IsGivenUp;
        return !target.HasLeftLoop && world.Checker.CommittedMembership is not null
            && world.IsQuorumOfAll(IsThere) && !world.IsQuorumOfAll(node => IsThere(node) && !node.IsIncomplete)
            && (_skipsSurvivalCheck || world.IsCommittedLogKeptBy(IsThere));
    }
}
