using System.Collections.Immutable;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Access;

/// <summary>The union of ranges, as intervals in ascending order that neither overlap nor touch. Immutable.</summary>
internal sealed class KeySet
{
    /// <summary>The intervals. An empty end means that there is no upper bound.</summary>
    private readonly List<(ReadOnlyMemory<byte> Start, byte[] End)> _intervals = [];

    public KeySet(IEnumerable<KeyRange> ranges)
    {
        foreach (KeyRange range in ranges.Order(Order))
        {
            byte[] end = range.IsSingleKey ? [.. range.Start.Span, 0] : range.End.ToArray();
            if (_intervals is not [.., var last] || (last.End.Length > 0 && last.End.AsSpan().SequenceCompareTo(range.Start.Span) < 0))
                _intervals.Add((range.Start, end));
            else if (!EndsWithin(end, last.End)) _intervals[^1] = (last.Start, end);
        }
    }

    /// <summary>Orders ranges by start, then with a single key first, and then by end. Only identical ranges compare equal.</summary>
    public static Comparer<KeyRange> Order { get; } = Comparer<KeyRange>.Create(static (left, right) =>
        left.Start.Span.SequenceCompareTo(right.Start.Span) is not 0 and var byStart ? byStart
        : left.IsSingleKey != right.IsSingleKey ? right.IsSingleKey.CompareTo(left.IsSingleKey)
        : left.End.Span.SequenceCompareTo(right.End.Span));

    public bool Covers(ReadOnlySpan<byte> key) => Find(key) >= 0;

    /// <summary>Returns true if the set covers the whole range. An empty range is covered if its start is.</summary>
    public bool Covers(in KeyRange keys) => Find(keys.Start.Span) is >= 0 and int at && (keys.IsSingleKey || EndsWithin(keys.End.Span, _intervals[at].End));

    /// <summary>
    /// Returns true if the set covers all the given keys. Only the first key in each interval is checked, and the search then skips to the end of that
    /// interval.
    /// </summary>
    public bool Covers(ImmutableSortedSet<byte[]> keys)
    {
        for (int next = 0; next < keys.Count;)
        {
            int at = Find(keys[next]);
            if (at < 0) return false;
            if (_intervals[at].End.Length == 0) return true;
            int found = keys.IndexOf(_intervals[at].End);
            int afterInterval = found < 0 ? ~found : found;
            Invariant.Holds(afterInterval > next, "an interval ends after every key that it contains", afterInterval, next);
            next = afterInterval;
        }

        return true;
    }

    private static bool EndsWithin(ReadOnlySpan<byte> end, ReadOnlySpan<byte> bound) => bound.IsEmpty || (!end.IsEmpty && end.SequenceCompareTo(bound) <= 0);

    /// <returns>The index of the interval that contains the key, or -1 if there is none.</returns>
    private int Find(ReadOnlySpan<byte> key)
    {
        for ((int low, int high) = (0, _intervals.Count - 1); low <= high;)
        {
            int middle = (low + high) / 2;
            (ReadOnlyMemory<byte> start, ReadOnlyMemory<byte> end) = _intervals[middle];
            if (key.SequenceCompareTo(start.Span) < 0) high = middle - 1;
            else if (!end.IsEmpty && key.SequenceCompareTo(end.Span) >= 0) low = middle + 1;
            else return middle;
        }

        return -1;
    }
}
