using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// Finds the changes to a key range without visiting every change to other keys. Each watch has its own instance, which is used from one thread at a time.
/// </summary>
internal sealed class ChangeSearch(KeyRange keys)
{
    /// <summary>The maximum number of keys and versions that one search visits, so that it occupies its thread only briefly.</summary>
    private const int VisitsMax = 65_536;

    /// <summary>The maximum number of revisions that are remembered. It bounds the memory that a stalled reader holds.</summary>
    private const int RevisionsMax = 4096;

    /// <summary>
    /// The revisions up to <see cref="Through"/> that change the keys, in ascending order. It is null if any revision may change them, as when scanning the
    /// changes is cheaper than following the keys' versions.
    /// </summary>
    private Queue<long>? _revisions;

    /// <summary>The last revision that <see cref="Run"/> has covered.</summary>
    public long Through { get; private set; }

    /// <summary>The number of records that have been visited.</summary>
    public long Work { get; private set; }

    /// <summary>
    /// Returns the first revision at or after the given one that may change the keys. The argument must not decrease from one call to the next.
    /// </summary>
    public long NextRevisionFrom(long revision)
    {
        if (revision > Through) _revisions = null;
        if (_revisions is null) return revision;
        while (_revisions.TryPeek(out long next))
        {
            if (next >= revision) return next;
            _revisions.Dequeue();
        }

        return Through + 1;
    }

    /// <summary>Searches by following each key back through its versions. The search gives up once it has cost as much as scanning the changes would.</summary>
    /// <param name="root">The state, which the caller must hold.</param>
    /// <param name="position">The position of the first change of interest, which must be less than the number of changes.</param>
    public void Run(PublishedRoot root, int position)
    {
        int visitsMax = Math.Min(root.Changes.Count - position, root.Limits.Of(StepLimit.SearchVisits, VisitsMax));
        if (RevisionsFrom(root, root.Changes[position].Revision, Work + visitsMax) is not { } found)
        {
            (_revisions, Through) = (null, root.Changes[position + visitsMax - 1].Revision);
            return;
        }

        long[] kept = [.. found.Order().Take(root.Limits.Of(StepLimit.SearchRevisions, RevisionsMax))];
        (_revisions, Through) = (new Queue<long>(kept), kept.Length < found.Count ? kept[^1] : root.AppliedIndex);
    }

    /// <summary>Returns the position of the next change to the keys in the same revision, or the position of the revision's end if there is none.</summary>
    /// <param name="changes">The changes of the state.</param>
    /// <param name="position">The position of a change after which the rest of its revision is ordered. See <see cref="ChangeList.UnorderedMax"/>.</param>
    public int NextInRevision(ChangeList changes, int position)
    {
        long revision = changes[position++].Revision;
        while (position < changes.Count && changes[position].Revision == revision && changes[position].Record is var record && !keys.Contains(record.KeyBytes))
        {
            bool isBelow = record.KeyBytes.SequenceCompareTo(keys.Start.Span) < 0;
            position = PositionOf(changes, position + 1, revision, isBelow ? record.Step : record.Step + 1, isBelow ? keys.Start.Span : default);
        }

        return position;
    }

    private int PositionOf(ChangeList changes, int low, long revision, int step, ReadOnlySpan<byte> key)
    {
        for (int high = changes.Count; low < high; Work++)
        {
            int middle = (low + high) >>> 1;
            if (changes[middle].Revision == revision && changes[middle].IsBefore(step, key)) low = middle + 1;
            else high = middle;
        }

        return low;
    }

    /// <returns>The revisions, or null if finding them would take too much work.</returns>
    private HashSet<long>? RevisionsFrom(PublishedRoot root, long first, long workEnd)
    {
        HashSet<long> found = [];
        foreach (Row newest in TreeReader.Range(root.Tree, keys).Concat(TreeReader.Range(root.Deleted, keys)))
        {
            for (Row? version = newest; version is { } row; version = root.PreviousOf(row))
            {
                if (++Work > workEnd) return null;
                if (row.ModifyRevision < first) break;
                found.Add(row.ModifyRevision);
            }
        }

        return found;
    }
}
