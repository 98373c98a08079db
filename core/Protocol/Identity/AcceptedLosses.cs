using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Identity;

/// <summary>A loss that an operator has accepted (Y3): committed entries behind what was kept may be held by a node that was away.</summary>
/// <param name="Term">They are of this term or of earlier ones.</param>
/// <param name="Kept">
/// The last entry that the next leader had. If it is of a later term, nothing was given up: its leader was elected without the nodes that had lost something,
/// and had all that was committed.
/// </param>
public readonly record struct AcceptedLoss(long Term, LogPosition Kept);

/// <summary>
/// The losses that a log's cluster has accepted, the earliest first, at most <see cref="Max"/>: an earlier one is forgotten. A leader says them with every
/// frame, so that a node which was away does not replace what may be the only copy of a committed entry (Y7).
/// </summary>
public readonly struct AcceptedLosses : IEquatable<AcceptedLosses>
{
    /// <summary>As many are remembered.</summary>
    public const int Max = 16;

    private readonly AcceptedLoss[]? _losses;

    private AcceptedLosses(ReadOnlySpan<AcceptedLoss> losses) => _losses = losses.IsEmpty ? null : losses.ToArray();

    /// <summary>The earliest first.</summary>
    public ReadOnlySpan<AcceptedLoss> All => _losses;

    public static bool operator ==(AcceptedLosses left, AcceptedLosses right) => left.Equals(right);

    public static bool operator !=(AcceptedLosses left, AcceptedLosses right) => !left.Equals(right);

    /// <summary>These, and one more.</summary>
    public AcceptedLosses With(AcceptedLoss loss) =>
        All.Contains(loss) ? this : new AcceptedLosses([.. All[Math.Max(0, All.Length + 1 - Max)..], loss]);

    public bool Equals(AcceptedLosses other) => ReferenceEquals(_losses, other._losses) || All.SequenceEqual(other.All);

    public override bool Equals(object? obj) => obj is AcceptedLosses other && Equals(other);

    public override int GetHashCode() => All.IsEmpty ? 0 : All[^1].Term.GetHashCode();

    public override string ToString() => string.Join(' ', _losses?.Select(loss => $"{loss.Kept} of {loss.Term}") ?? []);

    /// <summary>Bytes that <see cref="Write"/> takes.</summary>
    internal int Bytes => 1 + (All.Length * 3 * sizeof(long));

    /// <summary>Writes <c>[u8 losses]</c>, and for each <c>[i64 term][i64 term of the last entry kept][i64 its index]</c>.</summary>
    internal void Write(ref BodyWriter body)
    {
        body.Byte((byte)All.Length);
        foreach (ref readonly AcceptedLoss loss in All) body.Int64(loss.Term).Position(loss.Kept);
    }

    /// <summary>Reads what <see cref="Write"/> wrote.</summary>
    internal static AcceptedLosses Read(ref BodyReader body)
    {
        int count = body.Byte();
        body.Require(count <= Max);
        var losses = new AcceptedLoss[body.Failed ? 0 : count];
        for (int i = 0; i < losses.Length; i++) losses[i] = new AcceptedLoss(body.Int64(min: 1), body.Position());
        return body.Failed ? default : new AcceptedLosses(losses);
    }
}
