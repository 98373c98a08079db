using DEngine.Core.Scrub;

namespace DEngine.Core.Persistence;

/// <summary>Limits of a <see cref="LogWork"/>.</summary>
internal sealed record LogWorkOptions
{
    /// <summary>Gets how much may be acknowledged before it is synced (memory-first persistence), or null to always sync first.</summary>
    public FlushLimits? Flush { get; init; }

    /// <summary>Gets how fast the log is reread to detect corruption, or null to disable scrubbing.</summary>
    public ScrubLimits? Scrub { get; init; }

    /// <summary>Gets how long a batch waits after a full disk before it is retried. It must be positive.</summary>
    public TimeSpan FullRetryInterval { get; init; } = TimeSpan.FromMilliseconds(250);

    /// <summary>
    /// Gets the maximum size of one write, in bytes, which must be at least 1. A single entry is always written whole. A larger batch is split into several
    /// writes, and a group commit takes no further batch once it has reached this size.
    /// </summary>
    public long WriteBytesMax { get; init; } = 16 << 20;

    /// <summary>Gets the number of bytes written after which the free space is measured again. The minimum is 1.</summary>
    public long RoomLookBytes { get; init; } = 1 << 20;

    /// <summary>
    /// Gets the bytes that are added to <see cref="PersistBatch.FullBelow"/>. Half as many are added to <see cref="PersistBatch.LeavesFree"/>.
    /// The default is 0, because the thresholds of a node's batches already include the disk reserve.
    /// </summary>
    public long RoomMarginBytes { get; init; }

    /// <summary>Throws <see cref="ArgumentOutOfRangeException"/> naming the first option that is out of range.</summary>
    public void Validate()
    {
        Scrub?.Validate();
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(FullRetryInterval, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfLessThan(WriteBytesMax, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(RoomLookBytes, 1);
        ArgumentOutOfRangeException.ThrowIfNegative(RoomMarginBytes);
    }
}
