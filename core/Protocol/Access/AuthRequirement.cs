using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Access;

/// <summary>
/// Records whether authentication was required after a committed entry. A node keeps the latest rule that it has applied or received outside its log, in its
/// identity and its handshakes, so that it still knows the rule when its log lacks that entry (A2).
/// </summary>
/// <param name="Root">The <see cref="HistoryId.Root"/> that the entry belongs to, or 0 if nothing is known.</param>
/// <param name="At">The position of the entry.</param>
/// <param name="IsRequired">Whether authentication was required.</param>
internal readonly record struct AuthRequirement(ulong Root, LogPosition At, bool IsRequired)
{
    public const int Bytes = sizeof(ulong) + (2 * sizeof(long)) + sizeof(byte);

    public static AuthRequirement Read(ref BodyReader body) => new(body.UInt64(), body.Position(), body.Boolean());

    public void Write(ref BodyWriter body) => body.UInt64(Root).Position(At).Boolean(IsRequired);

    /// <summary>Returns true if an accepted data loss has discarded the entry.</summary>
    public bool IsDiscardedBy(AcceptedLosses losses)
    {
        foreach (ref readonly AcceptedLoss loss in losses.All)
        {
            if (At.Term <= loss.Term && At > loss.Kept) return true;
        }

        return false;
    }
}
