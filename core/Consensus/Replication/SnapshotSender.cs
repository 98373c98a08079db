using DEngine.Core.Snapshots;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Replication;

/// <summary>
/// Decides which bytes of snapshots a leader reads next, to send them to its peers (paper §7): within each peer's window, and all peers together no faster than
/// allowed (S3). Reads are asked for and come back later, so it also knows since when the disk has read nothing.
/// </summary>
internal sealed class SnapshotSender(SnapshotPolicy policy, StepLimits limits = default)
{
    /// <summary>A transfer begins with this window, and never has less.</summary>
    private const int WindowBytesMin = 128 << 10;

    private const int ChunksPerWindow = 4;

    private TimeSpan _nextBytesAt;
    private TimeSpan _readProgressAt;

    /// <summary>Reads that were asked for and have not come back.</summary>
    public int ReadsUnderWay { get; private set; }

    /// <summary>
    /// When a part of a snapshot was last read, or asked for after none had been; null when all that was asked for has been. A disk may hang where there is
    /// nothing to be written.
    /// </summary>
    public TimeSpan? ReadingSince => ReadsUnderWay > 0 ? _readProgressAt : null;

    /// <summary>When more of a snapshot may be sent to a peer; null when its window is closed.</summary>
    public TimeSpan? NextBytesAt(SnapshotTransfer transfer) => IsWindowOpen(transfer) ? _nextBytesAt : null;

    /// <summary>Begins the next read for a transfer, if there is one now.</summary>
    /// <param name="transfer">It goes on by what is read.</param>
    /// <param name="now">The instant.</param>
    /// <param name="offset">Where the bytes begin.</param>
    /// <param name="length">How many there are; 0: the peer is asked how much it has.</param>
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
            transfer.Pace.Fade(policy.Patience / 3, now);
            if (!IsWindowOpen(transfer) || now < _nextBytesAt) return false;
            length = (int)Math.Min(Math.Min(policy.ChunkBytes, FittingBytes(transfer) / ChunksPerWindow), transfer.Snapshot.Bytes - offset);
            Invariant.Holds(length > 0, "an open window has room for bytes", offset, transfer.Snapshot);
            transfer.OnSent(length);
            Throttle(length, now);
        }

        BeginRead(now);
        return true;
    }

    public void BeginRead(TimeSpan now)
    {
        if (ReadsUnderWay++ == 0) _readProgressAt = now;
    }

    /// <summary>A part of a read is done: what precedes its bytes may be gigabytes, which are checked first.</summary>
    public void OnReadGoesOn(TimeSpan now) => _readProgressAt = now;

    /// <summary>A read has come back.</summary>
    public void EndRead(TimeSpan now)
    {
        // Of a life before this one there may be one more than was asked for.
        if (ReadsUnderWay > 0) ReadsUnderWay--;
        _readProgressAt = now;
    }

    private void Throttle(int length, TimeSpan now)
    {
        if (policy.BytesPerSecondMax == 0) return;
        TimeSpan from = now > _nextBytesAt ? now : _nextBytesAt;
        _nextBytesAt = from + TimeSpan.FromSeconds((double)length / policy.BytesPerSecondMax);
    }

    private bool IsWindowOpen(SnapshotTransfer transfer) =>
        !transfer.IsAsking && transfer.Next < transfer.Snapshot.Bytes && transfer.Next - transfer.Confirmed < Math.Min(policy.WindowBytes, FittingBytes(transfer));

    /// <summary>
    /// About what the link carries in a third of the patience. More would only wait in the link's queues, where heartbeats would wait behind it, and the peer's
    /// progress would show too seldom.
    /// </summary>
    private long FittingBytes(SnapshotTransfer transfer) => limits.Of(StepLimit.UnprovenBytes, WindowBytesMin) + transfer.Pace.Bytes;
}
