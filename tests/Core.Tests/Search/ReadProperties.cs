using DEngine.Core.Raft;
using DEngine.Protocol.Messages;

namespace DEngine.Core.Tests.Search;

/// <summary>
/// Checks the reads that a leader could serve at this instant, so that a stale read is found even if no step happens to ask for one.
/// </summary>
internal static class ReadProperties
{
    public static void Check(BareCluster cluster)
    {
        BareNode? tenured = null;
        foreach (BareNode leader in cluster.Nodes)
        {
            if (!leader.Raft.IsLeader) continue;
            if (leader.Raft.Term < cluster.Properties.Committed.Term)
                cluster.Reached |= RareStates.SupersededLeader | (leader.Raft.Membership.IsJoint ? RareStates.SupersededJointLeader : RareStates.None);
            CheckEndorsements(cluster, leader.Raft);

            // Leases and tenures rely on clocks that advance at the same rate.
            if (!cluster.Plan.HasOneClock) continue;
            CheckLease(cluster, leader);
            if (leader.Raft.TenureUntil(leader.Now) is null) continue;
            if (tenured is not null) throw new PropertyException($"tenure: {leader.Raft} and {tenured.Raft} may both run leader services");
            tenured = leader;
        }
    }

    /// <summary>
    /// A follower's read request can endorse its leader, which may then serve the read without a heartbeat round. This checks such a request from
    /// each follower as if it reached the leader immediately, which could happen even across a partition.
    /// </summary>
    private static void CheckEndorsements(BareCluster cluster, RaftNode leader)
    {
        foreach (BareNode node in cluster.Nodes)
        {
            RaftNode follower = node.Raft;
            if (follower.Role != Role.Follower || follower.Leader != leader.Id) continue;
            if (leader.TryEndorsedRead(follower.Id, follower.NewReadRequest(id: 0, ReadConsistency.Linearizable), out long index))
                RaftProperties.OnRead(leader, index, cluster.Properties.Committed.Index);
        }
    }

    private static void CheckLease(BareCluster cluster, BareNode leader)
    {
        RaftNode raft = leader.Raft;
        if (!raft.HoldsLeaseAt(leader.Now)) return;
        if (raft.Term < cluster.Properties.LatestLeaderTerm) throw new PropertyException($"lease: {raft} holds a lease, although it has a successor");
        RaftProperties.OnRead(raft, raft.CommitIndex, cluster.Properties.Committed.Index);
        if (cluster.Nodes.Any(node => node.Raft.Term > raft.Term || node.Raft.Role is Role.PreCandidate or Role.Candidate))
            cluster.Reached |= RareStates.LeaseDuringCampaign;
    }
}
