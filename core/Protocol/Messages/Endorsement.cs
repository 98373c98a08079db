using DEngine.Protocol.Identity;

namespace DEngine.Protocol.Messages;

/// <summary>
/// Sent with a follower's ReadIndex request, to state that its vote counts, and that it was still in its leader's term after the reads arrived (R9).
/// </summary>
/// <param name="Term">The follower's term.</param>
/// <param name="Directory">The identity of the follower's data directory.</param>
internal readonly record struct Endorsement(long Term, NodeIdentity Directory)
{
    public const ushort Bytes = 2 * sizeof(long);
}
