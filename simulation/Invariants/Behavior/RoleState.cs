using DEngine.Core.Raft;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Invariants.Behavior;

/// <summary>A node's role, term, leader, vote and transfer target before an input or a pass.</summary>
internal readonly record struct RoleState(Role Role, long Term, NodeId Leader, NodeId VotedFor, NodeId TransferTarget)
{
    public static RoleState Of(RaftNode raft) => new(raft.Role, raft.Term, raft.Leader, raft.HardState.VotedFor, raft.TransferTarget);

    /// <summary>Returns true if the node was the leader at that time, and still leads the same term.</summary>
    public bool IsStillLeader(RaftNode raft) => Role == Role.Leader && raft.IsLeader && raft.Term == Term;
}
