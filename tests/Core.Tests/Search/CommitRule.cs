using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Search;

/// <summary>
/// Checks the commit rule directly (paper §5.4.2 and §6). A leader advances its commit index only to an entry of its own term that is stored on a
/// quorum of its current configuration. The quorum is counted on the disks, without engine code.
/// </summary>
internal sealed class CommitRule
{
    private readonly Dictionary<RaftNode, (bool IsLeader, long Term, long CommitIndex, long LastIndex)> _previous = [];

    /// <summary>Where logs ended before they lost data. A leader may still count an acknowledgment from before the loss.</summary>
    private readonly List<(NodeId Node, LogPosition Last)> _lostLogs = [];

    public void BeforeLoss(BareNode node) => _lostLogs.Add((node.Raft.Id, node.Disk.Last));

    /// <summary>Call after every input of a node, and at the end of every pass.</summary>
    public void Check(RaftNode raft, IReadOnlyList<BareNode> nodes)
    {
        bool isKnown = _previous.TryGetValue(raft, out (bool IsLeader, long Term, long CommitIndex, long LastIndex) before);
        _previous[raft] = (raft.IsLeader, raft.Term, raft.CommitIndex, raft.Log.LastIndex);

        // A leader that commits its own removal steps down in the same input.
        bool hasLed = raft.IsLeader || (before.IsLeader && before.Term == raft.Term);
        if (!isKnown || !hasLed || raft.CommitIndex <= before.CommitIndex) return;
        if (!raft.Log.TryTermAt(raft.CommitIndex, out long term) || term != raft.Term)
            throw new PropertyException($"commit rule: {raft} commits up to an entry of term {term}");

        var committed = new LogPosition(term, raft.CommitIndex);
        bool HasStored(Member voter) =>
            nodes[(int)voter.Id.Value - 1].Disk.Holds(committed) || _lostLogs.Exists(lost => lost.Node == voter.Id && lost.Last >= committed);

        // The same input may have appended a configuration, either before the commit or because of it.
        for (long index = Math.Max(before.LastIndex, committed.Index); index <= raft.Log.LastIndex; index++)
        {
            if (DiskProperties.IsQuorum(raft.MembershipAt(index), HasStored)) return;
        }

        throw new PropertyException($"commit rule: {raft} commits {committed}, which no quorum of {raft.Membership} has stored");
    }
}
