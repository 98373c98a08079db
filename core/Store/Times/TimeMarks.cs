using System.Collections.Immutable;

namespace DEngine.Core.StateMachine.Times;

/// <summary>
/// A bounded list of marks, the oldest first. Immutable. The newest marks each cover a second. A mark that leaves that tier joins the others of its minute, later
/// of its hour and of its day, and is dropped at last. Only counts decide, so a store that seldom changes keeps its seconds for long. The sizes belong to
/// feature level 0.4: replicas must thin alike.
/// </summary>
internal sealed class TimeMarks
{
    public const long SecondMs = 1000;

    /// <summary>The coarsest first. The seconds cover the default hour of history, with room for steps of the date.</summary>
    private static readonly (long UnitMs, int MarksMax)[] Sizes = [(86_400_000, 1024), (3_600_000, 1024), (60_000, 2048), (SecondMs, 4096)];

    private TimeMarks(ImmutableArray<ImmutableList<TimeMark>> tiers) => (Tiers, Count) = (tiers, tiers.Sum(static tier => tier.Count));

    public static TimeMarks Empty { get; } = new([.. Sizes.Select(static _ => ImmutableList<TimeMark>.Empty)]);

    /// <summary>Days, hours, minutes and seconds.</summary>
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

    /// <param name="tierOf">Gives the marks of each tier in turn, and is told how many it may have.</param>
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
