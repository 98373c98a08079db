using DEngine.Core.Elections;
using DEngine.Core.Output;
using DEngine.Core.Persistence;
using DEngine.Core.Raft;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes;

/// <summary>
/// Connects the event loop to a paged store. It has values read before they are needed, and fetches values that are corrupted or stay unreadable from peers
/// (K6).
/// </summary>
internal sealed class PageManager(IPagedStore store, RaftNode raft, Applier applier, NodePorts ports, MessageSender sender, RaftOptions options)
{
    /// <summary>
    /// The minimum interval between leadership transfers, in election timeouts. If all members are corrupted, none can help, and they must not keep
    /// transferring leadership.
    /// </summary>
    private const int HandOverInterval = 30;

    /// <summary>The time, in election timeouts, for which corrupted values may be repaired one by one before the complete state is requested.</summary>
    private const int RepairTimeouts = 2;

    /// <summary>The time, in election timeouts, for which a volume may fail reads before the node resorts to a full state transfer or a restart.</summary>
    private const int OutageTimeouts = 30;

    private readonly ValueRepair _repair = new(store, raft, sender, options.ElectionTimeoutMin);
    private readonly RecheckSchedule _rechecks = new(store, ports.Snapshots, options.ElectionTimeoutMin);
    private readonly Func<TreeView> _live = () => store.Engine.Keys.Live.Current;
    private Func<Row, ReadOnlyMemory<byte>?>? _inMemory;
    private ValueFetch? _fetch;

    /// <summary>The value store in which the next entry needs a corrupted value, or null if there is none.</summary>
    private IValueStore? _stuckIn;

    /// <summary>When to retry a read for the next entry that the operating system has failed, or null if no retry is pending.</summary>
    private TimeSpan? _fetchAgainAt;
    private int _failedFetches;
    private int _failedOffers;

    /// <summary>The last entry for which a value could not be read.</summary>
    private long _failedIndex;
    private ValueWait _reportedWait;

    /// <summary>The last corruption that was logged, or null if there was none or its end has been logged.</summary>
    private string? _reportedCorruption;
    private TimeSpan _nextReportAt;
    private bool _hasRepairedDuringFetch;
    private TimeSpan _corruptedSince;
    private TimeSpan _corruptionEndedAt = TimeSpan.MinValue;
    private TimeSpan _nextStateRequestAt;
    private TimeSpan _nextHandOverAt;
    private TimeSpan _nextSweepAt;

    public IPagedStore Store => store;

    /// <summary>On a leader without peers, keeps a command out of the log until the values that it reads are in memory.</summary>
    public ValueGate Gate { get; } = new(store, raft, ports.Snapshots);

    /// <summary>
    /// Whether saves are checkpoints. Below feature level 0.3, every save is a full snapshot and pages are scratch files, so that release 0.2.0 can open the
    /// directory.
    /// </summary>
    public bool WritesCheckpoints => EntryRules.Of(applier.Level).HasCheckpoints;

    /// <summary>Whether a value in the pages was unreadable at the end of the last pass.</summary>
    public bool IsCorrupted { get; private set; }

    /// <summary>Whether the next entry cannot be applied until values have been read or the state has been replaced.</summary>
    public bool IsWaiting => _fetch is not null || _fetchAgainAt is not null || _stuckIn == store.Engine.Keys.Values;

    /// <summary>Whether a value that the next entry needs could not be read. Unlike <see cref="IsWaiting"/>, this is also true between two attempts.</summary>
    public bool LacksValueForEntry => applier.AppliedIndex < _failedIndex;

    /// <summary>Whether another member could become the leader and send its state to this node.</summary>
    public bool HasPeers
    {
        get
        {
            foreach (NodeId voter in raft.Membership.Voters)
            {
                if (voter != raft.Id && !raft.Membership.IsWitness(voter)) return true;
            }

            return false;
        }
    }

    /// <summary>Whether all values that the next entry reads are held in memory.</summary>
    public bool MayApply(in Entry entry)
    {
        Gate.Release(entry.Index - 1);
        return !IsWaiting && store.Engine.Held.TryGather(entry, _live, _inMemory ??= row => store.Engine.Keys.Values.FindInMemory(row) ?? Gate.FindHeld(row));
    }

    /// <summary>
    /// Starts to read the values for an entry that <see cref="MayApply"/> has blocked, and for the entries after it. Call it after the entries before it have
    /// been applied and published.
    /// </summary>
    /// <param name="index">The index of the blocked entry.</param>
    /// <param name="mayBlock">Whether to read on the calling thread, because the node is starting and has no other thread yet.</param>
    /// <param name="now">The time of the pass.</param>
    public void Fetch(long index, bool mayBlock, TimeSpan now)
    {
        if (IsWaiting) return;
        var entries = new Entry[Math.Min(store.Engine.Limits.Of(StepLimit.FetchedEntries, ValueFetch.EntriesMax), raft.Log.LastIndex + 1 - index)];
        for (int i = 0; i < entries.Length; i++) entries[i] = raft.Log[index + i];
        ValueFetch fetch = _fetch = store.BeginFetch(entries);
        _hasRepairedDuringFetch = false;
        raft.OnReadBegun(now);
        if (!mayBlock)
        {
            ports.Snapshots.Submit(new SnapshotRequest.ForStore(fetch));
            return;
        }

        while (fetch.Step())
        {
            // A node that is starting has nothing else to do between the steps.
        }

        OnFetched(fetch, now);
    }

    /// <exception cref="StorageDamagedException">The entry needs a value that no peer can supply.</exception>
    public void OnFetched(ValueFetch fetch, TimeSpan now)
    {
        raft.OnReadEnded(now);
        if (Gate.TryTake(fetch)) return;
        _fetch = null;
        if (fetch.Source != store.Engine.Keys.Values) return;
        _failedFetches = fetch.IsReadFailure ? _failedFetches + 1 : 0;
        if (fetch.Corruption is not null) _failedIndex = applier.AppliedIndex + 1;
        if (_failedFetches == 1) ports.Observer.OnEvent(new PageUnreadable(fetch.Corruption!));
        if (fetch.Corruption is null) store.Engine.Held.Take(fetch.Values);
        else if (fetch.IsReadFailure) _fetchAgainAt = now + options.ElectionTimeoutMin;
        else if (HasPeers) _stuckIn = _hasRepairedDuringFetch ? null : fetch.Source;
        else throw new StorageDamagedException(
            $"{fetch.Corruption}. The store therefore cannot read a key's value that it needs to apply a committed log entry. {PageAdvice.ForLoneNode}");
    }

    public void OnValueResponse(in ValueAnswer response, ReadOnlySpan<byte> value)
    {
        if (_repair.OnResponse(response, value)) (_stuckIn, _fetchAgainAt, _hasRepairedDuringFetch) = (null, null, true);
    }

    public void OnRechecked(ReadRecheck recheck, TimeSpan now)
    {
        _rechecks.OnDone(now);
        if (recheck.Rewritten is { } failure) ports.Observer.OnEvent(new PageRewritten(failure));
    }

    /// <summary>Schedules the deletion of pages that are no longer needed.</summary>
    public void SweepIfDue(TimeSpan now)
    {
        if (now < _nextSweepAt) return;
        _nextSweepAt = now + options.ElectionTimeoutMin;
        if (store.BeginSweep() is { } sweep) ports.Snapshots.Submit(new SnapshotRequest.ForStore(sweep));
    }

    /// <summary>Reports unreadable values and drives their repair. Called at the end of a pass.</summary>
    /// <exception cref="StorageDamagedException">A value is unreadable and the pages are scratch files, so a restart repairs them.</exception>
    public void Tick(TimeSpan now)
    {
        if (now >= _fetchAgainAt) _fetchAgainAt = null;
        Gate.Release(applier.AppliedIndex);
        _rechecks.Tick(now);
        (Row Record, string Damage)? lost = store.FirstLost;
        string? corruption = lost?.Damage;
        bool mayBeTransient = lost is { Record: var record } && store.MayBeReadAgain(record);

        // The state has been replaced, or the value could be read after all.
        if (corruption is null || _stuckIn != store.Engine.Keys.Values) _stuckIn = null;
        IsCorrupted = corruption is not null;
        ReportWait();
        bool hasChanged = _reportedCorruption is not null != IsCorrupted;
        if (hasChanged) OnCorruptionChanged(corruption, now);

        // When one corrupted value is gone, the next one is logged, so that an operator can overwrite or delete them one by one.
        if (hasChanged || (corruption != _reportedCorruption && now >= _nextReportAt))
        {
            (_reportedCorruption, _nextReportAt) = (corruption, now + options.ElectionTimeoutMin);
            ports.Observer.OnEvent(new PagesCorrupted(corruption, HasPeers) { Key = lost?.Record.Key.ToArray(), MayBeTransient = mayBeTransient });
        }

        if (corruption is null) return;
        bool waits = mayBeTransient && now < _corruptedSince + (options.ElectionTimeoutMax * OutageTimeouts);
        if (!WritesCheckpoints && !waits) throw new StorageDamagedException($"{corruption}. {PageAdvice.BelowThirdLevel}");
        _repair.Ask(now);
        if (!raft.IsLeader && !waits) AskLeader(now);
    }

    /// <summary>
    /// Counts the offers (states prepared for a peer) that failed with a read error. The peer is waiting for this state, so if it stays unreadable on this
    /// node, another member has to lead and send its own.
    /// </summary>
    public void OnOfferMeasured(StateOffer offer)
    {
        _failedOffers = offer.ReadFailure is null ? 0 : _failedOffers + 1;
        if (_failedOffers == 1) ports.Observer.OnEvent(new PageUnreadable(offer.ReadFailure!) { IsForPeer = true });
    }

    /// <summary>
    /// Transfers leadership if the state is corrupted or stays unreadable. Call it before the messages of a pass are sent, because the lease is given up with
    /// them.
    /// </summary>
    public void HandOverIfCorrupted(TimeSpan now)
    {
        if (!raft.IsLeader) _failedOffers = 0;
        if (!raft.IsLeader || now < _nextHandOverAt) return;
        bool staysUnreadable = (_fetchAgainAt is not null && _failedFetches > RepairTimeouts) || _failedOffers > RepairTimeouts;
        if (!staysUnreadable && (!IsCorrupted || store.Corruption is null)) return;
        if (raft.TryHandOver(LeaderTrouble.StateDamaged, now)) _nextHandOverAt = now + (options.ElectionTimeoutMax * HandOverInterval);
    }

    private void ReportWait()
    {
        ValueWait wait = !LacksValueForEntry ? ValueWait.None : IsCorrupted && !HasPeers ? ValueWait.ForOperator : ValueWait.ForRepair;

        // A value that a peer has supplied needs no further fetch, which would otherwise reset the count.
        if (wait == ValueWait.None) _failedFetches = 0;
        if (wait != _reportedWait) ports.Observer.OnEvent(new ValueWaitChanged(_reportedWait = wait));
    }

    private void OnCorruptionChanged(string? corruption, TimeSpan now)
    {
        // Corruption that reappears immediately was not repaired.
        if (corruption is not null && now >= _corruptionEndedAt + (options.ElectionTimeoutMax * RepairTimeouts))
            _nextStateRequestAt = now + (options.ElectionTimeoutMax * RepairTimeouts);
        if (corruption is null) _corruptionEndedAt = now;
        else _corruptedSince = now;
        _repair.End();
    }

    private void AskLeader(TimeSpan now)
    {
        if (now < _nextStateRequestAt || raft.Leader.IsNone) return;
        _nextStateRequestAt = now + options.ElectionTimeoutMin;
        sender.Send(raft.Leader, new StateWanted(raft.Term));
    }
}
