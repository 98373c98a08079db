using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Drawing;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Nemesis;

/// <summary>Asks before a loss whether the committed entries survive it, and draws the orders of an operator who gives up a node that is only away.</summary>
internal sealed class LossDraw(RunPlan plan, SimulatedWorld world)
{
    /// <summary>Share of the runs in which power fails and orders are given without asking.</summary>
    private const double Reckless = 0.2;

    private readonly bool _isReckless = new Draws(plan.Seed).Of(Concern.Loss).Chance(Reckless);

    /// <summary>The last server that has all committed entries loses its power, and none of them.</summary>
    public Unsynced Survivable(int node, Unsynced unsynced) =>
        plan.Disk.Flush is null || _isReckless || world.IsKeptBy(other => other.Position != node) ? unsynced : Unsynced.Kept;

    /// <summary>
    /// Damage by position strikes several disks at once, so that their gaps have to be filled from each other. Not where nodes are gone for good, or have no
    /// data: there the others must be able to do without this one.
    /// </summary>
    public bool MayDamage(int node) => !(plan.Faults.LosesNodes || plan.Witnesses > 0) || world.CanDoWithout(node);

    /// <summary>A node is away for long, and so many of the others lose power that they elect no leader. If that is so, the order is given.</summary>
    public void GiveUp(int node, ref DeterministicRandom random)
    {
        SimulatedNode[] nodes = world.Nodes.ToArray();
        SimulatedNode[] waiting =
            Array.FindAll(nodes, other => other.Node is { Raft: { IsRecovering: true, Counts: false } } && other.ShowsLife(world.Queue.Now));
        if (waiting.Length > 0)
        {
            foreach (SimulatedNode ordered in waiting)
            {
                if (IsOrderDue(ordered) && random.Chance(0.9)) world.Perform(new AcceptLossStep(ordered.Position));
            }

            return;
        }

        if (world.LeaderOr(-1) < 0) return;
        TimeSpan timeout = plan.Node.Raft.ElectionTimeoutMax;
        TimeSpan away = timeout * random.Between(4, 20);
        if (nodes[node].IsLeader) world.Perform(new ProposeStep(node, 1));
        world.Perform(random.Next(4) switch
        {
            0 => new CrashStep(node, Unsynced.Stays, away),

            // What a pause has put off comes when it ends, and that must be before the cluster is judged at rest.
            1 => new PauseStep(node, away * 0.4),
            _ => new CutStep(Shapes.Isolate(plan.NodeCount, node), away),
        });
        foreach (SimulatedNode other in nodes.Where(other => other.Position != node))
        {
            Unsynced unsynced = _isReckless || world.IsKeptBy(third => third != other && third.Position != node) ? Unsynced.Lost : Unsynced.Kept;
            if (random.Chance(0.8)) world.Perform(new CrashStep(other.Position, unsynced, random.Between(timeout / 100, timeout / 3)));
        }
    }

    /// <summary>Those that are there elect no leader, and could with the order.</summary>
    private bool IsOrderDue(SimulatedNode ordered)
    {
        bool IsThere(SimulatedNode node) => !world.IsAway(node, ordered) && !node.IsGivenUp;
        return !ordered.HasLeftLoop && world.Checker.CommittedMembership is not null
            && world.IsQuorumOfAll(IsThere) && !world.IsQuorumOfAll(node => IsThere(node) && !node.IsIncomplete) && (_isReckless || world.IsKeptBy(IsThere));
    }
}
