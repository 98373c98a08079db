namespace DEngine;

/// <summary>Describes a leader change: a different node is now the leader, or no leader is known.</summary>
/// <param name="Leader">The current leader, or null if no leader is known.</param>
/// <param name="Term">This node's current Raft term.</param>
public sealed record LeaderChange(LeaderInfo? Leader, long Term);
