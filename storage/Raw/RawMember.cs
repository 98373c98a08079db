namespace DEngine;

/// <summary>Represents a member of a cluster of <see cref="RawNode"/> instances.</summary>
/// <param name="Id">The member's node ID.</param>
/// <param name="IsVoter">True for a voter. False for a learner, which receives the log and serves reads, but does not vote.</param>
public readonly record struct RawMember(uint Id, bool IsVoter);
