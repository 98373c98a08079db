namespace DEngine.Server.Tests.Torture.Checking;

/// <summary>The state of the model after one revision.</summary>
/// <param name="Revision">The revision from which the state holds, until the next moment.</param>
/// <param name="State">The keys.</param>
/// <param name="Changes">The revision's changes with their previous rows, or null if earlier revisions were compacted before a watch saw them.</param>
internal sealed record Moment(long Revision, Model State, IReadOnlyList<Change>? Changes);

/// <summary>The model's recent history, long enough for the revisions that calls ask for.</summary>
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

    /// <summary>
    /// Returns the model's states from revision <c>first</c> through <c>last</c>, beginning with the state in effect at <c>first</c>. Returns
    /// null if some of them are unknown, because they are too old or were compacted before a watch saw them.
    /// </summary>
    public List<Moment>? Between(long first, long last)
    {
        (int from, int to) = (IndexAt(first), IndexAt(Math.Max(first, last)));
        if (from < 0) return null;
        List<Moment> moments = _moments[from..(to + 1)];
        bool endsInGap = to + 1 < _moments.Count && _moments[to + 1].Changes is null && last > _moments[to].Revision;
        return endsInGap || moments.Skip(1).Any(moment => moment.Changes is null) ? null : moments;
    }

    private int IndexAt(long revision) =>
        _moments.BinarySearch(new Moment(revision, Model.Empty, null), ByRevision) is var found && found < 0 ? ~found - 1 : found;
}
