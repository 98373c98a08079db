namespace DEngine.Server.Tests.Torture.Judging;

/// <summary>The model after one revision.</summary>
/// <param name="Revision">It holds from here to the next moment.</param>
/// <param name="State">The keys.</param>
/// <param name="Changes">Of that revision, with their previous rows. Null: the revisions before it were compacted unseen.</param>
internal sealed record Moment(long Revision, Model State, IReadOnlyList<Change>? Changes);

/// <summary>The model's past, as far back as a call asks.</summary>
internal sealed class Timeline
{
    private const int MomentsMin = 20_000;

    private static readonly Comparer<Moment> ByRevision = Comparer<Moment>.Create((a, b) => a.Revision.CompareTo(b.Revision));

    private readonly List<Moment> _moments = [new(0, Model.Empty, [])];

    public Model Now => _moments[^1].State;

    public void Add(Moment moment)
    {
        _moments.Add(moment);
        if (_moments.Count > 2 * MomentsMin) _moments.RemoveRange(0, MomentsMin);
    }

    /// <summary>The moment that holds at one revision, and those that follow up to another; null: some of them are not known.</summary>
    public List<Moment>? Between(long first, long last)
    {
        (int from, int to) = (IndexAt(first), IndexAt(Math.Max(first, last)));
        if (from < 0) return null;
        List<Moment> moments = _moments[from..(to + 1)];
        bool endsInGap = to + 1 < _moments.Count && _moments[to + 1].Changes is null && last > _moments[to].Revision;
        return endsInGap || moments.Skip(1).Any(moment => moment.Changes is null) ? null : moments;
    }

    private int IndexAt(long revision) => _moments.BinarySearch(new Moment(revision, Model.Empty, null), ByRevision) is var found && found < 0 ? ~found - 1 : found;
}
