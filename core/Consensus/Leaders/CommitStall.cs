using DEngine.Core.Raft;

namespace DEngine.Core.Leaders;

/// <summary>
/// Measures how long a leader's entries have waited without any progress (E6). It counts heartbeats instead of reading the clock, so that a pause of the
/// process is not a stall.
/// </summary>
internal sealed class CommitStall(RaftOptions options)
{
    private const int TimeoutsUntilReported = 2;
    private const int TimeoutsUntilGivenUp = 3;

    /// <summary>A large entry gets one more election timeout for this many bytes.</summary>
    private const int BytesPerTimeout = 256 << 10;

    private Progress _lastProgress;
    private TimeSpan _waited;
    private TimeSpan _waitedWithSuccessors;

    public bool IsStalled => _waited >= options.ElectionTimeoutMax * TimeoutsUntilReported;

    /// <summary>Called when no entry is waiting.</summary>
    public void End() => _waited = _waitedWithSuccessors = TimeSpan.Zero;

    /// <summary>Called once per heartbeat while entries are waiting.</summary>
    /// <param name="progress">How far replication has come.</param>
    /// <param name="hasSuccessors">
    /// Whether the other voters could elect a leader and commit without this one. If not, stepping down would only stop reads too.
    /// </param>
    public void OnHeartbeat(Progress progress, bool hasSuccessors)
    {
        bool hasMoved = progress.Committed > _lastProgress.Committed
            || progress.Entries > _lastProgress.Entries || progress.Transfers > _lastProgress.Transfers;
        _lastProgress = progress;
        _waited = hasMoved ? TimeSpan.Zero : _waited + options.HeartbeatInterval;
        _waitedWithSuccessors = hasMoved || !hasSuccessors ? TimeSpan.Zero : _waitedWithSuccessors + options.HeartbeatInterval;
    }

    /// <summary>Whether the stall has lasted so long that another node should lead.</summary>
    /// <param name="entryBytes">The size of the first uncommitted entry.</param>
    /// <param name="doublings">See <see cref="StepDownBackoff.Doublings"/>.</param>
    public bool ShouldStepDown(int entryBytes, int doublings) =>
        _waitedWithSuccessors >= options.ElectionTimeoutMax * ((TimeoutsUntilGivenUp + (entryBytes / BytesPerTimeout)) << doublings);

    /// <summary>Three numbers that rise as the next commit comes closer. A sum falls when a follower restarts.</summary>
    /// <param name="Committed">The commit index.</param>
    /// <param name="Entries">The sum of the voters' match indexes, each limited to what a quorum has.</param>
    /// <param name="Transfers">The sum of the progress of the voters' snapshot transfers.</param>
    public readonly record struct Progress(long Committed, long Entries, long Transfers);
}
