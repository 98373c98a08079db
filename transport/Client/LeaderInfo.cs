namespace DEngine;

/// <summary>Identifies the Raft leader of a term.</summary>
/// <param name="NodeId">The leader's node ID.</param>
/// <param name="Term">The Raft term.</param>
/// <param name="Address">The leader's address, as HOST:PORT.</param>
public sealed record LeaderInfo(uint NodeId, long Term, string Address);
