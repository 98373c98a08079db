using System.ComponentModel;

namespace DEngine.Core.Persistence;

/// <summary>
/// When what has been written is to be synced, before it is acknowledged or after. One thread: the one that drives an <see cref="ILogStorage"/>.
/// </summary>
/// <param name="limits">Null: nothing is acknowledged before it has been synced (disk-first).</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class FlushSchedule(FlushLimits? limits)
{
    private bool _isPromise;

    /// <summary>For what no sync covers yet; null: there is nothing.</summary>
    private TimeSpan? _deadline;

    /// <summary>What the sync in the background covers; null: none is under way.</summary>
    private (int Entries, TimeSpan Deadline)? _syncing;

    /// <summary>Entries that have been written and not synced.</summary>
    public int BufferedEntries { get; private set; }

    /// <summary>Something has been written and not synced.</summary>
    public bool IsDirty => _deadline is not null || IsSyncing;

    /// <summary>A sync is under way in the background, and the next one is not due before it has ended.</summary>
    internal bool IsSyncing => _syncing is not null;

    /// <summary>Whether what has been written must be synced before it is acknowledged: a promise, or as much as may be lost already (S3).</summary>
    public bool MustSyncFirst => IsDirty && (limits is null || _isPromise || BufferedEntries >= limits.BufferedEntriesMax);

    /// <summary>When a sync is due in the background, at the latest; null: nothing waits for one.</summary>
    public TimeSpan? Deadline => IsSyncing ? null : _deadline;

    /// <summary>Whether a sync is due, acknowledged or not.</summary>
    public bool IsDue(TimeSpan now) => Deadline is { } deadline && (limits is null || BufferedEntries >= limits.Threshold || now >= deadline);

    /// <summary>
    /// The sync in the background covers an entry that has waited its interval. Writes wait for it now: so the interval bounds what can be lost, and a leader
    /// notices a device that hangs.
    /// </summary>
    internal bool IsOverdue(TimeSpan now) => now >= _syncing?.Deadline;

    /// <summary>A batch has been handed to the operating system.</summary>
    public void OnWritten(PersistBatch batch, TimeSpan now)
    {
        // These must survive a loss of power too. A node that forgets its vote can vote twice; one that forgets that it is recovering counts without entries
        // that it has acknowledged; one that forgets the members may not know that it is one (Z4).
        _isPromise |= batch.HardState is not null || batch.Recovery is not null || batch.HasMembership;
        _deadline ??= limits is null ? TimeSpan.Zero : now + limits.Interval;
        BufferedEntries += batch.EntryCount;
    }

    /// <summary>Everything that has been written is durable.</summary>
    public void OnSynced() => (_deadline, _syncing, _isPromise, BufferedEntries) = (null, null, false, 0);

    internal void OnSyncBegun() => (_deadline, _syncing) = (null, (BufferedEntries, _deadline!.Value));

    /// <summary>What was written before <see cref="OnSyncBegun"/> is durable.</summary>
    internal void OnSyncEnded() => (_syncing, BufferedEntries) = (null, BufferedEntries - _syncing!.Value.Entries);
}
