namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>One change of one key.</summary>
/// <param name="Record">The new version, or a tombstone.</param>
/// <param name="Replaced">Null: the key did not exist. Unlike <see cref="KeyValueRecord.Previous"/> it outlasts a compaction for whoever holds an older list.</param>
internal readonly record struct Change(KeyValueRecord Record, KeyValueRecord? Replaced)
{
    public long Revision => Record.ModifyRevision;

    /// <summary>In the order within a revision: see <see cref="ChangeList.UnorderedMax"/>.</summary>
    public bool IsBefore(int step, ReadOnlySpan<byte> key) => Record.Step != step ? Record.Step < step : Record.KeyBytes.SequenceCompareTo(key) < 0;
}

/// <summary>
/// The changes that history keeps, in the order in which they were made. A copy of the struct is a list that never changes, which any thread may read: the writer
/// only fills slots behind the end of every copy. So only the newest list may be added to.
/// </summary>
internal struct ChangeList
{
    /// <summary>
    /// Behind its first so many changes, a revision is in order of step and key (V4). Only an entry that ends several leases has another order at all, and it
    /// begins no lease behind this place.
    /// </summary>
    public const int UnorderedMax = StoreEngine.ExpiriesMax;

    private const int ChunkShift = 9;
    private const int ChunkLength = 1 << ChunkShift;

    private Change[][]? _chunks;

    /// <summary>The slot of the first change in the first chunk.</summary>
    private int _first;

    public int Count { get; private set; }

    /// <summary>Of the oldest change; <see cref="long.MaxValue"/> if there is none.</summary>
    public readonly long FirstRevision => Count == 0 ? long.MaxValue : this[0].Revision;

    public readonly Change this[int position] => _chunks![(_first + position) >> ChunkShift][(_first + position) & (ChunkLength - 1)];

    /// <summary>The position of the first change at or after a revision; <see cref="Count"/> if there is none.</summary>
    public readonly int PositionOf(long revision)
    {
        int low = 0, high = Count;
        while (low < high)
        {
            int middle = (low + high) >>> 1;
            if (this[middle].Revision < revision) low = middle + 1;
            else high = middle;
        }

        return low;
    }

    /// <summary>For a walk that has come to a position: prefetches the records of a later change, and the bytes of one whose records have arrived.</summary>
    /// <param name="position">Of the walk.</param>
    /// <param name="bytesOf">The record whose key and value the walk reads, if any.</param>
    public readonly void PrefetchAfter(int position, Func<Change, KeyValueRecord?>? bytesOf = null)
    {
        const int BytesAhead = 6, FieldsAhead = 2 * BytesAhead;
        if (position + FieldsAhead >= Count) return;
        Change later = this[position + FieldsAhead];
        KeyValueRecord.PrefetchFields(later.Record);
        KeyValueRecord.PrefetchFields(later.Replaced);
        bytesOf?.Invoke(this[position + BytesAhead])?.PrefetchBytes();
    }

    public void Add(in Change change)
    {
        (int chunk, int slot) = ((_first + Count) >> ChunkShift, (_first + Count) & (ChunkLength - 1));
        if (chunk == (_chunks?.Length ?? 0)) Array.Resize(ref _chunks, Math.Max(2, 2 * chunk));
        (_chunks![chunk] ??= new Change[ChunkLength])[slot] = change;
        Count++;
    }

    /// <summary>The first chunk is copied without what it drops, because those slots would keep large values alive.</summary>
    public void DropFirst(int count)
    {
        if (count == 0) return;
        _chunks = _chunks![((_first + count) >> ChunkShift)..];
        (_first, Count) = ((_first + count) & (ChunkLength - 1), Count - count);
        if (_first == 0) return;
        var rest = new Change[ChunkLength];
        _chunks[0].AsSpan(_first).CopyTo(rest.AsSpan(_first));
        _chunks[0] = rest;
    }
}
