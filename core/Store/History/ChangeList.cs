using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>One change to one key. Each access to a row looks it up again.</summary>
/// <param name="Revision">The revision of the change.</param>
/// <param name="Address">The address of the change's row.</param>
/// <param name="Rows">The rows of the state.</param>
internal readonly record struct Change(long Revision, long Address, SlabTable Rows)
{
    /// <summary>The new version, or a tombstone.</summary>
    public Row Record => Rows[Address];

    /// <summary>The version that was replaced or deleted, or null if the key did not exist.</summary>
    public Row? Replaced => Record.ReplacedAddress is > 0 and var address ? Rows[address] : null;

    /// <summary>
    /// Returns true if this change precedes a given step (the number of an operation in a transaction) and key in the order within a revision. See
    /// <see cref="ChangeList.UnorderedMax"/>.
    /// </summary>
    public bool IsBefore(int step, ReadOnlySpan<byte> key) => Record is var row && row.Step != step ? row.Step < step : row.KeyBytes.SequenceCompareTo(key) < 0;
}

/// <summary>
/// The changes that history keeps, in the order in which they were made, which is also the order of their addresses. A copy of the struct is an immutable list
/// that any thread may read, because the writer only fills slots after the end of every copy. For the same reason, only the newest list may be appended to.
/// </summary>
internal struct ChangeList
{
    private const int ChunkShift = 9;
    private const int ChunkLength = 1 << ChunkShift;

    private (long Revision, long Address)[][]? _chunks;

    /// <summary>The slot of the first change in the first chunk.</summary>
    private int _first;

    /// <summary>The table that holds the rows of the changes and of the versions that they replaced.</summary>
    public SlabTable Rows { get; init; }

    public int Count { get; private set; }

    /// <summary>The revision of the oldest change, or <see cref="long.MaxValue"/> if there is none.</summary>
    public readonly long FirstRevision => Count == 0 ? long.MaxValue : this[0].Revision;

    public readonly Change this[int position]
    {
        get
        {
            (long revision, long address) = _chunks![(_first + position) >> ChunkShift][(_first + position) & (ChunkLength - 1)];
            return new Change(revision, address, Rows);
        }
    }

    /// <summary>
    /// Returns how many changes at the start of a revision may be unordered. The remaining changes are ordered by step and key (V4). Only an entry that ends
    /// several leases has unordered changes, and it starts no further lease after this many.
    /// </summary>
    public static int UnorderedMax(StepLimits limits) => StoreEngine.ExpiriesMax(limits);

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

    public void Add(long revision, long address)
    {
        (int chunk, int slot) = ((_first + Count) >> ChunkShift, (_first + Count) & (ChunkLength - 1));
        if (chunk == (_chunks?.Length ?? 0)) Array.Resize(ref _chunks, Math.Max(2, 2 * chunk));
        (_chunks![chunk] ??= new (long, long)[ChunkLength])[slot] = (revision, address);
        Count++;
    }

    public void DropFirst(int count)
    {
        if (_first + count >= ChunkLength) _chunks = _chunks![((_first + count) >> ChunkShift)..];
        (_first, Count) = ((_first + count) & (ChunkLength - 1), Count - count);
    }
}
