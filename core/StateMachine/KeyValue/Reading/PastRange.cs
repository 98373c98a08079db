using DEngine.Protocol.KeyValue;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>The records of a range as they were at a revision, in order of key. One reader's; any thread.</summary>
internal sealed class PastRange(PublishedRoot root, KeyRange keys, long revision, int beforeStep)
{
    /// <summary>Up to so many changes since the revision, the deleted keys are sought among them and not in the tree of all tombstones.</summary>
    private const int RecentChangesMax = 512;

    /// <summary>A compaction has overtaken the read, so what it has found is incomplete.</summary>
    public bool IsCompacted { get; private set; }

    /// <summary>Given a later record of a key whose past is compacted, it finds the version elsewhere. Null: there was none; <see cref="KeyValueRecord.Compacted"/>: unknown.</summary>
    public Func<KeyValueRecord, KeyValueRecord?>? FindCompacted { get; init; }

    /// <summary>Whether a record was written after the moment that a read shows.</summary>
    public static bool IsLater(KeyValueRecord record, long revision, int beforeStep) =>
        record.ModifyRevision > revision || (record.ModifyRevision == revision && record.Step >= beforeStep);

    public IEnumerable<KeyValueRecord> Records(bool descending)
    {
        using IEnumerator<KeyValueRecord> live = TreeReader.Range(root.Tree, keys, descending).GetEnumerator();
        using IEnumerator<KeyValueRecord> deleted = DeletedSince(descending).GetEnumerator();
        (bool hasLive, bool hasDeleted) = (live.MoveNext(), deleted.MoveNext());
        while ((hasLive || hasDeleted) && !IsCompacted)
        {
            bool takesLive = !hasDeleted || (hasLive && Compare(live.Current, deleted.Current) < 0 != descending);
            if (VersionOf(takesLive ? live.Current : deleted.Current) is { } record) yield return record;
            if (takesLive) hasLive = live.MoveNext();
            else hasDeleted = deleted.MoveNext();
        }
    }

    private static int Compare(KeyValueRecord left, KeyValueRecord right) => left.KeyBytes.SequenceCompareTo(right.KeyBytes);

    private KeyValueRecord? VersionOf(KeyValueRecord newest)
    {
        KeyValueRecord? record = newest;
        while (record is not null && IsLater(record, revision, beforeStep)) record = record.Previous;
        if (record == KeyValueRecord.Compacted && FindCompacted is not null) record = FindCompacted(newest);
        IsCompacted |= record == KeyValueRecord.Compacted;
        return record is { IsTombstone: false } ? record : null;
    }

    /// <summary>A queue or a lock leaves many tombstones under one prefix, and nearly all its reads are of a recent revision.</summary>
    private IEnumerable<KeyValueRecord> DeletedSince(bool descending)
    {
        if (revision > root.Header.Revision || (revision == root.Header.Revision && beforeStep == RangeQuery.WholeRevision)) return [];
        ChangeList changes = root.Changes;
        int first = keys.IsSingleKey ? 0 : changes.PositionOf(revision);
        if (keys.IsSingleKey || changes.Count - first > RecentChangesMax) return TreeReader.Range(root.Deleted, keys, descending);
        List<KeyValueRecord> tombstones = [];
        for (int i = first; i < changes.Count; i++)
        {
            KeyValueRecord record = changes[i].Record;
            if (record.IsTombstone && keys.Contains(record.KeyBytes) && TreeReader.Find(root.Deleted, record.KeyBytes) == record) tombstones.Add(record);
        }

        tombstones.Sort(Compare);
        if (descending) tombstones.Reverse();
        return tombstones;
    }
}
