using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>Finds the changes of some keys without a look at each change of the others. One watch's; one thread at a time.</summary>
internal sealed class ChangeSearch(KeyRange keys)
{
    /// <summary>Keys and versions that one search visits, so that it keeps its thread for a short time only.</summary>
    private const int VisitsMax = 65_536;

    /// <summary>Revisions that are remembered, for a reader that stalls keeps them.</summary>
    private const int RevisionsMax = 4096;

    /// <summary>Those up to <see cref="Through"/> that change the keys, ascending. Null: any may, for a walk costs less than their versions.</summary>
    private Queue<long>? _revisions;

    /// <summary>The last revision that <see cref="Run"/> has covered.</summary>
    public long Through { get; private set; }

    /// <summary>Records that it has looked at.</summary>
    public long Work { get; private set; }

    /// <summary>The first revision from this one on that may change the keys. Each call names a revision no lower than the call before.</summary>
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

    /// <summary>Follows each key back through its versions. It gives up when that has cost as much as a walk over the changes would.</summary>
    /// <param name="root">Held.</param>
    /// <param name="position">Of the first change of interest, below their count.</param>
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

    /// <summary>The position of the keys' next change in the same revision, or else of that revision's end.</summary>
    /// <param name="changes">Of the state.</param>
    /// <param name="position">Of a change behind which its revision is in order: see <see cref="ChangeList.UnorderedMax"/>.</param>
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

    /// <returns>Null: it takes too much work.</returns>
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
