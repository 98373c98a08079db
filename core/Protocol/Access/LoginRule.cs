using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Access;

/// <summary>
/// Whether logins were required behind a committed entry. A node keeps the latest that it has applied or heard outside its log, in its identity and its
/// greetings, so that it still knows when its log lacks that entry (A2).
/// </summary>
/// <param name="Root">The <see cref="HistoryId.Root"/> that the entry belongs to; 0: nothing is known.</param>
/// <param name="At">The entry.</param>
/// <param name="IsRequired">Logins were required.</param>
internal readonly record struct LoginRule(ulong Root, LogPosition At, bool IsRequired)
{
    public const int Bytes = sizeof(ulong) + (2 * sizeof(long)) + sizeof(byte);

    public static LoginRule Read(ref BodyReader body) => new(body.UInt64(), body.Position(), body.Boolean());

    public void Write(ref BodyWriter body) => body.UInt64(Root).Position(At).Boolean(IsRequired);

    /// <summary>Whether an accepted loss has taken the entry out of the history.</summary>
    public bool IsGivenUpBy(AcceptedLosses losses)
    {
        foreach (ref readonly AcceptedLoss loss in losses.All)
        {
            if (At.Term <= loss.Term && At > loss.Kept) return true;
        }

        return false;
    }
}
