using DEngine.Core.DiskSpace;
using DEngine.Core.Raft;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes;

/// <summary>
/// Makes time pass for the store. As leader it proposes the entries that end leases, compact history and set the quota, one round at a time. They pass the limits of
/// waiting commands, or an overloaded cluster would expire and compact nothing (V3).
/// </summary>
internal sealed class StoreKeeper(IStore store, RaftNode raft, StoreBounds bounds)
{
    /// <summary>
    /// A leader that fails takes the time since its last entry along. So it writes one after a twentieth of what the first lease has left, within these bounds.
    /// </summary>
    private const long ClockIntervalMsMin = 250, ClockIntervalMsMax = 2000, ClockIntervalShare = 20;

    /// <summary>Leases that end within so long share an entry.</summary>
    private const long ExpiryIntervalMs = 10;

    /// <summary>Between the entries that end a burst of leases, so that it leaves most of the processor to other writes.</summary>
    private const long BurstIntervalMs = 3;

    /// <summary>A burst that is so late gets no pauses.</summary>
    private const long BurstLatenessMsMax = 5000;

    /// <summary>A compaction frees at least this share of a bound, so that not every write causes one.</summary>
    private const int SlackShare = 32;

    /// <summary>But it drops no more changes than this beyond the bound: every writer waits while a node applies a compaction.</summary>
    private const int SlackChangesMax = 1024;

    /// <summary>Expiry that is so late has fallen behind the writers.</summary>
    private const long LatenessMsMax = 1000;

    /// <summary>So many entries end and drop more than all waiting writes can add.</summary>
    private const int RoundEntriesMax = 8192;

    /// <summary>The cluster's time is durable only in entries. So while history ages, an idle leader writes one after this share of its age.</summary>
    private const int IdleClockShare = 16;

    /// <summary>When this node last looked at the store's revision.</summary>
    private (TimeSpan At, long Revision) _newestMark;
    private long _settledRevision;
    private long _agedRevision;
    private (long Term, long Revision) _marked;
    private int _roundEntries = 1;
    private int _changesAtRound;
    private int _leasesAtRound;
    private LogPosition _proposed;
    private TimeSpan _proposedAt;
    private TimeSpan? _revisionsCountedAt;

    /// <summary>When a lease next needs an entry; null: never. Compaction is looked at in every pass, and a leader has one each second at least.</summary>
    public TimeSpan? NextDeadline { get; private set; }

    public IStore Store => store;

    public StoreEngine Engine => store.Engine;

    /// <summary>About what the keys and their history take in a whole snapshot.</summary>
    public long StateBytes => Engine.Keys.LiveBytes + Engine.Keys.HistoryBytes;

    /// <summary>Followers keep them too, for when they lead.</summary>
    public HistoryAges Ages { get; } = new(bounds.HistoryAgeMax, bounds.HistoryAgeMin);

    /// <summary>The state is that of a snapshot, which ends at this time.</summary>
    public void OnRestored(ReadOnlyMemory<byte> ages, TimeSpan time)
    {
        Ages.Restore(ages);
        Ages.OnApplied(Engine.Header.Revision, time);
    }

    /// <summary>Whether the entries of earlier leaders are applied, and all that this keeper has proposed.</summary>
    public bool HasCaughtUp(LogPosition applied) => applied.Term == raft.Term && (_proposed.Term != raft.Term || _proposed.Index <= applied.Index);

    /// <summary>At the end of a pass.</summary>
    /// <param name="applied">The newest entry that the store has.</param>
    /// <param name="mayPropose">The node is not stopping, and trusts its state. A full disk stops nothing here, for these entries are what frees it.</param>
    /// <param name="historyBytesMax">Takes the place of the setting, for which memory may have no room; 0: no bound.</param>
    /// <param name="historyBytesOnDisk">What the disk has room for; <see cref="long.MaxValue"/>: no bound.</param>
    /// <param name="now">The instant of the pass.</param>
    public void Tick(LogPosition applied, bool mayPropose, long historyBytesMax, long historyBytesOnDisk, TimeSpan now)
    {
        NextDeadline = null;
        StoreEngine engine = store.Engine;
        if (!engine.Header.HasHistory) return;
        Mark(engine.Header, now);
        if (!mayPropose || !raft.TakesProposals || !HasCaughtUp(applied)) return;

        if (IsNewestRevisionInTheWay(engine, historyBytesOnDisk))
        {
            _marked = (raft.Term, engine.Header.Revision);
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
    /// Each entry does a bounded amount, so that other writes get their turn. Writers can add more than that in one round trip: so a round has twice the entries
    /// of the last while the backlog grows, and half as many when there is none.
    /// </summary>
    private void ProposeRound(StoreEngine engine, StoreCommand.Maintain command, TimeSpan now)
    {
        (int changes, int leases) = (engine.Keys.Changes.Count, engine.Leases.Count);
        bool isLate = engine.HasLeftExpiredLeases && engine.Header.Clock.NowMs - engine.Leases.Earliest?.DeadlineMs > LatenessMsMax;
        if ((isLate && leases >= _leasesAtRound) || (engine.HasChangesToDrop && changes > _changesAtRound)) _roundEntries = Math.Min(2 * _roundEntries, RoundEntriesMax);
        else if (!isLate && !engine.HasChangesToDrop) _roundEntries = Math.Max(_roundEntries / 2, 1);
        (_changesAtRound, _leasesAtRound, _proposedAt) = (changes, leases, now);

        ReadOnlyMemory<byte> payload = command.Encode().Fill(0, 0, 0);
        for (int i = 0; i < _roundEntries; i++) Propose(payload, now);
    }

    private void Propose(ReadOnlyMemory<byte> payload, TimeSpan now)
    {
        bool isProposed = raft.Propose(EntryKind.Command, payload, now, out _proposed);
        Invariant.Holds(isProposed, "a leader that takes proposals takes its own");
    }

    /// <summary>All that is left of history is one revision, too large for the disk. A marker is tried once for it, since the quota may refuse the marker.</summary>
    private bool IsNewestRevisionInTheWay(StoreEngine engine, long historyBytesOnDisk) =>
        engine.Keys is { HistoryRevisions: 1 } keys && keys.HistoryBytes > historyBytesOnDisk && engine.Header.Revision <= _settledRevision
        && _marked != (raft.Term, engine.Header.Revision) && !keys.Changes[keys.Changes.Count - 1].Record.KeyBytes.SequenceEqual(RevisionMarker.Key);

    private bool IsClockDue(StoreEngine engine, TimeSpan now) => Ages.IsAging && engine.Keys.HistoryRevisions > 1
        && raft.ClusterTimeAt(now) - TimeSpan.FromMilliseconds(engine.Header.Clock.StampMs) > bounds.HistoryAgeMax / IdleClockShare;

    private TimeSpan? LeasesDueAt(StoreEngine engine, TimeSpan now)
    {
        if (engine.Leases.Count == 0) return null;

        // The clock stands still until the term has an entry for the store.
        LeaseClock clock = engine.Header.Clock;
        if (clock.Term != raft.Term) return now;
        long leftMs = engine.Leases.Earliest!.DeadlineMs + 1 - clock.NowMs;
        long dueMs = Math.Min(leftMs, Math.Clamp(leftMs / ClockIntervalShare, ClockIntervalMsMin, ClockIntervalMsMax));
        TimeSpan dueAt = now + TimeSpan.FromMilliseconds(clock.StampMs + dueMs) - raft.ClusterTimeAt(now);
        long pauseMs = !engine.HasLeftExpiredLeases ? ExpiryIntervalMs : -leftMs < BurstLatenessMsMax ? BurstIntervalMs : 0;
        TimeSpan pausedUntil = _proposedAt + TimeSpan.FromMilliseconds(pauseMs);
        return dueAt > pausedUntil ? dueAt : pausedUntil;
    }

    private void Mark(in StoreHeader header, TimeSpan now)
    {
        if (now - _newestMark.At < bounds.HistoryAgeMin) return;
        _settledRevision = _newestMark.Revision;
        _newestMark = (now, header.Revision);
        _agedRevision = Ages.AgedRevision(header.CompactRevision, raft.ClusterTimeAt(now));
    }

    /// <summary>The revision to compact to now; the store's compact revision if the bounds hold.</summary>
    private long CompactionTarget(StoreEngine engine, long historyBytesMax, TimeSpan now)
    {
        VersionedKeys keys = engine.Keys;
        long target = Math.Max(engine.Header.CompactRevision, Math.Min(_agedRevision, engine.Header.Revision));

        // What is compacted already goes first, so that no change is looked at twice here.
        if (engine.HasChangesToDrop) return target;
        (long excessBytes, long slackBytes) = ExcessOf(keys.HistoryBytes, historyBytesMax);
        (long excessRevisions, long slackRevisions) = ExcessOfRevisions(keys.HistoryRevisions, now);
        ChangeList changes = keys.Changes;
        int slackChanges = engine.Limits.Of(StepLimit.SlackChanges, SlackChangesMax);
        for (int i = 0; (excessBytes > 0 || excessRevisions > 0) && i < changes.Count; i++)
        {
            if (i >= slackChanges && excessBytes <= slackBytes && excessRevisions <= slackRevisions) break;

            // The newest revision stays, for the store's own must always be readable.
            long revision = changes[i].Revision;
            if (revision > _settledRevision || revision == engine.Header.Revision) break;
            if (excessBytes > 0) excessBytes -= VersionedKeys.BytesOf(changes[i]);
            if (changes[i + 1].Revision != revision) excessRevisions--;
            target = Math.Max(target, revision + 1);
        }

        return target;
    }

    /// <summary>With an interval there is no slack, because the interval already keeps compactions rare.</summary>
    private (long Excess, long Slack) ExcessOfRevisions(long revisions, TimeSpan now)
    {
        (long excess, long slack) = ExcessOf(revisions, bounds.HistoryRevisionsMax);
        if (bounds.HistoryRevisionsInterval == TimeSpan.Zero) return (excess, slack);
        if (now - (_revisionsCountedAt ??= now) < bounds.HistoryRevisionsInterval) return default;
        _revisionsCountedAt = now;
        return (excess - slack, 0);
    }

    /// <returns>What to drop, and the part of it that is beyond what the bound demands.</returns>
    private static (long Excess, long Slack) ExcessOf(long amount, long bound) => bound > 0 && amount > bound ? (amount - bound + (bound / SlackShare), bound / SlackShare) : default;
}
