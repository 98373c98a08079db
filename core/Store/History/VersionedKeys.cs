using DEngine.Core.Memory;
using DEngine.Core.StateMachine.Quotas;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// Holds the keys and their versions for the writer (V1). Each row links to the previous version. The newest version of a key is in <see cref="Live"/>, or in
/// <see cref="Deleted"/> if it is a tombstone. Reads of the current state therefore never visit deleted keys, and a put costs one tree descent, as it does
/// without history.
/// </summary>
internal sealed class VersionedKeys
{
    /// <summary>
    /// The overhead that is charged for a retained version, in addition to its key and value. The history limit is measured with it, so it must keep its
    /// released value.
    /// </summary>
    private const int ChangeOverheadBytes = 128;

    private readonly NodeFill _fill;
    private ChangeList _changes;
    private long _liveKeyBytes;
    private long _historyValueBytes;

    public VersionedKeys(NodeFill fill, IValueStore values)
    {
        (_fill, Values, Rows) = (fill, values, new RowStore(fill.SlabRowsMax, values.Place, fill.Limits));
        (Live, Deleted) = (new KeyValueTree(fill, Rows), new KeyValueTree(fill, Rows));
        Recent = new RecentReads(fill.RecentMarks, values.RecentBytesMax);
        Quotas = new QuotaTracker(Live);
    }

    public IValueStore Values { get; }

    public RowStore Rows { get; }

    public KeyValueTree Live { get; }

    public KeyValueTree Deleted { get; }

    public RecentReads Recent { get; }

    public SharedWork Shared { get; } = new();

    public QuotaTracker Quotas { get; }

    public ChangeList Changes => _changes with { Rows = Rows.Table };

    /// <summary>Whether replaced versions are retained. It is false below feature level 0.2, where a change drops the version that it replaces.</summary>
    public bool KeepsHistory { get; set; }

    /// <summary>The sum of the digests of all retained versions. Because it is a sum, a change only has to hash the versions that it adds and drops.</summary>
    public ulong Digest { get; private set; }

    /// <summary>The total size of the live keys and values.</summary>
    public long LiveBytes { get; private set; }

    /// <summary>Bytes that dropping all <see cref="Changes"/> would free.</summary>
    public long HistoryBytes { get; private set; }

    /// <summary>The <see cref="StoreSize.DeletionBytesOf"/> of all deletions among <see cref="Changes"/>.</summary>
    public long DeletionBytes { get; private set; }

    /// <summary>The part of <see cref="HistorySize"/> that deletions take.</summary>
    public StoreSize DeletedSize { get; private set; }

    /// <summary>The number of distinct revisions in <see cref="Changes"/>.</summary>
    public long HistoryRevisions { get; private set; }

    public StoreSize LiveSize => new(_liveKeyBytes + (Live.Count * StoreSize.KeyOverheadBytes), LiveBytes - _liveKeyBytes);

    public StoreSize HistorySize => new(HistoryBytes - _historyValueBytes, _historyValueBytes);

    public IndexChurn Churn =>
        new(Rows.RetiredBytes, (Live.RetiredNodes + Deleted.RetiredNodes) * TreeNode.Bytes,
            (Live.Count + Deleted.Count) * TreeNode.Bytes / (_fill.CountMax / 2));

    /// <summary>Returns what one change adds to <see cref="HistorySize"/>.</summary>
    public static StoreSize HistorySizeOf(int keyLength, long replacedValueLength) => new(ChangeOverheadBytes + keyLength, replacedValueLength);

    public static long BytesOf(Row row) => (long)row.KeyLength + row.ValueLength;

    public static long BytesOf(in Change change) => ChangeOverheadBytes + (change.Replaced is { } replaced ? BytesOf(replaced) : change.Record.KeyLength);

    /// <param name="key">The key, which needs to be valid only during the call.</param>
    /// <param name="value">The value, which needs to be valid only during the call.</param>
    /// <param name="lease">The lease ID, or 0 for no lease.</param>
    /// <param name="revision">The index of the entry.</param>
    /// <param name="step">The step within the transaction.</param>
    /// <param name="source">See <see cref="NewRow.Source"/>.</param>
    /// <returns>The ID of the key's previous lease, or 0 if it had none.</returns>
    public long Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long lease, long revision, int step, ReadOnlyMemory<byte> source)
    {
        Recent.OnChanging(key, revision);
        TreeSlot slot = Live.Seek(key);
        Row replaced = RowIn(slot);
        var row = new NewRow(key, value, replaced.Facts.Next(revision, lease), step) { Source = source };
        Replace(slot, replaced, ref row, isInPage: false);
        return replaced.Lease;
    }

    /// <returns>The deleted version, or null if the key did not exist.</returns>
    public Row? Delete(ReadOnlySpan<byte> key, long revision, int step) =>
        Delete(new NewRow(key, [], RecordMetadata.OfTombstone(revision), step), isInPage: false);

    /// <summary>Restores a put from a snapshot's history.</summary>
    public void RestorePut(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, in RecordMetadata facts, int step)
    {
        TreeSlot slot = Live.Seek(key);
        var row = new NewRow(key, value, facts, step);
        Replace(slot, RowIn(slot), ref row, isInPage: false);
    }

    /// <summary>Restores a version that is older than the snapshot's history.</summary>
    /// <returns>False if the key already had a version.</returns>
    public bool RestoreBase(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, in RecordMetadata facts) =>
        SetBase(new NewRow(key, value, facts, step: 0), isInPage: false);

    /// <summary>Adds the next version from a checkpoint's pages. The value store already has its value.</summary>
    /// <param name="paged">A row from a page's summary. It keeps its address.</param>
    /// <param name="isChange">True if the version belongs to the history.</param>
    /// <returns>False if the versions of the key are out of order.</returns>
    public bool TryAdopt(in Row paged, bool isChange)
    {
        Rows.NextAddress = paged.Address;
        var row = new NewRow(paged);
        if (!isChange) return SetBase(row, isInPage: true);
        if (paged.IsTombstone) return Delete(row, isInPage: true) is not null;
        TreeSlot slot = Live.Seek(row.Key);
        Replace(slot, RowIn(slot), ref row, isInPage: true);
        return true;
    }

    /// <summary>
    /// Drops the oldest changes below a revision, and the versions that they replaced. After <paramref name="changesMax"/> changes, it stops at the end of the
    /// current revision.
    /// </summary>
    /// <returns>The number of changes that were dropped.</returns>
    public int DropBelow(long revision, int changesMax)
    {
        ChangeList changes = Changes;
        int count = changes.PositionOf(revision);
        if (count > changesMax) count = changes.PositionOf(changes[changesMax - 1].Revision + 1);
        long last = 0;
        for (int position = 0; position < count; position++)
        {
            Change change = changes[position];
            if (change.Revision != last) HistoryRevisions--;
            last = change.Revision;
            DropChange(change.Record);
        }

        _changes.DropFirst(count);
        Invariant.Holds(HistoryRevisions <= _changes.Count && (HistoryRevisions > 0 || _changes.Count == 0),
            "only complete revisions are dropped (V4)", HistoryRevisions, _changes.Count);
        Invariant.Holds(_changes.Count == 0 ? HistoryBytes == 0 && DeletedSize == default : HistoryBytes > 0,
            "the history's byte count matches its changes (V4)", HistoryBytes, _changes.Count);
        return count;
    }

    /// <summary>Checks the invariants by visiting every version. Used by tests and the simulator.</summary>
    /// <returns>The number of levels of the live tree.</returns>
    public int Validate()
    {
        (ulong sum, long bytes, long versions, ChangeList changes) = (0, 0, 0, Changes);
        TreeValidator.Validate(Deleted.Current, Deleted.Count, _fill);
        foreach (Row row in TreeReader.Range(Live.Current, KeyRange.All))
        {
            CountVersion(row);
            bytes += BytesOf(row);
        }

        int unordered = ChangeList.UnorderedMax(_fill.Limits);
        for (int i = 0; i < changes.Count; i++)
        {
            Row row = changes[i].Record;
            if (i > unordered && changes[i - unordered - 1].Revision == row.ModifyRevision)
                Invariant.Holds(changes[i - 1].IsBefore(row.Step, row.KeyBytes), "the changes of a large revision are sorted (V4)", row.ModifyRevision, i);
            if (row.IsTombstone) CountVersion(row);
            if (changes[i].Replaced is { } replaced) CountVersion(replaced);
        }

        foreach (Slab slab in Rows.Table.Slabs) versions -= slab.Count - slab.DeadCount;
        Invariant.Holds(versions == 0, "the live rows of the slabs are the versions of the state (V5)", versions, 0);
        Invariant.Holds(sum == Digest, "the maintained digest matches the records (S2)", sum, Digest);
        Invariant.Holds(bytes == LiveBytes, "the live byte count matches the records", bytes, LiveBytes);
        return TreeValidator.Validate(Live.Current, Live.Count, _fill);

        void CountVersion(Row row) => (sum, versions) = (sum + new LoadedRow(row, Values.Load(row)).ComputeDigest(), versions + 1);
    }

    /// <returns>The row in the slot, or the default row, whose address is 0, if the key is not in the tree.</returns>
    private Row RowIn(in TreeSlot slot) => slot.Address == 0 ? default : Rows.Table[slot.Address];

    /// <returns>False if the key already had a version.</returns>
    private bool SetBase(in NewRow row, bool isInPage)
    {
        TreeSlot slot = Live.Seek(row.Key);
        if (slot.Address != 0) Uncount(RowIn(slot));
        Live.Set(slot, Add(row, isInPage));
        CountLive(row.Key, row.ValueLength, sign: 1);
        return slot.Address == 0;
    }

    private void Replace(in TreeSlot slot, in Row replaced, ref NewRow row, bool isInPage)
    {
        long tombstone = slot.Address == 0 && Deleted.Count > 0 ? Deleted.Remove(row.Key) : 0;
        if (KeepsHistory) (row.PreviousAddress, row.IsPreviousTombstone) = (tombstone != 0 ? tombstone : slot.Address, tombstone != 0);
        long address = Add(row, isInPage);
        Live.Set(slot, address);
        CountLive(row.Key, row.ValueLength, sign: 1);
        if (slot.Address != 0) Uncount(replaced);
        if (KeepsHistory) Remember(row, address, replaced.ValueLength);
        else if (slot.Address != 0) Drop(replaced);
    }

    private Row? Delete(NewRow tombstone, bool isInPage)
    {
        if (Live.Remove(tombstone.Key) is not (> 0 and var removedAddress)) return null;
        Recent.OnChanging(tombstone.Key, tombstone.Facts.ModifyRevision);
        Row removed = Rows.Table[removedAddress];
        Uncount(removed);
        Invariant.Holds(Live.Count == 0 ? LiveBytes == 0 : LiveBytes >= 0, "the live byte count matches the existing keys (V4)", LiveBytes, Live.Count);
        if (!KeepsHistory)
        {
            Drop(removed);
            return removed;
        }

        tombstone.PreviousAddress = removedAddress;
        long address = Add(tombstone, isInPage);
        Deleted.Set(Deleted.Seek(tombstone.Key), address);
        Remember(tombstone, address, removed.ValueLength);
        return removed;
    }

    private long Add(in NewRow row, bool isInPage)
    {
        long address = Rows.Add(row);
        Digest += row.Digest;
        if (!isInPage) Values.OnAdded(address, row);
        return address;
    }

    /// <summary>
    /// Drops a version. A value that is in memory is hashed again, so that if the memory has been corrupted, the store's digest becomes wrong and the other
    /// members detect it.
    /// </summary>
    private void Drop(in Row row)
    {
        Digest -= row.TryGetValue(out ReadOnlyMemory<byte> value) ? row.Facts.Digest(row.KeyBytes, value.Span) : row.Digest;
        Values.OnDropped(row);
        Rows.Drop(row);
    }

    private void DropChange(in Row row)
    {
        Row replaced = row.ReplacedAddress == 0 ? default : Rows.Table[row.ReplacedAddress];
        CountHistory(row.KeyLength, replaced.ValueLength, row.IsTombstone, sign: -1);
        if (row.ReplacedAddress != 0) Drop(replaced);
        if (!row.IsTombstone) return;
        if (Deleted.Find(row.KeyBytes)?.Address == row.Address) _ = Deleted.Remove(row.KeyBytes);
        Drop(row);
    }

    private void Remember(in NewRow row, long address, int replacedValueLength)
    {
        (long revision, long newest) = (row.Facts.ModifyRevision, _changes.Count == 0 ? 0 : _changes[_changes.Count - 1].Revision);
        Invariant.Holds(revision >= newest, "changes are kept in order of revision (V4)", revision, newest);
        if (revision != newest) HistoryRevisions++;
        CountHistory(row.Key.Length, replacedValueLength, isDeletion: row.Facts.Version == 0, sign: 1);
        _changes.Add(revision, address);
    }

    private void CountLive(ReadOnlySpan<byte> key, int valueLength, int sign)
    {
        long bytes = (long)key.Length + valueLength;
        (LiveBytes, _liveKeyBytes) = (LiveBytes + (sign * bytes), _liveKeyBytes + (sign * key.Length));
        Quotas.OnKey(key, sign, bytes);
    }

    private void Uncount(in Row row) => CountLive(row.KeyBytes, row.ValueLength, sign: -1);

    private void CountHistory(int keyLength, long replacedValueLength, bool isDeletion, int sign)
    {
        StoreSize size = HistorySizeOf(keyLength, replacedValueLength);
        HistoryBytes += sign * (size.IndexBytes + size.ValueBytes);
        _historyValueBytes += sign * size.ValueBytes;
        if (!isDeletion) return;
        DeletionBytes += sign * StoreSize.DeletionBytesOf(keyLength);
        DeletedSize = sign > 0 ? DeletedSize + size : DeletedSize - size;
    }
}
