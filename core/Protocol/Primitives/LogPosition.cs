namespace DEngine.Protocol.Primitives;

/// <summary>
/// The term and index of a log entry. Positions are ordered as Raft compares logs (§5.4.1), by term and then by index, so a log whose last position is greater
/// is more up to date.
/// </summary>
/// <param name="Term">The entry's term, at least 1. It is 0 only in <see cref="Origin"/>.</param>
/// <param name="Index">The entry's index, at least 1. It is 0 only in <see cref="Origin"/>.</param>
public readonly record struct LogPosition(long Term, long Index) : IComparable<LogPosition>
{
    /// <summary>Gets the position before the first entry of every log.</summary>
    public static LogPosition Origin => default;

    /// <summary>Compares this position with another, by term and then by index.</summary>
    public int CompareTo(LogPosition other) => Term != other.Term ? Term.CompareTo(other.Term) : Index.CompareTo(other.Index);

    /// <summary>Returns the position in the form <c>term:index</c>.</summary>
    public override string ToString() => $"{Term}:{Index}";

    /// <summary>Returns whether the left position is before the right one, by term and then by index.</summary>
    public static bool operator <(LogPosition left, LogPosition right) => left.CompareTo(right) < 0;

    /// <summary>Returns whether the left position is before or equal to the right one, by term and then by index.</summary>
    public static bool operator <=(LogPosition left, LogPosition right) => left.CompareTo(right) <= 0;

    /// <summary>Returns whether the left position is after the right one, by term and then by index.</summary>
    public static bool operator >(LogPosition left, LogPosition right) => left.CompareTo(right) > 0;

    /// <summary>Returns whether the left position is after or equal to the right one, by term and then by index.</summary>
    public static bool operator >=(LogPosition left, LogPosition right) => left.CompareTo(right) >= 0;
}
