using DEngine.Core.Log;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Exemptions;

/// <summary>
/// Recognizes the two unrecoverable situations that a cluster risks by keeping a state machine in its own files, which no checkpoint contains.
/// </summary>
internal static class DurableStateExemption
{
    /// <param name="world">The cluster at the end of its run. This method may run it a little longer.</param>
    /// <param name="plan">The plan of the run.</param>
    /// <param name="failure">The message of the liveness failure.</param>
    public static bool Applies(SimulatedWorld world, RunPlan plan, string failure) =>
        world.Machine?.All.Any(machineChecker => Applies(world, plan, failure, machineChecker.Name)) == true;

    private static bool Applies(SimulatedWorld world, RunPlan plan, string failure, string machine)
    {
        SimulatedNode[] left = [.. world.Nodes.ToArray().Where(node => node is { Durability: not null, Node: not null } && world.TakesPart(node))];
        if (left.Where(node => !node.LacksData).MaxBy(node => node.Node!.Raft.Log.Last) is not { } newest) return false;
        RaftLog log = newest.Node!.Raft.Log;
        SimulatedNode[] current = [.. left.Where(node => node == newest || !NeedsSnapshot(node, log))];

        // A node that is recovering lost entries does not count toward a quorum until the others have committed an entry.
        bool hasQuorum = world.Members.IsQuorum(voter => Array.Exists(current, node => node.Id == voter && node.Node!.Raft.Counts));

        // A learner cannot lead, and does not offer its state while the replicas differ. Resolving the difference needs a quorum.
        SimulatedNode[] replicas = [.. current.Where(node => !node.LacksData && world.Members.IsMember(node.Id)
            && (hasQuorum || world.Members.IsVoter(node.Id) || ReplicaOn(node).Record.Comparison.DisputedIndex == 0))];
        if (replicas.Length == 0 || !Array.TrueForAll(replicas, node => DependsOnFiles(ReplicaOn(node)))) return false;

        // No node can send a snapshot, so an admin request cannot be committed if the nodes that need a snapshot are part of every quorum.
        if (!hasQuorum)
        {
            return Is("no progress")
                && Array.TrueForAll(replicas, node => ReplicaOn(node).IsReplaying ? IsAheadOf(ReplicaOn(node), log) : NeedsHelp(ReplicaOn(node)));
        }

        // With a quorum, lost files explain only the outage of their state machine, and that a node waits for a snapshot. The store must keep running.
        bool isExplained = Is("not at rest") || (current.Length < left.Length && (Is("an order, a join or a promotion") || Is("an empty member")));

        // The operator keeps asking the cluster to adopt one node's state, so at any one instant an entry may be unapplied, or a replica may be trying
        // to open its files again. The run therefore continues until neither is the case.
        return isExplained && world.RunUntil(
            world.Queue.Now + (plan.Node.Raft.ElectionTimeoutMax * 60), () => Array.TrueForAll(replicas, HasLostFiles) && AreLogsApplied(world, current));

        Replica ReplicaOn(SimulatedNode node) => node.Node!.Machines!.Set.Find(machine)!;

        bool HasLostFiles(SimulatedNode node) => node.Node is not null && NeedsHelp(ReplicaOn(node)) && node.Durability!.HasLostFiles(ReplicaOn(node));

        bool Is(string kind) => failure.StartsWith($"LIVE {kind}", StringComparison.Ordinal);
    }

    /// <summary>Returns true if the entries of the given log are not enough to bring the running node up to date.</summary>
    public static bool NeedsSnapshot(SimulatedNode node, RaftLog newest) =>
        node.HasLostValue || (node.Node!.Raft.CommitIndex < newest.Base.Index && !node.Node.Raft.Log.Contains(newest.Base));

    private static bool DependsOnFiles(Replica replica) => !replica.IsRunning && (replica.IsReplaying || replica.LastGoodState?.Header.Files is not null);

    /// <summary>
    /// Returns true if the replica's files end with an entry that is past the base of the log, and that the log does not contain. Only then may the
    /// replica keep waiting. The files prove that their last entry is committed, so if the log contains it, the replica must apply up to it even without
    /// a quorum (U15).
    /// </summary>
    private static bool IsAheadOf(Replica replica, RaftLog log) =>
        replica.Code!.Durable!.Replay!.Last is { Position: var last } && last.Index > log.Base.Index && !log.Contains(last);

    /// <summary>Whether a replica has halted, and has nothing left to try without a peer or an operator.</summary>
    private static bool NeedsHelp(Replica replica) => replica is { Fault: not null, IsRecovering: false, MayRetry: false };

    /// <summary>Returns true if there is a leader, and the nodes that it can reach have applied its whole log and have no pending requests.</summary>
    private static bool AreLogsApplied(SimulatedWorld world, SimulatedNode[] nodes) => world.LeaderOr(-1) is >= 0 and var leader && Array.TrueForAll(
        nodes,
        node => !world.TakesPart(node) || world.Network.IsCut(leader, node.Position)
            || (node.Node is { PendingWrites: 0, PendingReads: 0 } running && running.AppliedIndex == world.Nodes[leader].Node!.Raft.Log.LastIndex));
}
