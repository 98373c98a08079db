using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Protocol.Log;

namespace DEngine.Core.Tests.Search;

/// <summary>
/// The last phase of every run. All faults end, and the cluster must first converge without a new write, because a write would repair faults that
/// leave an idle cluster stuck. Then it must keep its leader and term, both while it is idle and while it commits one more entry on every healthy
/// member.
/// </summary>
internal static class Liveness
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(1);

    public static void Check(BareCluster cluster)
    {
        if (MayNeedOperator(cluster)) return;
        cluster.Heal();
        if (!RunUntil(cluster, Limit, () => LeaderOf(cluster) is { } elected && HasConverged(cluster, elected.Raft)))
            throw Failure(cluster, "convergence: the idle cluster has not converged within a minute without faults");

        BareNode leader = LeaderOf(cluster)!;
        long term = leader.Raft.Term;
        bool IsDeposed() => !leader.Raft.IsLeader || leader.Raft.Term != term;
        if (!RunUntil(cluster, cluster.Plan.Options.ElectionTimeoutMax * 2, IsDeposed))
        {
            if (!leader.Raft.Propose(EntryKind.Command, "probe"u8.ToArray(), leader.Now, out _))
                throw Failure(cluster, "liveness: the leader of a converged cluster rejects a write");
            if (!RunUntil(cluster, Limit, () => IsDeposed() || HasConverged(cluster, leader.Raft)))
                throw Failure(cluster, "liveness: no new entry reached every healthy member within a minute without faults");
        }

        if (IsDeposed()) throw Failure(cluster, $"stability: {leader.Raft.Id} has stopped leading term {term} in a converged cluster without faults");
    }

    private static bool RunUntil(BareCluster cluster, TimeSpan limit, Func<bool> isDone)
    {
        for (TimeSpan elapsed = TimeSpan.Zero; elapsed < limit; elapsed += cluster.Plan.Options.HeartbeatInterval)
        {
            cluster.RunOneHeartbeat();
            if (isDone()) return true;
        }

        return false;
    }

    private static BareNode? LeaderOf(BareCluster cluster) => cluster.Nodes.Where(node => node.Raft.IsLeader).MaxBy(node => node.Raft.Term);

    private static PropertyException Failure(BareCluster cluster, string message) => new(
        $"{message}\n{string.Join('\n', cluster.Nodes.Select(node => $"{node.Raft}, recovery {node.Raft.Recovery}, members {node.Raft.Membership}"))}");

    /// <summary>
    /// Forming a cluster needs every founder's original directory. And if a server has lost data, a witness may be the only voter with the newest
    /// entries, whose contents it does not store.
    /// </summary>
    private static bool MayNeedOperator(BareCluster cluster) =>
        cluster.Nodes.Any(node => node.Disk.HasLostData && (cluster.Properties.Committed.Index == 0 || !cluster.Plan.Witness.IsNone));

    /// <summary>No membership change or transfer is pending, and every healthy member follows the leader and has committed its entire log.</summary>
    private static bool HasConverged(BareCluster cluster, RaftNode leader) =>
        leader.CommitIndex == leader.Log.LastIndex && !leader.Membership.IsJoint && leader.TransferTarget.IsNone
        && cluster.Nodes.All(node => !IsHealthyMember(node, leader.Membership)
            || (node.Raft is { IsRecovering: false } raft && raft.Leader == leader.Id && raft.Term == leader.Term && raft.CommitIndex == leader.CommitIndex));

    /// <summary>
    /// A wiped node is no longer the member that it was. If the log never named its directory, the leader may still remember the old one.
    /// </summary>
    private static bool IsHealthyMember(BareNode node, Membership membership) =>
        membership.Find(node.Raft.Id) is { } member && (member.Identity.IsNone ? !node.Disk.HasLostData : member.Identity == node.Disk.Identity);
}
