using System.Collections.Immutable;

namespace DEngine.Core.StateMachine.Times;

/// <summary>
/// An immutable, bounded list of marks, oldest first. A mark records the dates of consecutive store changes, or a jump (step) of the cluster's date. The
/// marks are kept in tiers of decreasing precision. Each of the newest marks covers one second. A mark that leaves that tier is merged with the others of its
/// minute, then of its hour and of its day, and is finally dropped. Only the number of marks triggers this, so a store that rarely changes keeps one-second
/// precision for a long time. The tier sizes are part of feature level 0.4, because all replicas must merge marks identically.
/// </summary>
internal sealed class TimeMarks
{
    public const long SecondMs = 1000;

    /// <summary>The tiers, coarsest first. The tier of seconds covers the default hour of history, with spare capacity for steps of the date.</summary>
    private static readonly (long UnitMs, int MarksMax)[] Sizes = [(86_400_000, 1024), (3_600_000, 1024), (60_000, 2048), (SecondMs, 4096)];

    private TimeMarks(ImmutableArray<ImmutableList<TimeMark>> tiers) => (Tiers, Count) = (tiers, tiers.Sum(static tier => tier.Count));

    public static TimeMarks Empty { get; } = new([.. Sizes.Select(static _ => ImmutableList<TimeMark>.Empty)]);

    /// <summary>The marks of days, hours, minutes and seconds, in that order.</summary>
    public ImmutableArray<ImmutableList<TimeMark>> Tiers { get; }

    public int Count { get; }

    public TimeMark this[int position]
    {
        get
        {
            int tier = 0;
            while (position >= Tiers[tier].Count) position -= Tiers[tier++].Count;
            return Tiers[tier][position];
        }
    }

    /// <param name="tierOf">Called for each tier in turn with its maximum number of marks. Returns the marks of that tier.</param>
    public static TimeMarks Of(Func<int, IEnumerable<TimeMark>> tierOf) => new([.. Sizes.Select(size => tierOf(size.MarksMax).ToImmutableList())]);

    public TimeMarks Add(TimeMark mark)
    {
        ImmutableList<TimeMark>[] tiers = [.. Tiers];
        for (int tier = tiers.Length - 1; tier >= 0; tier--)
        {
            ImmutableList<TimeMark> marks = tiers[tier];
            bool joins = !marks.IsEmpty && marks[^1].CanJoin(mark, Sizes[tier].UnitMs);
            tiers[tier] = marks = joins ? marks.SetItem(marks.Count - 1, marks[^1].Join(mark)) : marks.Add(mark);
            if (marks.Count <= Sizes[tier].MarksMax) break;
            (mark, tiers[tier]) = (marks[0], marks.RemoveAt(0));
        }

        return new([.. tiers]);
    }
}
