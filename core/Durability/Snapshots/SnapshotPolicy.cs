using System.ComponentModel;
using DEngine.Core.DiskSpace;
using DEngine.Protocol.Log;

namespace DEngine.Core.Snapshots;

/// <summary>When a node writes snapshots, and how much of its log it keeps beside them.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record SnapshotPolicy
{
    /// <summary>With <see cref="ScalesWithState"/>, a snapshot waits for entries of so many times the last one's bytes.</summary>
    private const int WrittenPerSnapshot = 2;

    /// <summary>It waits for at most so many times <see cref="EntriesMax"/>, because a restart applies them all.</summary>
    private const int EntriesFactorMax = 10;

    /// <summary>Whether the node writes any. One that does not keeps its whole log in memory and on disk.</summary>
    public bool IsEnabled { get; init; } = true;

    /// <summary>So many entries applied since the last snapshot call for the next; 1 and up.</summary>
    public long EntriesMax { get; init; } = 100_000;

    /// <summary>A large state is saved less often than <see cref="EntriesMax"/> says, so that snapshots cost in proportion to what was written.</summary>
    internal bool ScalesWithState { get; init; }

    /// <summary>
    /// With <see cref="ScalesWithState"/>, this many entries are enough if the last snapshot was small compared with them. Null means
    /// <see cref="EntriesMax"/>. It does not shorten the wait for a large snapshot.
    /// </summary>
    internal long? EntriesOfCheapSnapshot { get; init; }

    /// <summary>So many bytes of entries in memory (<see cref="Entry.Size"/>) call for the next too; 1 and up.</summary>
    public long LogBytesMax { get; init; } = 256L << 20;

    /// <summary>What the log may take beside the smallest snapshot; null: a quarter of <see cref="LogBytesMax"/>.</summary>
    internal long? LogBytesLeast { get; init; }

    /// <summary>Lowers <see cref="LogBytesLeast"/> under memory pressure; null: it is constant.</summary>
    internal Func<long, long>? ShrinkLog { get; init; }

    /// <summary>The log grows while a snapshot is on its way to a peer, but not beyond this.</summary>
    internal long LogBytesInTransferMax { get; init; } = long.MaxValue;

    /// <summary>
    /// The limit of the log beside a snapshot of so many bytes. A small state is cheap to save and to send, so its log need not take all that it may (thesis
    /// §5.1.3).
    /// </summary>
    public long LogBytesBeside(long snapshotBytes)
    {
        long least = LogBytesLeast ?? (LogBytesMax + 3) / 4;
        return Math.Clamp(ScalesWithState ? WrittenPerSnapshot * snapshotBytes : snapshotBytes, ShrinkLog?.Invoke(least) ?? least, LogBytesMax);
    }

    /// <summary>Entries kept before the last snapshot, for followers a little behind; 0 and up. Fewer where they exceed <see cref="LogBytesMax"/>.</summary>
    public long RetainedEntries { get; init; } = 5_000;

    /// <summary>Bytes of a snapshot in one message; 1 and up.</summary>
    public int ChunkBytes { get; init; } = 1 << 20;

    /// <summary>With so many bytes on their way to one peer and no answer, no more are sent; the chunk that reaches it may go beyond.</summary>
    public long WindowBytes { get; init; } = 4 << 20;

    /// <summary>The most that sending snapshots takes of the network, all peers together, in bytes a second; 0: no limit.</summary>
    public long BytesPerSecondMax { get; init; }

    /// <summary>How long a leader waits for news of a transfer before it asks.</summary>
    public TimeSpan Patience { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Bytes that a snapshot needs free beside itself to begin (the log's reserve, and the first portion); 0 and up.</summary>
    public long ReserveBytes { get; init; } = DiskFloors.DefaultReserveBytes / 2 * 3;

    /// <summary>See <see cref="DiskFloors.ReserveBytes"/>; null: its default, or two thirds of a smaller <see cref="ReserveBytes"/>.</summary>
    internal long? LogReserveBytes { get; init; }

    /// <summary>How long after a snapshot that found no room the next one is tried.</summary>
    public TimeSpan RetryInterval { get; init; } = TimeSpan.FromSeconds(10);

    internal DiskFloors FloorsFor(in DiskUse use) =>
        new(LogReserveBytes ?? Math.Min(DiskFloors.DefaultReserveBytes, ReserveBytes / 3 * 2), use, LowMarginBytes: ReserveBytes);

    /// <summary>Whether the entries that were applied since the last snapshot are enough for the next.</summary>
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
