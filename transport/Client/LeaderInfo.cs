namespace DEngine;

/// <summary>The leader of a term.</summary>
/// <param name="NodeId">The leader's number.</param>
/// <param name="Term">The term.</param>
/// <param name="Address">Where the leader is reached, HOST:PORT.</param>
public sealed record LeaderInfo(uint NodeId, long Term, string Address);
