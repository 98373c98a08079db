namespace DEngine;

/// <summary>A member of a cluster of <see cref="RawNode"/>s.</summary>
/// <param name="Id">Its number.</param>
/// <param name="IsVoter">False: it is a learner, which gets the log and serves reads, and has no vote.</param>
public readonly record struct RawMember(uint Id, bool IsVoter);
