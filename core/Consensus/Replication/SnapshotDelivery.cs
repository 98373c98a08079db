using DEngine.Protocol.Primitives;

namespace DEngine.Core.Replication;

/// <summary>Why a follower needs a snapshot.</summary>
internal enum SnapshotReason : byte
{
    /// <summary>The leader has compacted the follower's next entry.</summary>
    LogCompacted,

    /// <summary>
    /// The follower's log is intact, but its state is corrupted (K6), or its full disk keeps it from responding. Until it has the snapshot, it is told no
    /// commit index after <see cref="SnapshotDelivery.NeededIndex"/>, so that the snapshot is never older than its commit index (K3).
    /// </summary>
    Repair,
}

/// <summary>
/// Tracks the effort to get a snapshot to one follower, from when it needs one until it has installed one. A delivery can take several transfers,
/// because the leader may have to drop a snapshot, or replace a stalled one with a newer one. That replacement is called a renewal.
/// </summary>
/// <param name="reason">Why the follower needs a snapshot.</param>
/// <param name="neededIndex">The first value of <see cref="NeededIndex"/>.</param>
/// <param name="stall">The follower's timer.</param>
internal sealed class SnapshotDelivery(SnapshotReason reason, long neededIndex, StallTimer stall)
{
    /// <summary>A state counts as shrunk if its size has fallen by more than the original size divided by this number.</summary>
    private const int ShrinkDivisor = 8;

    private const int RenewalGrowthMax = 64;

    /// <summary>The size of the leader's state at about the time when the snapshot was taken.</summary>
    private long _capturedBytes = stall.Last.StateBytes;

    /// <summary>Doubles with each renewal, so that a follower that is only slow gets the time that it needs.</summary>
    private int _renewalGrowth = 1;

    public SnapshotReason Reason => reason;

    /// <summary>The index that the snapshot must reach, or 0 if any snapshot will do from which the leader's log continues.</summary>
    public long NeededIndex { get; private set; } = neededIndex;

    /// <summary>The snapshot in transit, or null in <see cref="PeerStage.AwaitingSnapshot"/>.</summary>
    public SnapshotTransfer? Transfer { get; private set; }

    /// <summary>
    /// Whether the follower responds but accepts no bytes. Most likely it has no space for them, and a newer snapshot may fit. The follower need not say why it
    /// stalls, so this works with every release. A silent follower gets no newer snapshot, because it resumes where it stopped when it returns.
    /// </summary>
    public bool IsRenewalDue =>
        reason == SnapshotReason.LogCompacted && stall.Last.IsResponding && Transfer is { WaitsForPeer: true } && stall.Elapsed > RenewalLimit;

    private TimeSpan RenewalLimit => HasStateShrunk ? stall.HurriedLimit : stall.Limit * _renewalGrowth;

    /// <summary>
    /// Whether the leader's state has become much smaller since the snapshot was taken, so that a newer snapshot may fit on the follower's disk. The
    /// decrease is compared with the size of the whole snapshot, which may be mostly the application's state.
    /// </summary>
    private bool HasStateShrunk => _capturedBytes - stall.Last.StateBytes > Math.Max(_capturedBytes, Transfer?.Snapshot.Bytes ?? 0) / ShrinkDivisor;

    /// <summary>Called in every pass, after the timer has been updated.</summary>
    public void OnPass()
    {
        if (Transfer is not { IsAsking: false }) _capturedBytes = Math.Max(_capturedBytes, stall.Last.StateBytes);

        // A leader that cannot make a newer snapshot, for example on a full disk, sends the one that it has.
        if (Transfer is null && reason == SnapshotReason.LogCompacted && stall.HasExpired) NeededIndex = 0;
    }

    /// <summary>
    /// Whether a renewal must wait for another follower that is making progress, and would have to start again. Replacing an offer (a snapshot that
    /// is generated from the live state) affects only the followers that share it. A new snapshot file can affect any follower, because saving it
    /// deletes old files and entries.
    /// </summary>
    public bool RenewalWaitsFor(PeerProgress other)
    {
        bool wouldHarm = Transfer?.Offer is not { } offer || other.Transfer?.Offer == offer;
        return other.Delivery != this && wouldHarm && other.Pin.IsAdvancing && other.Stall.Elapsed <= RenewalLimit;
    }

    /// <summary>Asks for a snapshot of the leader's current state in place of the stalled one.</summary>
    public void Renew(long commitIndex)
    {
        bool isNewer = commitIndex > Transfer?.Snapshot.Last.Index;
        Invariant.Holds(isNewer && reason == SnapshotReason.LogCompacted, "only a compaction transfer is renewed, with a newer snapshot", reason, commitIndex);
        if (!HasStateShrunk) _renewalGrowth = Math.Min(_renewalGrowth * 2, RenewalGrowthMax);
        (NeededIndex, _capturedBytes) = (commitIndex, stall.Last.StateBytes);
        stall.Restart();
    }

    public void BeginTransfer(SnapshotTransfer transfer)
    {
        Invariant.Holds(transfer.Snapshot.Last.Index >= NeededIndex, "a follower is sent a snapshot that is new enough (K3)", transfer.Snapshot, NeededIndex);
        Transfer = transfer;
    }

    public void DropTransfer() => Transfer = null;
}
