using DEngine.Core.DiskSpace;
using DEngine.Protocol.Log;

namespace DEngine.Core.Snapshots;

/// <summary>Specifies when a node writes snapshots, and how much of its log it keeps in addition to them.</summary>
internal sealed record SnapshotPolicy
{
    /// <summary>With <see cref="ScalesWithState"/>, the next snapshot waits until the new entries are this many times the size of the last snapshot.</summary>
    private const int WrittenPerSnapshot = 2;

    /// <summary>The next snapshot waits for at most this many times <see cref="EntriesMax"/> entries, because a restart has to apply them all.</summary>
    private const int EntriesFactorMax = 10;

    /// <summary>Gets whether the node writes snapshots. A node that does not keeps its whole log in memory and on disk.</summary>
    public bool IsEnabled { get; init; } = true;

    /// <summary>Gets the number of entries applied since the last snapshot that triggers the next one. The minimum is 1.</summary>
    public long EntriesMax { get; init; } = 100_000;

    /// <summary>
    /// Whether a large state is saved less often than <see cref="EntriesMax"/> specifies, so that the cost of snapshots is proportional to the amount of data
    /// written.
    /// </summary>
    internal bool ScalesWithState { get; init; }

    /// <summary>
    /// With <see cref="ScalesWithState"/>, this many entries are enough if the last snapshot was small compared with them. Null means
    /// <see cref="EntriesMax"/>. It does not shorten the wait for a large snapshot.
    /// </summary>
    internal long? EntriesOfCheapSnapshot { get; init; }

    /// <summary>Gets the size of the entries in memory (<see cref="Entry.Size"/>) that also triggers the next snapshot. The minimum is 1.</summary>
    public long LogBytesMax { get; init; } = 256L << 20;

    /// <summary>The size limit of the log when the snapshot is very small, or null for a quarter of <see cref="LogBytesMax"/>.</summary>
    internal long? LogBytesFloor { get; init; }

    /// <summary>Lowers <see cref="LogBytesFloor"/> under memory pressure. If null, that limit is constant.</summary>
    internal Func<long, long>? ShrinkLog { get; init; }

    /// <summary>The size beyond which the log does not grow, even while a snapshot is being sent to a peer.</summary>
    internal long LogBytesInTransferMax { get; init; } = long.MaxValue;

    /// <summary>
    /// Returns the size limit of the log for a snapshot of the given size. A small state is cheap to save and to send, so its log need not grow to the maximum
    /// (thesis §5.1.3).
    /// </summary>
    public long LogBytesBeside(long snapshotBytes)
    {
        long least = LogBytesFloor ?? (LogBytesMax + 3) / 4;
        return Math.Clamp(ScalesWithState ? WrittenPerSnapshot * snapshotBytes : snapshotBytes, ShrinkLog?.Invoke(least) ?? least, LogBytesMax);
    }

    /// <summary>
    /// Gets the number of entries before the last snapshot that are kept for slightly lagging followers. The minimum is 0. Fewer are kept if they exceed
    /// <see cref="LogBytesMax"/>.
    /// </summary>
    public long RetainedEntries { get; init; } = 5_000;

    /// <summary>Gets the number of snapshot bytes in one message. The minimum is 1.</summary>
    public int ChunkBytes { get; init; } = 1 << 20;

    /// <summary>Gets the number of unacknowledged bytes at which sending to one peer pauses. The last chunk that is sent may exceed this limit.</summary>
    public long WindowBytes { get; init; } = 4 << 20;

    /// <summary>Gets the maximum rate for sending snapshots to all peers together, in bytes per second, or 0 for no limit.</summary>
    public long BytesPerSecondMax { get; init; }

    /// <summary>Gets how long a leader waits for a response during a transfer before it asks the peer for its progress.</summary>
    public TimeSpan Patience { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Gets the free space that a snapshot needs to begin, in addition to its own size: the log's reserve and the first portion. The minimum is 0.
    /// </summary>
    public long ReserveBytes { get; init; } = DiskFloors.DefaultReserveBytes / 2 * 3;

    /// <summary>
    /// See <see cref="DiskFloors.ReserveBytes"/>. If null, it is the default reserve or two thirds of <see cref="ReserveBytes"/>, whichever is smaller.
    /// </summary>
    internal long? LogReserveBytes { get; init; }

    /// <summary>Gets how long the node waits before it retries a snapshot that failed on a full disk.</summary>
    public TimeSpan RetryInterval { get; init; } = TimeSpan.FromSeconds(10);

    internal DiskFloors FloorsFor(in DiskUsage use) =>
        new(LogReserveBytes ?? Math.Min(DiskFloors.DefaultReserveBytes, ReserveBytes / 3 * 2), use, LowMarginBytes: ReserveBytes);

    /// <summary>Returns true if enough entries have been applied since the last snapshot to start the next one.</summary>
    internal bool IsDueAfter(long entries, long entryBytes, long snapshotBytes)
    {
        if (!ScalesWithState) return entries >= EntriesMax;
        bool isCheap = entryBytes >= WrittenPerSnapshot * snapshotBytes;
        return isCheap ? entries >= (EntriesOfCheapSnapshot ?? EntriesMax) : entries / EntriesFactorMax >= EntriesMax;
    }

    /// <summary>Throws <see cref="ArgumentOutOfRangeException"/> naming the first option that is out of range.</summary>
    public void Validate()
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(EntriesMax, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(LogBytesMax, 1);
        ArgumentOutOfRangeException.ThrowIfNegative(RetainedEntries);
        ArgumentOutOfRangeException.ThrowIfLessThan(ChunkBytes, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(WindowBytes, 1);
        ArgumentOutOfRangeException.ThrowIfNegative(BytesPerSecondMax);
        ArgumentOutOfRangeException.ThrowIfNegative(ReserveBytes);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(Patience, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(RetryInterval, TimeSpan.Zero);
    }
}
