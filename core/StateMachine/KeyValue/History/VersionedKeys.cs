using DEngine.Core.Memory;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// The keys with their versions, on the writer's side (V1). Each record points to the one before it. The newest of a key is in <see cref="Live"/>, or in
/// <see cref="Deleted"/> if it is a tombstone: so reads of the present never walk over deleted keys, and a put costs one descent as it does without history.
/// </summary>
internal sealed class VersionedKeys(NodeFill fill, IValueStore values)
{
    /// <summary>About what a kept version takes in memory beside its key and value.</summary>
    private const int ChangeOverheadBytes = 128;

    private ChangeList _changes;
    private long _liveKeyBytes;
    private long _historyValueBytes;

    public IValueStore Values => values;

    public KeyValueTree Live { get; } = new(fill) { HasHints = true };

    public KeyValueTree Deleted { get; } = new(fill);

    public ChangeList Changes => _changes;

    public DropWatchers DropWatchers { get; } = new();

    /// <summary>False below feature level 0.2: a change lets go of what it replaces.</summary>
    public bool KeepsHistory { get; set; }

    /// <summary>The sum of the digests of all versions that are kept, so that a change costs only those that come and go.</summary>
    public ulong Digest { get; private set; }

    /// <summary>Bytes of the keys and values that exist.</summary>
    public long LiveBytes { get; private set; }

    /// <summary>Bytes that dropping all <see cref="Changes"/> would free.</summary>
    public long HistoryBytes { get; private set; }

    /// <summary>The <see cref="StoreSize.DeletionBytesOf"/> of all deletions among <see cref="Changes"/>.</summary>
    public long DeletionBytes { get; private set; }

    /// <summary>Different revisions among <see cref="Changes"/>.</summary>
    public long HistoryRevisions { get; private set; }

    /// <summary>Counts the changes that history has dropped or never had. Each may leave something to pack.</summary>
    public long Settled { get; private set; }

    public StoreSize LiveSize => new(_liveKeyBytes + (Live.Count * StoreSize.KeyOverheadBytes), LiveBytes - _liveKeyBytes);

    public StoreSize HistorySize => new(HistoryBytes - _historyValueBytes, _historyValueBytes);

    public long BytesOf(KeyValueRecord record) => record.KeyLength + values.LengthOf(record);

    public long BytesOf(in Change change) => ChangeOverheadBytes + (change.Replaced is { } replaced ? BytesOf(replaced) : change.Record.KeyLength);

    /// <summary>The payload, if there is one, never changes, so the record may point into it.</summary>
    public Change Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, long lease, long revision, int step, ReadOnlyMemory<byte> payload)
    {
        TreeSlot slot = Live.Seek(key);
        return Replace(slot, NewRecord(key, value, RecordFacts.OfPut(slot.Record, revision, lease), step, payload));
    }

    /// <summary>The tombstone takes the key's array if the caller has one that never changes.</summary>
    /// <returns>What was deleted; null: the key did not exist.</returns>
    public KeyValueRecord? Delete(ReadOnlySpan<byte> key, long revision, int step, byte[]? keyArray = null)
    {
        if (Live.Remove(key) is not { } removed) return null;
        Uncount(removed);
        Invariant.Holds(Live.Count == 0 ? LiveBytes == 0 : LiveBytes >= 0, "the live bytes are those of the keys that exist (V4)", LiveBytes, Live.Count);
        if (!KeepsHistory)
        {
            Digest -= values.Release(removed);
            Settled++;
            return removed;
        }

        Bury(new KeyValueRecord(keyArray ?? removed.KeyArray(), key.Length, RecordFacts.OfTombstone(revision)) { Step = step }, removed);
        return removed;
    }

    /// <summary>A put from a snapshot's history.</summary>
    public void RestorePut(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, in RecordFacts facts, int step) =>
        Replace(Live.Seek(key), NewRecord(key, value, facts, step, payload: default));

    /// <summary>A version from a snapshot that is older than its history.</summary>
    public void RestoreBase(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, in RecordFacts facts) => SetBase(NewRecord(key, value, facts, step: 0, payload: default));

    /// <summary>A version that the value store has already, and that is older than history.</summary>
    /// <returns>False: it has met a version of that key, so they are out of order.</returns>
    public bool TryAdoptBase(KeyValueRecord record)
    {
        long before = Live.Count;
        SetBase(Counted(record, record.Digest()));
        return Live.Count > before;
    }

    /// <summary>The same for the next change of history. False: it deletes a key that does not exist.</summary>
    public bool TryAdoptChange(KeyValueRecord record)
    {
        if (!record.IsTombstone)
        {
            Replace(Live.Seek(record.KeyBytes), Counted(record, record.Digest()));
            return true;
        }

        if (Live.Remove(record.KeyBytes) is not { } removed) return false;
        Uncount(removed);
        Bury(record, removed);
        return true;
    }

    /// <summary>Drops the oldest changes below a revision, and what they replaced. It stops at the end of a revision once it has dropped so many.</summary>
    /// <returns>How many it has dropped.</returns>
    public int DropBelow(long revision, int changesMax)
    {
        int count = _changes.PositionOf(revision);
        if (count > changesMax) count = _changes.PositionOf(_changes[changesMax - 1].Revision + 1);
        if (count > 0) DropWatchers.Announce(_changes, count);
        long last = 0;
        for (int position = 0; position < count; position++)
        {
            _changes.PrefetchAfter(position, static change => change.Replaced);
            Change change = _changes[position];
            if (change.Revision != last) HistoryRevisions--;
            last = change.Revision;
            Drop(change);
        }

        _changes.DropFirst(count);
        Settled += count;
        Invariant.Holds(HistoryRevisions <= _changes.Count && (HistoryRevisions > 0 || _changes.Count == 0), "whole revisions are dropped (V4)", HistoryRevisions, _changes.Count);
        Invariant.Holds(_changes.Count == 0 ? HistoryBytes == 0 : HistoryBytes > 0, "the bytes of history are those of its changes (V4)", HistoryBytes, _changes.Count);
        return count;
    }

    /// <summary>For tests and the simulator: walks everything.</summary>
    /// <returns>The number of levels of the live tree.</returns>
    public int Validate()
    {
        ulong sum = 0;
        long bytes = 0;
        TreeValidator.Validate(Deleted.Root, Deleted.Count, fill);
        foreach (KeyValueRecord record in TreeReader.Range(Live.Root, KeyRange.All)) (sum, bytes) = (sum + values.Load(record).Digest(), bytes + BytesOf(record));
        for (int i = 0; i < _changes.Count; i++)
        {
            if (i > ChangeList.UnorderedMax && _changes[i - ChangeList.UnorderedMax - 1].Revision == _changes[i].Revision)
                Invariant.Holds(_changes[i - 1].IsBefore(_changes[i].Record.Step, _changes[i].Record.KeyBytes), "a large revision is in order (V4)", _changes[i].Revision, i);
            if (_changes[i].Record.IsTombstone) sum += _changes[i].Record.Digest();
            if (_changes[i].Replaced is { } replaced) sum += values.Load(replaced).Digest();
        }

        Invariant.Holds(sum == Digest, "the digest that is kept is that of the records (S2)", sum, Digest);
        Invariant.Holds(bytes == LiveBytes, "the bytes that are counted are those of the records", bytes, LiveBytes);
        return TreeValidator.Validate(Live.Root, Live.Count, fill);
    }

    private void SetBase(KeyValueRecord record)
    {
        TreeSlot slot = Live.Seek(record.KeyBytes);
        if (slot.Record is { } twice) Uncount(twice);
        Live.Set(slot, record);
        Settled++;
    }

    private void Bury(KeyValueRecord tombstone, KeyValueRecord removed)
    {
        ulong digest = tombstone.Digest();
        tombstone.Previous = removed;
        Deleted.Add(tombstone);
        Digest += digest;
        values.OnKept(tombstone, digest);
        Remember(new Change(tombstone, removed));
    }

    private Change Replace(in TreeSlot slot, KeyValueRecord record)
    {
        KeyValueRecord? replaced = slot.Record;
        KeyValueRecord? previous = replaced ?? (Deleted.Count > 0 ? Deleted.Remove(record.KeyBytes) : null);
        var change = new Change(record, replaced);
        Live.Set(slot, change.Record);
        if (replaced is not null) Uncount(replaced);
        if (KeepsHistory)
        {
            change.Record.Previous = previous;
            Remember(change);
        }
        else
        {
            if (replaced is not null) Digest -= values.Release(replaced);
            Settled++;
        }

        return change;
    }

    private KeyValueRecord NewRecord(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, in RecordFacts facts, int step, ReadOnlyMemory<byte> payload)
    {
        ulong digest = facts.Digest(key, value);
        return Counted(new KeyValueRecord(values.Keep(key, value, digest, payload), key.Length, facts) { Step = step }, digest);
    }

    private KeyValueRecord Counted(KeyValueRecord record, ulong digest)
    {
        Digest += digest;
        LiveBytes += BytesOf(record);
        _liveKeyBytes += record.KeyLength;
        values.OnKept(record, digest);
        return record;
    }

    private void Uncount(KeyValueRecord record)
    {
        LiveBytes -= BytesOf(record);
        _liveKeyBytes -= record.KeyLength;
    }

    private void Count(in Change change, int sign)
    {
        long bytes = BytesOf(change);
        HistoryBytes += sign * bytes;
        if (change.Record.IsTombstone) DeletionBytes += sign * StoreSize.DeletionBytesOf(change.Record.KeyLength);
        _historyValueBytes += sign * (bytes - ChangeOverheadBytes - change.Record.KeyLength);
    }

    private void Remember(in Change change)
    {
        long newest = _changes.Count == 0 ? 0 : _changes[_changes.Count - 1].Revision;
        Invariant.Holds(change.Revision >= newest, "changes are kept in order of revision (V4)", change.Revision, newest);
        if (change.Revision != newest) HistoryRevisions++;
        Count(change, 1);
        _changes.Add(change);
    }

    private void Drop(in Change change)
    {
        KeyValueRecord record = change.Record;
        Count(change, -1);
        if (record.Previous is not null) record.Previous = KeyValueRecord.Compacted;
        if (change.Replaced is { } replaced) Digest -= values.Release(replaced);
        if (!record.IsTombstone) return;
        Digest -= record.Digest();
        values.OnDropped(record);
        if (Deleted.Find(record.KeyBytes) == record) Deleted.Remove(record.KeyBytes);
    }
}
