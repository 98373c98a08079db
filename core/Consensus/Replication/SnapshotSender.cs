using DEngine.Core.Snapshots;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Replication;

/// <summary>
/// Decides which snapshot bytes a leader reads next for its followers (paper §7). It keeps each transfer within its window, and all transfers together within
/// the rate limit (S3). Reads complete asynchronously, so it also tracks how long the disk has made no progress on them.
/// </summary>
internal sealed class SnapshotSender(SnapshotPolicy policy, StepLimits limits = default)
{
    /// <summary>The initial and minimum window of a transfer, in bytes.</summary>
    private const int WindowBytesMin = 128 << 10;

    private const int ChunksPerWindow = 4;

    private TimeSpan _nextBytesAt;
    private TimeSpan _readProgressAt;

    /// <summary>The number of reads that have been requested and have not completed.</summary>
    public int PendingReads { get; private set; }

    /// <summary>
    /// When the disk last made progress on a read, or was given one while none was pending. Null if no read is pending. This detects a hung disk even when
    /// there is nothing to write.
    /// </summary>
    public TimeSpan? ReadingSince => PendingReads > 0 ? _readProgressAt : null;

    /// <summary>Returns when the rate limit allows the next chunk of a transfer, or null if the transfer's window is closed.</summary>
    public TimeSpan? NextBytesAt(SnapshotTransfer transfer) => IsWindowOpen(transfer) ? _nextBytesAt : null;

    /// <summary>Starts the next read for a transfer. Returns false if none is due now.</summary>
    /// <param name="transfer">The transfer, whose next offset advances by the length of the read.</param>
    /// <param name="now">The current time.</param>
    /// <param name="offset">The offset of the first byte to read.</param>
    /// <param name="length">The number of bytes to read, or 0 for an empty chunk that asks the follower how many bytes it has.</param>
    public bool TryBeginRead(SnapshotTransfer transfer, TimeSpan now, out long offset, out int length)
    {
        offset = transfer.Next;
        length = 0;
        if (transfer.IsQuestionDue)
        {
            transfer.OnAsked(now);
        }
        else
        {
            transfer.Pace.Decay(policy.Patience / 3, now);
            if (!IsWindowOpen(transfer) || now < _nextBytesAt) return false;
            length = (int)Math.Min(Math.Min(policy.ChunkBytes, FittingBytes(transfer) / ChunksPerWindow), transfer.Snapshot.Bytes - offset);
            Invariant.Holds(length > 0, "an open window has capacity for at least one byte", offset, transfer.Snapshot);
            transfer.OnSent(length);
            Throttle(length, now);
        }

        BeginRead(now);
        return true;
    }

    public void BeginRead(TimeSpan now)
    {
        if (PendingReads++ == 0) _readProgressAt = now;
    }

    /// <summary>Records progress on a long read. The bytes before the requested ones are verified first, and they can be gigabytes.</summary>
    public void OnReadProgress(TimeSpan now) => _readProgressAt = now;

    /// <summary>Records that a read has completed.</summary>
    public void EndRead(TimeSpan now)
    {
        // A read that was requested before the node last restarted may complete without having been counted here.
        if (PendingReads > 0) PendingReads--;
        _readProgressAt = now;
    }

    private void Throttle(int length, TimeSpan now)
    {
        if (policy.BytesPerSecondMax == 0) return;
        TimeSpan from = now > _nextBytesAt ? now : _nextBytesAt;
        _nextBytesAt = from + TimeSpan.FromSeconds((double)length / policy.BytesPerSecondMax);
    }

    private bool IsWindowOpen(SnapshotTransfer transfer) =>
        !transfer.IsAsking && transfer.Next < transfer.Snapshot.Bytes
            && transfer.Next - transfer.Confirmed < Math.Min(policy.WindowBytes, FittingBytes(transfer));

    /// <summary>
    /// Returns roughly what the link carries in a third of <see cref="SnapshotPolicy.Patience"/>, plus the minimum window. More bytes would only wait in the
    /// link's queues, where they would delay heartbeats, and the follower would report progress too rarely.
    /// </summary>
    private long FittingBytes(SnapshotTransfer transfer) => limits.Of(StepLimit.UnprovenBytes, WindowBytesMin) + transfer.Pace.Bytes;
}
