using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>The versions of a range as they were at a revision, in order of key. One reader's; any thread.</summary>
/// <remarks>Of a revision that the state has compacted it finds only the versions that are still there, which is of use only for a lookup of one version.</remarks>
internal sealed class PastRange(PublishedRoot root, KeyRange keys, long revision, int beforeStep)
{
    /// <summary>Up to so many changes since the revision, the deleted keys are sought among them and not in the tree of all tombstones.</summary>
    private const int RecentChangesMax = 512;

    public IEnumerable<Row> Records(bool descending) => IsPresent ? TreeReader.Range(root.Tree, keys, descending) : Merged(descending);

    /// <summary>It reads only the rows that have changed since the revision.</summary>
    public long Count()
    {
        ChangeList changes = root.Changes;
        long firstChanged = changes.PositionOf(revision) is var first && first < changes.Count && !IsPresent ? changes[first].Address : long.MaxValue;
        return TreeReader.Addresses(root.Tree, keys).LongCount(address => address < firstChanged || VersionOf(root.Rows[address]) is not null)
            + (IsPresent ? 0 : DeletedSince(descending: false).LongCount(tombstone => VersionOf(tombstone) is not null));
    }

    private bool IsPresent => revision > root.StoreRevision || (revision == root.StoreRevision && beforeStep == RangeQuery.WholeRevision);

    private static int Compare(Row left, Row right) => left.KeyBytes.SequenceCompareTo(right.KeyBytes);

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

    /// <returns>Null: the key did not exist.</returns>
    private Row? VersionOf(Row newest)
    {
        Row? version = newest;
        while (version is { } row && (row.ModifyRevision > revision || (row.ModifyRevision == revision && row.Step >= beforeStep))) version = root.PreviousOf(row);
        return version is { IsTombstone: false } ? version : null;
    }

    /// <summary>A queue or a lock leaves many tombstones under one prefix, and nearly all its reads are of a recent revision.</summary>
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
            if (record.IsTombstone && keys.Contains(record.KeyBytes) && TreeReader.Find(root.Deleted, record.KeyBytes)?.Address == record.Address) tombstones.Add(record);
        }

        tombstones.Sort(Compare);
        if (descending) tombstones.Reverse();
        return tombstones;
    }
}
