using DEngine.Core.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Search;

/// <summary>What must hold of the disks, so that the paper's properties survive any crash and any election that could follow. It finds a fault before its harm shows.</summary>
internal static class DiskProperties
{
    /// <summary>Figure 2: state is updated on stable storage before a node responds.</summary>
    public static void OnSent(BareNode node, NodeId to, object message)
    {
        bool isKept = message switch
        {
            VoteResponse { Granted: true } vote => node.Disk.HardState.Term > vote.Term || (node.Disk.HardState.Term == vote.Term && node.Disk.HardState.VotedFor == to),
            AppendAccepted accepted => node.Disk.HardState.Term > accepted.Term || node.Disk.Holds(accepted.Match),
            _ => true,
        };
        if (!isKept) throw new PropertyException($"promise before the disk: {node.Raft} sends {message.GetType().Name} to {to}");
    }

    /// <summary>Leader completeness, ahead of time: if all nodes crashed now, each node that could win an election would have every committed entry.</summary>
    public static void CheckElectable(IReadOnlyList<BareNode> nodes, LogPosition committed)
    {
        foreach (BareNode candidate in nodes)
        {
            if (candidate.Disk.Recovery != RecoveryReason.None || candidate.Disk.Holds(committed) || candidate.Disk.FindMembers() is not { } members) continue;
            LogPosition last = candidate.Disk.Last;
            bool WouldVote(Member voter) => nodes[(int)voter.Id.Value - 1].Disk is var disk
                && disk.Identity == voter.Identity && disk.Recovery == RecoveryReason.None && disk.Last <= last;
            bool IsMajority(Member[] voters) => voters.Count(WouldVote) * 2 > voters.Length;
            Member[] all = members.Members.ToArray();
            if (IsMajority(Array.FindAll(all, member => member.IsVoter)) && (!members.IsJoint || IsMajority(Array.FindAll(all, member => member.WasVoter))))
                throw new PropertyException($"leader completeness: {candidate.Raft.Id} lacks {committed}, and could be elected by {members}");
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
