using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Protocol.Messages;

namespace DEngine.Simulation.Invariants.Exchanges;

/// <summary>At the start and after each pass, callers' threads may read just what the loop would serve them without asking a peer (R7).</summary>
internal static class GateChecker
{
    public static void Judge(Node node, TimeSpan now)
    {
        RaftNode raft = node.Raft;
        bool shows = node.DoubtIndex == 0 && !raft.IsAbandoned && !raft.IsWitness && raft.MayShow(node.AppliedIndex);
        Hold(node, ReadConsistency.Eventual, now, shows);
        bool isCurrent = raft.IsLeader && shows && node.AppliedIndex == raft.CommitIndex && raft.IsMember && raft.HoldsLeaseAt(now);
        Hold(node, ReadConsistency.Lease, now, isCurrent);
        if (!isCurrent || raft.IsAlone || raft.LeaseUntil is not { } end) return;
        Hold(node, ReadConsistency.Lease, end - new TimeSpan(1), isAdmitted: true);
        Hold(node, ReadConsistency.Lease, end, isAdmitted: false);
    }

    private static void Hold(Node node, ReadConsistency consistency, TimeSpan at, bool isAdmitted)
    {
        if (node.Gate.Admits(consistency, at) != isAdmitted)
            throw new ViolationException($"READ the gate of {node.Id} {(isAdmitted ? "refuses" : "admits")} a {consistency} read at {at}, unlike its loop");
    }
}
