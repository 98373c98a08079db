using DEngine.Core.DiskSpace;
using DEngine.Core.Raft;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes;

/// <summary>
/// Drives the store's time-based maintenance. On the leader, it proposes the entries that expire leases, compact history and set the quota, one round at a
/// time. These entries bypass the limits on waiting commands, because an overloaded cluster would otherwise expire and compact nothing (V3).
/// </summary>
internal sealed class StoreMaintenance(IStore store, RaftNode raft, StoreBounds bounds)
{
    /// <summary>
    /// When a leader fails, the time since its last entry is lost. So it writes an entry after a twentieth of the earliest lease's remaining time, within these
    /// limits.
    /// </summary>
    private const long ClockIntervalMsMin = 250, ClockIntervalMsMax = 2000, ClockIntervalDivisor = 20;

    /// <summary>Leases that expire within this interval share an entry.</summary>
    private const long ExpiryIntervalMs = 10;

    /// <summary>The pause between the entries that expire a burst of leases, which leaves most of the CPU to other writes.</summary>
    private const long BurstIntervalMs = 3;

    /// <summary>A burst that is this late is expired without pauses.</summary>
    private const long BurstLatenessMsMax = 5000;

    /// <summary>
    /// A compaction frees up to the limit divided by this number beyond what the limit requires, so that not every write causes a compaction. See also
    /// <see cref="SlackChangesMax"/>.
    /// </summary>
    private const int SlackDivisor = 32;

    /// <summary>
    /// The most changes that a compaction drops beyond what the limit requires, because every writer waits while a node applies a compaction.
    /// </summary>
    private const int SlackChangesMax = 1024;

    /// <summary>Lease expiry that is later than this has fallen behind the writers.</summary>
    private const long LatenessMsMax = 1000;

    /// <summary>The maximum number of entries in a round. That many can expire more leases and drop more changes than all waiting writes can add.</summary>
    private const int RoundEntriesMax = 8192;

    /// <summary>
    /// Cluster time is durable only in entries. So while history is aging, an idle leader writes an entry after the maximum age divided by this number.
    /// </summary>
    private const int IdleClockDivisor = 16;

    /// <summary>When this node last sampled the store's revision, and that revision.</summary>
    private (TimeSpan At, long Revision) _newestSample;
    private long _settledRevision;
    private long _agedRevision;
    private (long Term, long Revision) _markerProposedFor;
    private int _roundEntries = 1;
    private int _changesAtRound;
    private int _leasesAtRound;
    private LogPosition _proposed;
    private TimeSpan _proposedAt;
    private TimeSpan? _revisionsCountedAt;

    /// <summary>
    /// When a lease next needs an entry, or null if none does. Compaction needs no deadline, because it is checked in every pass, and a leader runs at least
    /// one pass per second.
    /// </summary>
    public TimeSpan? NextDeadline { get; private set; }

    public IStore Store => store;

    public StoreEngine Engine => store.Engine;

    /// <summary>The approximate size of the keys and their history in a full snapshot.</summary>
    public long StateBytes => Engine.Keys.LiveBytes + Engine.Keys.HistoryBytes;

    /// <summary>The ages of the store's revisions. Followers track them too, in case they become the leader.</summary>
    public HistoryAges Ages { get; } = new(bounds.HistoryAgeMax, bounds.HistoryAgeMin);

    /// <summary>Called when the state has been restored from a snapshot that ends at the given time.</summary>
    public void OnRestored(ReadOnlyMemory<byte> ages, TimeSpan time)
    {
        Ages.Restore(ages);
        Ages.OnApplied(Engine.Header.Revision, time);
    }

    /// <summary>Whether the entries of earlier leaders, and all entries that this component has proposed, have been applied.</summary>
    public bool HasCaughtUp(LogPosition applied) => applied.Term == raft.Term && (_proposed.Term != raft.Term || _proposed.Index <= applied.Index);

    /// <summary>Proposes the maintenance entries that are due. Called at the end of a pass.</summary>
    /// <param name="applied">The newest entry that the store has applied.</param>
    /// <param name="mayPropose">
    /// Whether the node is not stopping and trusts its state. A full disk does not prevent these entries, because they are what frees space.
    /// </param>
    /// <param name="historyBytesMax">The history limit to use instead of the setting, which may not fit in memory, or 0 for no limit.</param>
    /// <param name="historyBytesOnDisk">The bytes of history that fit on the disk, or <see cref="long.MaxValue"/> for no limit.</param>
    /// <param name="now">The time of the pass.</param>
    public void Tick(LogPosition applied, bool mayPropose, long historyBytesMax, long historyBytesOnDisk, TimeSpan now)
    {
        NextDeadline = null;
        StoreEngine engine = store.Engine;
        if (!engine.Header.HasHistory) return;
        SampleRevision(engine.Header, now);
        if (!mayPropose || !raft.TakesProposals || !HasCaughtUp(applied)) return;

        if (IsNewestRevisionTooLarge(engine, historyBytesOnDisk))
        {
            _markerProposedFor = (raft.Term, engine.Header.Revision);
            Propose(RevisionMarker.Payload, now);
        }

        long compactRevision = CompactionTarget(engine, historyBytesMax == 0 ? historyBytesOnDisk : Math.Min(historyBytesMax, historyBytesOnDisk), now);
        TimeSpan? leasesAt = LeasesDueAt(engine, now);
        if (leasesAt <= now || compactRevision > engine.Header.CompactRevision || engine.HasChangesToDrop || engine.Header.QuotaBytes != bounds.QuotaBytes
            || IsClockDue(engine, now))
            ProposeRound(engine, new StoreCommand.Maintain(compactRevision, bounds.QuotaBytes), now);
        else
            NextDeadline = leasesAt;
    }

    /// <summary>
    /// Proposes one round of maintenance entries. Each entry does a bounded amount of work, so that other writes get their turn. Writers can add more than that
    /// in one round trip, so a round has twice as many entries as the previous one while the backlog grows, and half as many when there is no backlog.
    /// </summary>
    private void ProposeRound(StoreEngine engine, StoreCommand.Maintain command, TimeSpan now)
    {
        (int changes, int leases) = (engine.Keys.Changes.Count, engine.Leases.Count);
        bool isLate = engine.HasLeftExpiredLeases && engine.Header.Clock.NowMs - engine.Leases.Earliest?.DeadlineMs > LatenessMsMax;
        if ((isLate && leases >= _leasesAtRound) || (engine.HasChangesToDrop && changes > _changesAtRound))
            _roundEntries = Math.Min(2 * _roundEntries, RoundEntriesMax);
        else if (!isLate && !engine.HasChangesToDrop) _roundEntries = Math.Max(_roundEntries / 2, 1);
        (_changesAtRound, _leasesAtRound, _proposedAt) = (changes, leases, now);

        ReadOnlyMemory<byte> payload = command.Encode().Fill(0, 0, 0);
        for (int i = 0; i < _roundEntries; i++) Propose(payload, now);
    }

    private void Propose(ReadOnlyMemory<byte> payload, TimeSpan now)
    {
        bool isProposed = raft.Propose(EntryKind.Command, payload, now, out _proposed);
        Invariant.Holds(isProposed, "a leader that accepts proposals accepts its own");
    }

    /// <summary>
    /// Returns true if the only revision that is left in the history is too large for the disk. The newest revision is never compacted, so the caller proposes
    /// a marker, a small write that creates a newer revision. That happens only once for each revision, because the quota may reject the marker.
    /// </summary>
    private bool IsNewestRevisionTooLarge(StoreEngine engine, long historyBytesOnDisk) =>
        engine.Keys is { HistoryRevisions: 1 } keys && keys.HistoryBytes > historyBytesOnDisk && engine.Header.Revision <= _settledRevision
        && _markerProposedFor != (raft.Term, engine.Header.Revision) && !keys.Changes[keys.Changes.Count - 1].Record.KeyBytes.SequenceEqual(RevisionMarker.Key);

    private bool IsClockDue(StoreEngine engine, TimeSpan now) => Ages.IsAging && engine.Keys.HistoryRevisions > 1
        && raft.ClusterTimeAt(now) - TimeSpan.FromMilliseconds(engine.Header.Clock.StampMs) > bounds.HistoryAgeMax / IdleClockDivisor;

    private TimeSpan? LeasesDueAt(StoreEngine engine, TimeSpan now)
    {
        if (engine.Leases.Count == 0) return null;

        // The lease clock does not advance until the term has an entry for the store.
        LeaseClock clock = engine.Header.Clock;
        if (clock.Term != raft.Term) return now;
        long leftMs = engine.Leases.Earliest!.DeadlineMs + 1 - clock.NowMs;
        long dueMs = Math.Min(leftMs, Math.Clamp(leftMs / ClockIntervalDivisor, ClockIntervalMsMin, ClockIntervalMsMax));
        TimeSpan dueAt = now + TimeSpan.FromMilliseconds(clock.StampMs + dueMs) - raft.ClusterTimeAt(now);
        long pauseMs = !engine.HasLeftExpiredLeases ? ExpiryIntervalMs : -leftMs < BurstLatenessMsMax ? BurstIntervalMs : 0;
        TimeSpan pausedUntil = _proposedAt + TimeSpan.FromMilliseconds(pauseMs);
        return dueAt > pausedUntil ? dueAt : pausedUntil;
    }

    private void SampleRevision(in StoreHeader header, TimeSpan now)
    {
        if (now - _newestSample.At < bounds.HistoryAgeMin) return;
        _settledRevision = _newestSample.Revision;
        _newestSample = (now, header.Revision);
        _agedRevision = Ages.AgedRevision(header.CompactRevision, raft.ClusterTimeAt(now));
    }

    /// <summary>Returns the revision to compact to now, which is the store's compact revision if no limit is exceeded.</summary>
    private long CompactionTarget(StoreEngine engine, long historyBytesMax, TimeSpan now)
    {
        VersionedKeys keys = engine.Keys;
        long target = Math.Max(engine.Header.CompactRevision, Math.Min(_agedRevision, engine.Header.Revision));

        // Changes that are already compacted are dropped first, so that no change is examined twice here.
        if (engine.HasChangesToDrop) return target;
        (long excessBytes, long slackBytes) = ExcessOf(keys.HistoryBytes, historyBytesMax);
        (long excessRevisions, long slackRevisions) = ExcessOfRevisions(keys.HistoryRevisions, now);
        ChangeList changes = keys.Changes;
        int slackChanges = engine.Limits.Of(StepLimit.SlackChanges, SlackChangesMax);
        for (int i = 0; (excessBytes > 0 || excessRevisions > 0) && i < changes.Count; i++)
        {
            if (i >= slackChanges && excessBytes <= slackBytes && excessRevisions <= slackRevisions) break;

            // The newest revision is kept, because the store's current revision must always be readable.
            long revision = changes[i].Revision;
            if (revision > _settledRevision || revision == engine.Header.Revision) break;
            if (excessBytes > 0) excessBytes -= VersionedKeys.BytesOf(changes[i]);
            if (changes[i + 1].Revision != revision) excessRevisions--;
            target = Math.Max(target, revision + 1);
        }

        return target;
    }

    /// <summary>
    /// Returns the excess and the slack for the revision limit. With an interval there is no slack, because the interval already keeps compactions rare.
    /// </summary>
    private (long Excess, long Slack) ExcessOfRevisions(long revisions, TimeSpan now)
    {
        (long excess, long slack) = ExcessOf(revisions, bounds.HistoryRevisionsMax);
        if (bounds.HistoryRevisionsInterval == TimeSpan.Zero) return (excess, slack);
        if (now - (_revisionsCountedAt ??= now) < bounds.HistoryRevisionsInterval) return default;
        _revisionsCountedAt = now;
        return (excess - slack, 0);
    }

    /// <returns>The amount to drop, and the part of that amount that goes beyond what the limit requires.</returns>
    private static (long Excess, long Slack) ExcessOf(long amount, long bound) =>
        bound > 0 && amount > bound ? (amount - bound + (bound / SlackDivisor), bound / SlackDivisor) : default;
}
