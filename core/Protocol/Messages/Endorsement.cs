using DEngine.Protocol.Identity;

namespace DEngine.Protocol.Messages;

/// <summary>
/// With its request for a read index a follower says that its vote counts, and that it was still in its leader's term after the reads had arrived (R9).
/// </summary>
/// <param name="Term">The follower's term.</param>
/// <param name="Directory">The follower's directory.</param>
internal readonly record struct Endorsement(long Term, NodeIdentity Directory)
{
    public const ushort Bytes = 2 * sizeof(long);
}
