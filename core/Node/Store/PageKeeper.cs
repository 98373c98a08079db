using DEngine.Core.Elections;
using DEngine.Core.Output;
using DEngine.Core.Persistence;
using DEngine.Core.Raft;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes;

/// <summary>Stands between the loop and a paged store: it has values read before they are needed, and gets what is damaged or stays unreadable from its peers (K6).</summary>
internal sealed class PageKeeper(IPagedStore store, RaftNode raft, Applier applier, NodePorts ports, MessageSender sender, RaftOptions options)
{
    /// <summary>In election timeouts. If all members are damaged, none can help, and they do not keep handing over.</summary>
    private const int HandOverInterval = 30;

    /// <summary>In election timeouts: so long the damaged values may come back one by one, before the whole state is asked for.</summary>
    private const int RepairTimeouts = 2;

    /// <summary>In election timeouts: so long a volume may refuse reads, before the node pays for a whole transfer or a restart.</summary>
    private const int OutageTimeouts = 30;

    private readonly ValueRepair _repair = new(store, raft, sender, options.ElectionTimeoutMin);
    private readonly RecheckSchedule _rechecks = new(store, ports.Snapshots, options.ElectionTimeoutMin);
    private readonly Func<TreeView> _live = () => store.Engine.Keys.Live.Present;
    private Func<Row, ReadOnlyMemory<byte>?>? _inMemory;
    private ValueFetch? _fetch;

    /// <summary>The state in which the next entry needs a damaged value; null: there is none.</summary>
    private IValueStore? _stuckIn;

    /// <summary>The system has refused a read for the next entry, and the node waits until then; null: it does not wait.</summary>
    private TimeSpan? _fetchAgainAt;
    private int _failedFetches;
    private int _failedOffers;

    /// <summary>The last entry for which a value could not be read.</summary>
    private long _failedIndex;
    private ValueWait _toldWait;

    /// <summary>The last damage that was logged; null: none, or its end was logged.</summary>
    private string? _toldDamage;
    private TimeSpan _nextTellAt;
    private bool _hasMendedDuringFetch;
    private TimeSpan _damagedSince;
    private TimeSpan _damageEndedAt = TimeSpan.MinValue;
    private TimeSpan _nextWantAt;
    private TimeSpan _nextHandOverAt;
    private TimeSpan _nextSweepAt;

    public IPagedStore Store => store;

    /// <summary>Commands pass it while the node leads and has no peers.</summary>
    public ValueGate Gate { get; } = new(store, raft, ports.Snapshots);

    /// <summary>Below feature level 0.3 every save is a whole snapshot and pages are scratch files, so that release 0.2.0 can open the directory.</summary>
    public bool WritesCheckpoints => applier.Level >= FeatureLevel.Third;

    /// <summary>A value in the pages could not be read at the end of the last pass.</summary>
    public bool IsDamaged { get; private set; }

    /// <summary>The next entry cannot be applied before values have been read, or the state has been replaced.</summary>
    public bool IsWaiting => _fetch is not null || _fetchAgainAt is not null || _stuckIn == store.Engine.Keys.Values;

    /// <summary>A value that the next entry needs could not be read. Unlike <see cref="IsWaiting"/>, this also holds between two attempts.</summary>
    public bool LacksValueForEntry => applier.AppliedIndex < _failedIndex;

    /// <summary>Another member could lead, and give this one its state.</summary>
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

    /// <summary>After a run that has ended before an entry that <see cref="MayApply"/> has refused, and has been published.</summary>
    /// <param name="index">Of that entry.</param>
    /// <param name="mayBlock">The node is starting, and has no other thread yet.</param>
    /// <param name="now">The instant of the pass.</param>
    public void Fetch(long index, bool mayBlock, TimeSpan now)
    {
        if (IsWaiting) return;
        var entries = new Entry[Math.Min(store.Engine.Limits.Of(StepLimit.FetchedEntries, ValueFetch.EntriesMax), raft.Log.LastIndex + 1 - index)];
        for (int i = 0; i < entries.Length; i++) entries[i] = raft.Log[index + i];
        ValueFetch fetch = _fetch = store.BeginFetch(entries);
        _hasMendedDuringFetch = false;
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

    /// <exception cref="StorageDamagedException">The entry needs a value that no peer can give back.</exception>
    public void OnFetched(ValueFetch fetch, TimeSpan now)
    {
        raft.OnReadEnded(now);
        if (Gate.TryTake(fetch)) return;
        _fetch = null;
        if (fetch.Source != store.Engine.Keys.Values) return;
        _failedFetches = fetch.IsReadFailure ? _failedFetches + 1 : 0;
        if (fetch.Damage is not null) _failedIndex = applier.AppliedIndex + 1;
        if (_failedFetches == 1) ports.Observer.OnEvent(new PageUnreadable(fetch.Damage!));
        if (fetch.Damage is null) store.Engine.Held.Take(fetch.Values);
        else if (fetch.IsReadFailure) _fetchAgainAt = now + options.ElectionTimeoutMin;
        else if (HasPeers) _stuckIn = _hasMendedDuringFetch ? null : fetch.Source;
        else throw new StorageDamagedException(
            $"{fetch.Damage}. The store therefore cannot read a key's value that it needs to apply a committed log entry. {PageAdvice.ForLoneNode}");
    }

    public void OnValueAnswer(in ValueAnswer answer, ReadOnlySpan<byte> value)
    {
        if (_repair.OnAnswer(answer, value)) (_stuckIn, _fetchAgainAt, _hasMendedDuringFetch) = (null, null, true);
    }

    public void OnRechecked(ReadRecheck recheck, TimeSpan now)
    {
        _rechecks.OnDone(now);
        if (recheck.Rewritten is { } failure) ports.Observer.OnEvent(new PageRewritten(failure));
    }

    /// <summary>Has the pages deleted that nothing needs.</summary>
    public void SweepIfDue(TimeSpan now)
    {
        if (now < _nextSweepAt) return;
        _nextSweepAt = now + options.ElectionTimeoutMin;
        if (store.BeginSweep() is { } sweep) ports.Snapshots.Submit(new SnapshotRequest.ForStore(sweep));
    }

    /// <summary>At the end of a pass.</summary>
    /// <exception cref="StorageDamagedException">The pages are scratch files, so a start mends them.</exception>
    public void Tick(TimeSpan now)
    {
        if (now >= _fetchAgainAt) _fetchAgainAt = null;
        Gate.Release(applier.AppliedIndex);
        _rechecks.Tick(now);
        (Row Record, string Damage)? lost = store.FirstLost;
        string? damage = lost?.Damage;
        bool mayPass = lost is { Record: var record } && store.MayBeReadAgain(record);

        // The state has been replaced, or the value could be read after all.
        if (damage is null || _stuckIn != store.Engine.Keys.Values) _stuckIn = null;
        IsDamaged = damage is not null;
        TellWait();
        bool hasChanged = _toldDamage is not null != IsDamaged;
        if (hasChanged) OnDamageChanged(damage, now);

        // When one damaged value has gone, the log names the next, so that an operator can give them up one by one.
        if (hasChanged || (damage != _toldDamage && now >= _nextTellAt))
        {
            (_toldDamage, _nextTellAt) = (damage, now + options.ElectionTimeoutMin);
            ports.Observer.OnEvent(new PagesDamaged(damage, HasPeers) { Key = lost?.Record.Key.ToArray(), MayPass = mayPass });
        }

        if (damage is null) return;
        bool waits = mayPass && now < _damagedSince + (options.ElectionTimeoutMax * OutageTimeouts);
        if (!WritesCheckpoints && !waits) throw new StorageDamagedException($"{damage}. {PageAdvice.BelowThirdLevel}");
        if (raft.Membership.Level < FeatureLevel.Third) return;
        _repair.Ask(now);
        if (!raft.IsLeader && !waits) AskLeader(now);
    }

    /// <summary>A peer waits for this state. If it stays unreadable here, another member has to lead and send its own.</summary>
    public void OnOfferMeasured(StateOffer offer)
    {
        _failedOffers = offer.ReadFailure is null ? 0 : _failedOffers + 1;
        if (_failedOffers == 1) ports.Observer.OnEvent(new PageUnreadable(offer.ReadFailure!) { IsForPeer = true });
    }

    /// <summary>Before the messages of a pass leave, and with them the lease.</summary>
    public void HandOverIfDamaged(TimeSpan now)
    {
        if (!raft.IsLeader) _failedOffers = 0;
        if (!raft.IsLeader || now < _nextHandOverAt) return;
        bool staysUnreadable = (_fetchAgainAt is not null && _failedFetches > RepairTimeouts) || _failedOffers > RepairTimeouts;
        if (!staysUnreadable && (!IsDamaged || store.Damage is null)) return;
        if (raft.TryHandOver(LeaderTrouble.StateDamaged, now)) _nextHandOverAt = now + (options.ElectionTimeoutMax * HandOverInterval);
    }

    private void TellWait()
    {
        ValueWait wait = !LacksValueForEntry ? ValueWait.None : IsDamaged && !HasPeers ? ValueWait.ForOperator : ValueWait.ForRepair;

        // A value that a peer has given back needs no further fetch, which would end the count.
        if (wait == ValueWait.None) _failedFetches = 0;
        if (wait != _toldWait) ports.Observer.OnEvent(new ValueWaitChanged(_toldWait = wait));
    }

    private void OnDamageChanged(string? damage, TimeSpan now)
    {
        // Damage that returns at once has not been mended.
        if (damage is not null && now >= _damageEndedAt + (options.ElectionTimeoutMax * RepairTimeouts)) _nextWantAt = now + (options.ElectionTimeoutMax * RepairTimeouts);
        if (damage is null) _damageEndedAt = now;
        else _damagedSince = now;
        _repair.End();
    }

    private void AskLeader(TimeSpan now)
    {
        if (now < _nextWantAt || raft.Leader.IsNone) return;
        _nextWantAt = now + options.ElectionTimeoutMin;
        sender.Send(raft.Leader, new StateWanted(raft.Term));
    }
}
