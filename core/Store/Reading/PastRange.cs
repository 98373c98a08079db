using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>The versions of a key range as of a revision, in key order. Each instance belongs to one reader, which may run on any thread.</summary>
internal sealed class PastRange(PublishedRoot root, KeyRange keys, long revision, int beforeStep)
{
    /// <summary>
    /// If there have been at most this many changes since the revision, deleted keys are found by scanning those changes instead of the tree of all tombstones.
    /// </summary>
    private const int RecentChangesMax = 512;

    public IEnumerable<Row> Records(bool descending) => IsNewestState ? TreeReader.Range(root.Tree, keys, descending) : Merged(descending);

    /// <summary>
    /// Counts the keys by adding up the sizes of the tree's leaves, and then undoing the changes since the revision. If there are many such changes, it
    /// enumerates the keys instead.
    /// </summary>
    public long Count()
    {
        if (keys.IsSingleKey) return Records(descending: false).Count();
        if (Counts?.Find(keys, LastChange) is { } known) return known;
        (ChangeList changes, long count) = (root.Changes, TreeReader.Count(root.Tree, keys));
        int first = IsNewestState ? changes.Count : changes.PositionOf(revision);
        if (changes.Count - first > Math.Max(count, root.Limits.Of(StepLimit.RecentChanges, RecentChangesMax))) return Records(descending: false).LongCount();
        for (int position = first; position < changes.Count; position++)
        {
            Row change = changes[position].Record;
            if (IsLater(change) && keys.Contains(change.KeyBytes)) count += (change.ReplacedAddress == 0 ? 0 : 1) - (change.IsTombstone ? 0 : 1);
        }

        return count;
    }

    /// <summary>Caches the number of keys after a key, so that the next page of a list does not have to count them.</summary>
    public void CacheCountAfter(ReadOnlySpan<byte> key, long count) => Counts?.Keep(keys.After(key.ToArray(), descending: false), LastChange, count);

    private RecentCounts? Counts => beforeStep == RangeQuery.WholeRevision ? root.Shared?.Counts : null;

    /// <summary>
    /// The revision under which counts are cached. It is the same for all pages of a list: the first page reads the newest state, and the others specify the
    /// store's revision at that time.
    /// </summary>
    private long LastChange => Math.Min(revision, root.StoreRevision);

    private bool IsNewestState => revision > root.StoreRevision || (revision == root.StoreRevision && beforeStep == RangeQuery.WholeRevision);

    private static int Compare(Row left, Row right) => left.KeyBytes.SequenceCompareTo(right.KeyBytes);

    private bool IsLater(in Row row) => row.ModifyRevision > revision || (row.ModifyRevision == revision && row.Step >= beforeStep);

    private IEnumerable<Row> Merged(bool descending)
    {
        using IEnumerator<Row> live = TreeReader.Range(root.Tree, keys, descending).GetEnumerator();
        using IEnumerator<Row> deleted = DeletedSince(descending).GetEnumerator();
        (bool hasLive, bool hasDeleted) = (live.MoveNext(), deleted.MoveNext());
        while (hasLive || hasDeleted)
        {
            bool takesLive = !hasDeleted || (hasLive && Compare(live.Current, deleted.Current) < 0 != descending);
            if (VersionOf(takesLive ? live.Current : deleted.Current) is { } row) yield return row;
            if (takesLive) hasLive = live.MoveNext();
            else hasDeleted = deleted.MoveNext();
        }
    }

    /// <returns>The key's version as of the revision, or null if the key did not exist.</returns>
    private Row? VersionOf(Row newest)
    {
        Row? version = newest;
        while (version is { } row && IsLater(row)) version = root.PreviousOf(row);
        return version is { IsTombstone: false } ? version : null;
    }

    /// <summary>
    /// Returns tombstones in the range, including all that were created since the revision. Recent changes are scanned if possible, because a queue or a lock
    /// leaves many tombstones under one prefix, and nearly all its reads are of a recent revision.
    /// </summary>
    private IEnumerable<Row> DeletedSince(bool descending)
    {
        ChangeList changes = root.Changes;
        int first = keys.IsSingleKey ? 0 : changes.PositionOf(revision);
        if (keys.IsSingleKey || changes.Count - first > root.Limits.Of(StepLimit.RecentChanges, RecentChangesMax))
            return TreeReader.Range(root.Deleted, keys, descending);
        List<Row> tombstones = [];
        for (int i = first; i < changes.Count; i++)
        {
            Row record = changes[i].Record;
            if (record.IsTombstone && keys.Contains(record.KeyBytes) && TreeReader.Find(root.Deleted, record.KeyBytes)?.Address == record.Address)
                tombstones.Add(record);
        }

        tombstones.Sort(Compare);
        if (descending) tombstones.Reverse();
        return tombstones;
    }
}
