using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Bodies;

namespace DEngine.Protocol.Identity;

/// <summary>
/// An accepted data loss: an operator's decision to continue without some log entries, after a majority of the voters lost data. A node that was unreachable at
/// the time may still have committed entries that the cluster gave up.
/// </summary>
/// <param name="Term">An upper bound on the terms of the log entries that the cluster gave up as lost.</param>
/// <param name="Kept">
/// The position at which the log of the first leader after the data loss ended. If the term of that position is later than <paramref name="Term"/>, nothing was
/// lost: that later term's leader was elected without the nodes that had lost data, and had every committed entry.
/// </param>
public readonly record struct AcceptedLoss(long Term, LogPosition Kept);

// These protect the only copy of a committed entry (Y7).
/// <summary>
/// A cluster's accepted data losses (an operator's decisions to continue without lost log entries), oldest first. Only the latest <see cref="Max"/> are kept. A
/// leader sends them with every message, so that a node that was unreachable does not overwrite what may be the only copy of a committed entry.
/// </summary>
public readonly struct AcceptedLosses : IEquatable<AcceptedLosses>
{
    /// <summary>The maximum number of accepted data losses (decisions to continue without lost log entries) that the list keeps.</summary>
    public const int Max = 16;

    private readonly AcceptedLoss[]? _losses;

    private AcceptedLosses(ReadOnlySpan<AcceptedLoss> losses) => _losses = losses.IsEmpty ? null : losses.ToArray();

    /// <summary>Gets the accepted data losses (decisions to continue without lost log entries), oldest first.</summary>
    public ReadOnlySpan<AcceptedLoss> All => _losses;

    /// <summary>Returns whether two lists contain the same <see cref="AcceptedLoss"/> records in the same order.</summary>
    public static bool operator ==(AcceptedLosses left, AcceptedLosses right) => left.Equals(right);

    /// <summary>Returns whether two lists of <see cref="AcceptedLoss"/> records differ.</summary>
    public static bool operator !=(AcceptedLosses left, AcceptedLosses right) => !left.Equals(right);

    /// <summary>
    /// Returns a list with the specified record of a data loss appended, unless it is already present. If the list is full, the oldest record is dropped.
    /// </summary>
    public AcceptedLosses With(AcceptedLoss loss) =>
        All.Contains(loss) ? this : new AcceptedLosses([.. All[Math.Max(0, All.Length + 1 - Max)..], loss]);

    /// <inheritdoc/>
    public bool Equals(AcceptedLosses other) => ReferenceEquals(_losses, other._losses) || All.SequenceEqual(other.All);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => obj is AcceptedLosses other && Equals(other);

    /// <inheritdoc/>
    public override int GetHashCode() => All.IsEmpty ? 0 : All[^1].Term.GetHashCode();

    /// <inheritdoc/>
    public override string ToString() => string.Join(' ', _losses?.Select(loss => $"{loss.Kept} of {loss.Term}") ?? []);

    /// <summary>The number of bytes that <see cref="Write"/> writes.</summary>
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
