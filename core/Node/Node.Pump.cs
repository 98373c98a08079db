using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes;

/// <summary>The end of a pass, which carries out the pass's decisions in the only safe order.</summary>
internal sealed partial class Node
{
    /// <summary>The amount of <see cref="StoreEngine.Work"/> after which a pass applies no further entries, so that heartbeats are not delayed.</summary>
    private const int StoreWorkMax = 50_000;

    /// <summary>The time at which <see cref="Tick"/> and <see cref="Pump"/> next have work to do. It may already have been reached.</summary>
    public TimeSpan NextDeadline
    {
        get
        {
            // Callers that have just received a response may already have sent their next commands.
            if (HasEntriesToApply || !_raft.Effects.IsEmpty) return TimeSpan.Zero;
            TimeSpan? next = _raft.NextDeadline;
            next = Deadline.Earlier(next, _proposer.NextDeadline(_now));
            next = Deadline.Earlier(next, _forwarder.NextDeadline);
            next = Deadline.Earlier(next, _ownSession.NextDeadline);
            next = Deadline.Earlier(next, _reader.NextDeadline);
            next = Deadline.Earlier(next, _digests.NextDeadline);
            next = Deadline.Earlier(next, _gaps.NextDeadline);
            next = Deadline.Earlier(next, _adminClient.NextDeadline);
            next = Deadline.Earlier(next, Machines?.NextDeadline);
            next = Deadline.Earlier(next, _services?.NextDeadline);
            return Deadline.Earlier(next, _storeMaintenance?.NextDeadline).GetValueOrDefault();
        }
    }

    private bool HasEntriesToApply => AppliedIndex < _raft.CommitIndex && !WaitsForValues;

    /// <summary>
    /// Whether the node runs one of the application's state machines. Only those depend on elapsed time across a restart, so without one, an idle cluster
    /// writes nothing.
    /// </summary>
    private bool RunsOwnStateMachine => !_applier.HasStore || Machines is { Set.Replicas.IsEmpty: false };

    /// <summary>Advances the node's clock, and handles the timeouts that have expired.</summary>
    public void Tick(TimeSpan now)
    {
        _now = now;
        ReportResources(now);
        _raft.Tick(now);
        Times.SetClock(_raft.ClusterTime, now);
        bool mayPropose = _condition.MayPropose && !_freeSpace.IsUnwritable(now);
        if (mayPropose) _raft.AppendClockNoopIfDue(whenIdle: RunsOwnStateMachine && !_freeSpace.BlocksGrowth(0), now);
        _proposer.DecideWaiting(now);
        _ownSession.Tick(now);
        _jsonChecks.Submit();
        _forwarder.Expire(now);
        _reader.Expire(now);
        _adminClient.Tick(now);
        _promotion.Tick(now);
        _emptyMembers.Tick(mayBegin: mayPropose, now);
        Machines?.HandOverIfHalted(now);
        _pages?.HandOverIfCorrupted(now);
        Preference.Tick(_condition.Serves, _applier.Applied, now);
    }

    /// <summary>
    /// Ends the pass in four steps. First, everything that must become durable is submitted to the disk under one ticket. Second, messages are sent, except
    /// that those which depend on the disk, such as votes and acknowledgments, are held until their ticket is durable. Third, committed entries are applied and
    /// published. Finally, callers get their responses.
    /// </summary>
    public void Pump(TimeSpan now)
    {
        Send(now);
        Apply(now);
    }

    /// <summary>
    /// Runs the first half of <see cref="Pump"/>. The event loop may flush its links afterwards, so that peers do not wait for the second half.
    /// </summary>
    internal void Send(TimeSpan now)
    {
        _now = now;
        FinishDeciding(now);
        Persist();
        SendMessages(now);
    }

    /// <summary>Runs the second half of <see cref="Pump"/>. Anything that the components decide at its end is sent in the next pass.</summary>
    internal void Apply(TimeSpan now)
    {
        ApplyCommitted(isStarting: false);
        RespondToCallers(now);
        TickComponents(now);
        CheckInvariants();
    }

    private void FinishDeciding(TimeSpan now)
    {
        _addresses.Refresh(now);
        if (ReportEvents()) EndTerm(now);
        _reader.BeginBatches(now);
        _raft.FinishPass(now);

        // A message may end this node's lease as soon as it is sent, so readers on other threads must be informed first (R7).
        Gate.BeforeSending(_raft, AppliedIndex, !_condition.MayShow, now);
    }

    private void Persist()
    {
        if (_raft.Effects.Persist is { IsEmpty: false } batch)
        {
            _gaps.StopIfReplaced();
            _freeSpace.SetFloors(batch, _saves.IsSaving);
            batch.AddsNoData = _freeSpace.WasLow && Machines is { Set.Replicas.IsEmpty: false } && !_diskCheck.AddsData(batch);
            _persister.Submit();
        }

        foreach (SnapshotRequest request in _raft.Effects.Snapshots)
        {
            // An offer (the state that is prepared for a peer) was captured in the previous pass. The time since then may have been spent in a state
            // machine, and must not count as time that the disk took to read it.
            if (request is SnapshotRequest.ForStore { Job: StateOffer }) _raft.OnReadBegun(_now);
            _ports.Snapshots.Submit(request is SnapshotRequest.Store chunk && _installs is not null ? _installs.DeferBuild(chunk) : request);
        }

        _raft.Effects.Snapshots.Clear();
    }

    private void SendMessages(TimeSpan now)
    {
        _sender.Send(_raft.Effects.Outbox);
        _raft.Effects.Outbox.Clear();
        _digests.CompareIfDue(now);
        _gaps.AskIfDue(now);
        _persister.SendPromises();
    }

    /// <summary>Applies as many committed entries as the pass has time for, and publishes the resulting state.</summary>
    private void ApplyCommitted(bool isStarting)
    {
        _timer.Renew();
        if (!HasEntriesToApply) return;
        (long first, long last) = (AppliedIndex + 1, Math.Min(_raft.CommitIndex, AppliedIndex + _options.ApplyEntriesMax));
        StoreEngine? store = Store;
        long workEnd = (store?.Work ?? 0) + _options.Limits.Of(StepLimit.PassWork, StoreWorkMax);
        _storeMaintenance?.Store.Prepare(_raft.Log, first, last);
        (long keptBefore, bool needsValues) = (store?.KeptBytes ?? 0, false);
        for (long index = first; index <= last && !needsValues && _timer.MayApply && (store is null || store.Work < workEnd); index++)
            needsValues = !TryApply(_raft.Log[index], store);
        using (_timer.Time(nameof(IStateMachine.Publish), AppliedIndex)) _applier.Publish();
        if (store is not null) _saves.OnValuesKept(store.KeptBytes - keptBefore);
        if (needsValues) _pages!.Fetch(AppliedIndex + 1, isStarting, _now);
    }

    /// <returns>False if the entry reads values that are still on disk. The event loop never waits for a disk read.</returns>
    private bool TryApply(in Entry entry, StoreEngine? store)
    {
        store?.Parser.Begin(entry.Payload, _proposed.ParsedAt(entry.Position));
        if (_pages is not null && !_pages.MayApply(entry)) return false;
        ApplyStatus status = _timer.Apply(_applier, entry, out ReadOnlySpan<byte> reply);
        _saves.OnApplied(entry);
        _storeMaintenance?.Ages.OnApplied(store!.Header.Revision, _applier.Time);
        _digests.OnApplied(entry.Index);
        _proposed.OnApplied(entry.Position, status, reply);
        return true;
    }

    private void RespondToCallers(TimeSpan now)
    {
        _proposed.SendResponses(now);
        Gate.AfterApplying(_raft, AppliedIndex, !_condition.MayShow, now);
        _reader.CompleteReads(now);
    }

    /// <summary>Lets each component act on the new state. A component may propose its own entries, begin a save, or release what is no longer needed.</summary>
    private void TickComponents(TimeSpan now)
    {
        _proposer.OnApplied(now);
        TickMachines(now);
        if (!_gaps.KeepsAllFiles) _pages?.SweepIfDue(now);
        TickStore(now);
        _freeSpace.Tick(now);
        _installs?.Tick(now);
        if (!_gaps.KeepsAllFiles) SaveIfDue(now);
        ReportResources(now);
        Archive?.Tick(AppliedIndex, isTrusted: !_condition.IsStateUntrusted && !_applier.LacksData, now);
        if (!_gaps.KeepsAllFiles) _raft.Compact(Archive?.DroppableThrough(AppliedIndex, now) ?? AppliedIndex);
        SettledIndex = AppliedIndex;
        Lag.Tick(AppliedIndex, IsFilling, now);
        Membership committed = _raft.MembershipAt(_raft.CommitIndex);
        if (committed != _reportedMembers && !committed.IsInitial) _ports.Observer.OnEvent(new MembersCommitted(_reportedMembers = committed));
    }

    private void TickMachines(TimeSpan now)
    {
        if (Machines is null) return;
        if (Machines.NextToCatchUp is { } replica) _timer.CatchUp(replica, AppliedIndex);
        Machines.Tick(_applier.AppliedEntry, now);
        _ownSession.CompleteAccepted(now);
        if (Machines.Set.Replicas.IsEmpty) return;
        bool mayAddData = _condition.MayPropose && !_freeSpace.BlocksGrowth(_pendingWrites.Bytes) && !IsOutgrown;
        _services!.Tick(_applier.Applied, mayAddData, _machineHolder!.SkippedTime is { } skipped ? ServiceTimeAt(now).Add(skipped) : null, now);
    }

    private void TickStore(TimeSpan now)
    {
        Authentication.Tick(_condition.MayPropose && !_freeSpace.IsUnwritable(now), now);
        _fullDisks.Tick(_freeSpace.IsOwnDiskFull(0), _freeSpace.IsUnwritable(now), Memory.Budget, now);
        CredentialSharing.Tick(now);
        Memory.Tick(IsOutgrown, now);
        _quotas.Tick();
        _memoryTrimmer?.Tick(_freeSpace.IsOwnDiskFull(0), now);
        _pages?.Tick(now);
        _storeMaintenance?.Tick(_applier.Applied, _condition.MayPropose, Memory.HistoryBytesMax, _freeSpace.HistoryBytesMax, now);
    }

    private void SaveIfDue(TimeSpan now)
    {
        if (!IsStoreReleased) _offers?.Tick(now);

        // A node that is low on disk space may need a save before it can be elected and finish its replay.
        if (_freeSpace.IsLow || Machines?.IsReplayUnverified(AppliedIndex) != true) _saves.Tick(now);
    }

    private void ReportResources(TimeSpan now) => _raft.OnResources(
        new NodeResources
        {
            IsStorageFull = _freeSpace.IsLogFull,
            OthersHaveFreeSpace = _fullDisks.OthersHaveFreeSpace,
            IsFreeSpaceLow = _freeSpace.WasLow,
            RetainedLogBytes = _freeSpace.RetainedLogBytes,
            BacklogRule = _freeSpace.BacklogRule,
            IsSaving = _saves.IsSaving,
            IsStateCorrupted = _pages is { IsCorrupted: true },
            IsStateUnavailable = Machines is { HasHaltedDurableReplica: true },
            StateBytes = (_storeMaintenance?.StateBytes ?? 0) + (Machines?.StateBytes ?? 0),
        },
        now);

    private void CheckInvariants()
    {
        Invariant.Holds(AppliedIndex <= _raft.CommitIndex, "only committed entries are applied", AppliedIndex, _raft.CommitIndex);
        Invariant.Holds(_raft.Log.Base.Index <= AppliedIndex, "only applied entries are compacted (K3)", _raft.Log.Base, AppliedIndex);
        int waiting = _proposer.Count + _forwarder.Count + _proposed.Count;
        Invariant.Holds(_pendingWrites.Count == waiting, "each pending write is queued, forwarded or proposed (S3)", _pendingWrites.Count, waiting);
    }

    /// <returns>True if the role, the term or the leader has changed.</returns>
    private bool ReportEvents()
    {
        bool hasChanged = false;
        foreach (NodeEvent happened in _raft.Effects.Events)
        {
            hasChanged |= happened is RoleChange;
            _ports.Observer.OnEvent(happened);
        }

        _raft.Effects.Events.Clear();
        return hasChanged;
    }

    /// <summary>
    /// Responds to the requests that were waiting in the old term. That is necessary even if leadership was lost and regained within one pass.
    /// </summary>
    private void EndTerm(TimeSpan now)
    {
        _proposed.OnTermEnded(now);
        _forwarder.OnTermEnded(now);
        _reader.OnTermEnded(now);
        if (!_raft.Leader.IsNone) _ownSession.OnLeaderKnown(now);
    }
}
