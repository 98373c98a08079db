using DEngine.Core.Raft;
using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes.Machines;

/// <summary>
/// Transfers leadership to the build that most voters run. No reply depends on that (U18). But the leader's build decides what commands do, so a faulty
/// release then halts only the first node that gets it, and the crash of one node leaves another that has the leader's results.
/// </summary>
internal sealed class BuildHandOver(StateMachineSet set, RaftNode raft, NodeOptions options)
{
    private (int? Changes, bool Value) _isOutvoted;
    private TimeSpan _nextAttemptAt;

    private bool IsOutvoted => (_isOutvoted.Changes == set.Changes ? _isOutvoted : _isOutvoted = (set.Changes, IsOutvotedOn(raft.Id))).Value;

    /// <summary>Returns the voter that should lead in this node's place, or no node if this one should continue.</summary>
    public NodeId FindSuccessor(TimeSpan now)
    {
        if (!raft.IsLeader || !IsOutvoted) return NodeId.None;

        // The node that was updated last may still be confirming the commands of its previous build.
        NodeId newest = set.Registry.Voters.MaxBy(voter => set.Replicas.ToArray().Max(replica => set.BuildIndexOf(voter, replica.Name)));
        return raft.FindSuccessor(peer => peer != newest && CanLead(peer, now)) is { IsNone: false } settled ? settled
            : raft.FindSuccessor(peer => CanLead(peer, now));
    }

    /// <summary>Call it only after this node has applied its own announcement, and an entry of the current term.</summary>
    public void Tick(TimeSpan now)
    {
        if (!raft.IsLeader || !IsOutvoted || now < _nextAttemptAt) return;
        bool hasBegun = FindSuccessor(now) is { IsNone: false } successor && raft.TransferLeadership(successor, now);
        _nextAttemptAt = now + (hasBegun ? options.Raft.ElectionTimeoutMax : options.Raft.HeartbeatInterval);
    }

    /// <summary>The successor must be able to take over now, and have no reason to transfer leadership itself.</summary>
    private bool CanLead(NodeId peer, TimeSpan now) =>
        now - raft.ProgressOf(peer)?.HeardAt < options.Raft.ElectionTimeoutMax && raft.HealthOfPeer!(peer) is { IsDisconnected: false, IsDiskFull: false }
        && !IsOutvotedOn(peer) && LibraryHandOver.CanLead(set, peer);

    private bool IsOutvotedOn(NodeId node) => Array.Exists(set.Replicas.ToArray(), replica => set.Registry.IsOutvoted(node, replica.Name));
}
