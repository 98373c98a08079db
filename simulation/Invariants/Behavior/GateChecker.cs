using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Protocol.Messages;

namespace DEngine.Simulation.Invariants.Behavior;

/// <summary>
/// Checks the read gate, which decides whether other threads may read a node's state without going through the event loop. At startup and after each
/// pass, the gate must admit only reads that the loop would serve without asking a peer (R7).
/// </summary>
internal static class GateChecker
{
    public static void Check(Node node, TimeSpan now)
    {
        RaftNode raft = node.Raft;
        bool shows = node.DoubtIndex == 0 && !raft.IsAbandoned && !raft.IsWitness && raft.MayShow(node.AppliedIndex);
        if (!shows) MustReject(node, ReadConsistency.Eventual, now);
        bool isCurrent = raft.IsLeader && shows && node.AppliedIndex == raft.CommitIndex && raft.IsMember && raft.HoldsLeaseAt(now);
        if (!isCurrent) MustReject(node, ReadConsistency.Lease, now);
        else if (!raft.IsAlone && raft.LeaseUntil is { } end) MustReject(node, ReadConsistency.Lease, end);
    }

    private static void MustReject(Node node, ReadConsistency consistency, TimeSpan at)
    {
        if (node.Gate.Admits(consistency, at))
            throw new ViolationException($"READ the gate of {node.Id} admits a {consistency} read at {at} that its loop would not serve");
    }
}
