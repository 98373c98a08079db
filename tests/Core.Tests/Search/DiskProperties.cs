using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Search;

/// <summary>
/// Checks the conditions on the disks that let the paper's properties survive any later crash or election. This finds a bug before it does harm.
/// </summary>
internal static class DiskProperties
{
    /// <summary>Figure 2: state is updated on stable storage before a node responds.</summary>
    public static void OnSent(BareNode node, NodeId to, object message)
    {
        bool isKept = message switch
        {
            VoteResponse { Granted: true } vote =>
                node.Disk.HardState.Term > vote.Term || (node.Disk.HardState.Term == vote.Term && node.Disk.HardState.VotedFor == to),
            AppendAccepted accepted => node.Disk.HardState.Term > accepted.Term || node.Disk.Holds(accepted.Match),
            _ => true,
        };
        if (!isKept) throw new PropertyException($"promise before the disk: {node.Raft} sends {message.GetType().Name} to {to}");
    }

    /// <summary>
    /// Leader completeness, ahead of time: if all nodes crashed now, each node that could win an election would have every committed entry.
    /// </summary>
    public static void CheckElectable(IReadOnlyList<BareNode> nodes, LogPosition committed)
    {
        foreach (BareNode candidate in nodes)
        {
            if (candidate.Disk.Recovery != RecoveryReason.None || candidate.Disk.Holds(committed) || candidate.Disk.FindMembers() is not { } members) continue;
            LogPosition last = candidate.Disk.Last;
            bool WouldVote(Member voter) => nodes[(int)voter.Id.Value - 1].Disk is var disk
                && disk.Identity == voter.Identity && disk.Recovery == RecoveryReason.None && disk.Last <= last;
            if (IsQuorum(members, WouldVote))
                throw new PropertyException($"leader completeness: {candidate.Raft.Id} lacks {committed}, and could be elected by {members}");
        }
    }

    /// <summary>Whether the voters that agree are a majority. A joint configuration needs one of the old voters too.</summary>
    public static bool IsQuorum(Membership members, Func<Member, bool> agrees)
    {
        bool IsMajority(Member[] voters) => voters.Count(agrees) * 2 > voters.Length;
        Member[] all = members.Members.ToArray();
        return IsMajority(Array.FindAll(all, member => member.IsVoter)) && (!members.IsJoint || IsMajority(Array.FindAll(all, member => member.WasVoter)));
    }

    /// <summary>
    /// Checks that what a node considers durable is on its disk, and that a recovered node has regained the committed entries it lost.
    /// </summary>
    public static void CheckDurabilityClaims(BareNode node)
    {
        (RaftNode raft, BareDisk disk) = (node.Raft, node.Disk);
        LogPosition durable = raft.DurableIndex >= raft.Log.FirstIndex ? raft.Log[raft.DurableIndex].Position : LogPosition.Origin;

        // A received snapshot replaces a diverging log on the disk before the node is notified.
        bool isReplaced = disk.Snapshot is { } snapshot && snapshot.Id.Last.Term > durable.Term;
        if (!isReplaced && !disk.Holds(durable)) throw new PropertyException($"durability: {raft} takes {durable} for durable");
        if (!raft.IsRecovering && !disk.Holds(disk.EntryToRegain))
            throw new PropertyException($"recovery: {raft} counts again, and lacks {disk.EntryToRegain}");
    }

    /// <summary>
    /// A leader counts a peer for no entry that the peer has not stored. A peer in a later term, or one that has lost data, may have dropped it
    /// since.
    /// </summary>
    public static void CheckMatches(BareNode leader, IReadOnlyList<BareNode> nodes)
    {
        RaftNode raft = leader.Raft;
        foreach (PeerProgress peer in raft.IsLeader ? raft.Peers : [])
        {
            BareDisk disk = nodes[(int)peer.Id.Value - 1].Disk;
            if (peer.Match >= raft.Log.FirstIndex && disk.HardState.Term <= raft.Term && !disk.HasLostData && !disk.Holds(raft.Log[peer.Match].Position))
                throw new PropertyException($"match: {raft} counts {peer.Id} up to entry {peer.Match}");
        }
    }

    /// <summary>Paper §6: a node uses the latest configuration in its log, or else that of its snapshot.</summary>
    public static void CheckMembers(BareNode node)
    {
        if (node.IsWriting || node.NextJob is not null || node.Disk.Last != node.Raft.Log.Last) return;
        if (node.Disk.FindMembers() is { } stored && !stored.Equals(node.Raft.Membership))
            throw new PropertyException($"configuration: {node.Raft} uses {node.Raft.Membership}, and its disk has {stored}");
    }
}
