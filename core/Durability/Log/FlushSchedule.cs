namespace DEngine.Core.Persistence;

/// <summary>
/// Decides when written data is synced, and whether that happens before or after it is acknowledged. Use it only on the thread that drives the
/// <see cref="ILogStorage"/>.
/// </summary>
/// <param name="limits">The limits of memory-first persistence, or null to acknowledge nothing before it has been synced (disk-first).</param>
internal sealed class FlushSchedule(FlushLimits? limits)
{
    private bool _mustSurvivePowerLoss;

    /// <summary>The sync deadline for the writes that no sync covers yet, or null if there are none.</summary>
    private TimeSpan? _deadline;

    /// <summary>The number of entries and the deadline that the background sync covers, or null if none is in progress.</summary>
    private (int Entries, TimeSpan Deadline)? _syncing;

    /// <summary>Gets the number of entries that have been written but not synced.</summary>
    public int BufferedEntries { get; private set; }

    /// <summary>Gets whether anything has been written but not synced.</summary>
    public bool IsDirty => _deadline is not null || IsSyncing;

    /// <summary>Whether a background sync is in progress. The next sync is not scheduled until it has ended.</summary>
    internal bool IsSyncing => _syncing is not null;

    /// <summary>
    /// Gets whether the written data must be synced before it is acknowledged. With memory-first persistence, that is so if it includes state that must survive
    /// a power loss, or if the limit on unsynced entries has been reached (S3).
    /// </summary>
    public bool MustSyncFirst => IsDirty && (limits is null || _mustSurvivePowerLoss || BufferedEntries >= limits.BufferedEntriesMax);

    /// <summary>
    /// Gets the latest time at which the next background sync must start, or null if no writes are waiting for one or a sync is already in progress.
    /// </summary>
    public TimeSpan? Deadline => IsSyncing ? null : _deadline;

    /// <summary>Returns true if a sync should start now, whether or not the data has been acknowledged.</summary>
    public bool IsDue(TimeSpan now) => Deadline is { } deadline && (limits is null || BufferedEntries >= limits.Threshold || now >= deadline);

    /// <summary>
    /// Returns true if the background sync covers an entry whose interval has expired. Further writes then wait for the sync, so that the interval bounds what
    /// can be lost, and a leader notices a hung device.
    /// </summary>
    internal bool IsOverdue(TimeSpan now) => now >= _syncing?.Deadline;

    /// <summary>Records that a batch has been passed to the operating system.</summary>
    public void OnWritten(PersistBatch batch, TimeSpan now)
    {
        // These must also survive a power loss. A node that forgets its vote can vote twice. A node that forgets that it is recovering counts toward a quorum
        // without entries that it has acknowledged. A node that forgets the membership may not know that it is a member (Z4).
        _mustSurvivePowerLoss |= batch.HardState is not null || batch.Recovery is not null || batch.HasMembership;
        _deadline ??= limits is null ? TimeSpan.Zero : now + limits.Interval;
        BufferedEntries += batch.EntryCount;
    }

    /// <summary>Records that everything written so far is durable.</summary>
    public void OnSynced() => (_deadline, _syncing, _mustSurvivePowerLoss, BufferedEntries) = (null, null, false, 0);

    internal void OnSyncBegun() => (_deadline, _syncing) = (null, (BufferedEntries, _deadline!.Value));

    /// <summary>Records that everything written before <see cref="OnSyncBegun"/> is durable.</summary>
    internal void OnSyncEnded() => (_syncing, BufferedEntries) = (null, BufferedEntries - _syncing!.Value.Entries);
}
