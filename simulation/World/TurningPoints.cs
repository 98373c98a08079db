using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans;

namespace DEngine.Simulation.World;

/// <summary>
/// Detects when a node commits as leader, starts to follow a new leader, or finishes recovering. Messages from before such a change are outdated, so
/// these are good moments to inject a fault.
/// </summary>
internal sealed class TurningPoints
{
    private long _ledTerm;
    private long _ledCommit;
    private bool _hasCommittedInTerm;
    private NodeId _leader;
    private long _leaderTerm;
    private bool _wasRecovering;

    /// <summary>Returns whether the node is the leader and its commit index has advanced.</summary>
    public bool HasCommitted(Node node, out Moment moment)
    {
        moment = Moment.FirstCommit;
        RaftNode raft = node.Raft;
        if (!raft.IsLeader) return false;
        if (raft.Term != _ledTerm) (_ledTerm, _ledCommit, _hasCommittedInTerm) = (raft.Term, raft.CommitIndex, false);
        if (raft.CommitIndex <= _ledCommit) return false;
        if (_hasCommittedInTerm) moment = Moment.Commit;
        _hasCommittedInTerm = true;
        _ledCommit = raft.CommitIndex;
        return true;
    }

    /// <summary>Returns whether the node has finished recovering, or has started to follow a new leader.</summary>
    public bool HasTurned(Node node, out Moment moment)
    {
        RaftNode raft = node.Raft;
        bool hasRecovered = _wasRecovering && !raft.IsRecovering;
        bool follows = !raft.IsLeader && !raft.Leader.IsNone && (raft.Leader != _leader || raft.Term != _leaderTerm);
        (_wasRecovering, _leader, _leaderTerm) = (raft.IsRecovering, raft.Leader, raft.Term);
        moment = hasRecovered ? Moment.Recovered : Moment.Follows;
        return hasRecovered || follows;
    }
}
