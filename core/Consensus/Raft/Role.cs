namespace DEngine.Core.Raft;

/// <summary>A node's current role (Raft §5.1). Pre-candidates are described in thesis §9.6.</summary>
internal enum Role : byte
{
    Follower = 0,
    PreCandidate = 1,
    Candidate = 2,
    Leader = 3,
}
