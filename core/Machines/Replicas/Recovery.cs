using DEngine.Core.Persistence;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Durable;
using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>
/// Brings a replica back into service. It is created when the replica halts or is restored from a snapshot, and dropped when the replica runs again. Use it
/// only on the event loop.
/// <para>
/// A halted replica builds a state from an image (a serialized state), its own or a peer's. It then catches up by executing the steps, that is, the
/// commands and other work from the log, since that image. The files of a durable state machine may already contain steps that the node has not
/// reached. In that case a third stage, replaying, follows: each step is matched with its record in the files instead of being executed, until the
/// node has caught up with the files (U15). A failure in any stage halts the replica again, within the same recovery.
/// </para>
/// <para>
/// Changed code must not change what callers were told (U18). So a running replica also enters a catch-up when it reaches a step that another build has
/// executed. It executes such a step only once the journal has a later agreed hash, and runs again only if it has the same hash. Otherwise it needs a
/// peer's state, or an operator's adoption.
/// </para>
/// </summary>
internal sealed class Recovery(Replica replica, StateMachineSet set)
{
    /// <summary>The failing commands that a salvage (an offline, last-resort backup) skips, although the log has no request to skip them.</summary>
    private readonly HashSet<long> _skippedBySalvage = [];

    /// <summary>A peer's state that has arrived, and has not been built yet.</summary>
    private MachineImage? _fetched;
    private bool _wantsRebuild;
    private bool _hasReloadFailed;

    /// <summary>Whether an offline tool accepts the files even if they do not match the log.</summary>
    private bool _adoptsFiles;

    /// <summary>The current attempt to execute the journal, or null if the replica is halted or replaying.</summary>
    public CatchUp? CatchUp { get; private set; }

    /// <inheritdoc cref="Replica.IsReplaying"/>
    public bool IsReplaying { get; private set; }

    public bool IsHalted => CatchUp is null && !IsReplaying;

    /// <summary>The I/O error that halted the replica if it may be transient, and otherwise null.</summary>
    public IOException? TransientFailure { get; set; }

    /// <summary>Whether this application gives a stored member a default that differs from the cluster's. If so, the replica must not run.</summary>
    public bool HasChangedDefault { get; set; }

    public bool CanRun =>
        replica.Code is { HotReloadProblem: null } code && code.Version >= replica.Record.Code.Version && !HasChangedDefault && !IsBuildDisproved;

    /// <inheritdoc cref="Replica.WantsPeerState"/>
    public bool WantsPeerState => IsIdle && CanRun && !replica.Cancellation.HasStopped
        && (!(_wantsRebuild || TransientFailure is DiskFullException) || IsLastGoodStateLost);

    /// <inheritdoc cref="Replica.MayRetry"/>
    public bool MayRetry => IsIdle && TransientFailure is not null && !_wantsRebuild;

    public bool HasStepsToTake => CatchUp is { } catchUp && (catchUp.HasNext ? MayTakeNext(catchUp) : replica.IsVerified) && !WaitsForThread(catchUp);

    /// <inheritdoc cref="Replica.IndexAwaitingHash"/>
    public long IndexAwaitingHash => CatchUp is { HasNext: true, Next: var next } catchUp && AwaitsHash(next, catchUp) ? next.Index : 0;

    /// <inheritdoc cref="Replica.UnconfirmedIndex"/>
    public long UnconfirmedIndex { get; private set; }

    private ReplicaHistory History => replica.History;

    /// <summary>Whether this build has given other results than the build in effect. With a peer's state, it would serve wrong results again.</summary>
    private bool IsBuildDisproved => replica.CodeFault is { Kind: HaltKind.Differs } && !replica.HasBuildInEffect;

    /// <summary>Whether the replica is halted, is not building a state, and has no peer's state to build.</summary>
    private bool IsIdle => IsHalted && _fetched is null && replica.Job is not MachineJob.Build;

    /// <summary>Whether the snapshot cannot be read back, so that the replica must not wait for a rebuild from it.</summary>
    private bool IsLastGoodStateLost => History.Image is null && _hasReloadFailed;

    public bool Uses(MachineImage image) => image == _fetched;

    /// <summary>Abandons the catch-up or the replay.</summary>
    public void OnHalted() => (CatchUp, IsReplaying) = (null, false);

    /// <summary>Begins to catch up from the state that the replica has now, which contains every step before the given entry.</summary>
    public void ContinueAt(long index) => CatchUp = new CatchUp(History.Journal, index - 1, set.Node, _skippedBySalvage, _adoptsFiles);

    /// <inheritdoc cref="Replica.StopUnconfirmed"/>
    public void StopUnconfirmed(long index)
    {
        UnconfirmedIndex = index;
        replica.Stop();
    }

    public void OnFetched(MachineImage image)
    {
        if (WantsPeerState) _fetched = image;
    }

    /// <inheritdoc cref="Replica.Rebuild"/>
    public void Rebuild()
    {
        (_wantsRebuild, UnconfirmedIndex) = (true, 0);
        if (!IsHalted) replica.Stop();
    }

    /// <inheritdoc cref="Replica.AdoptFiles"/>
    public void AdoptFiles()
    {
        _adoptsFiles = true;
        Rebuild();
    }

    /// <inheritdoc cref="Replica.TrySkipForSalvage"/>
    public bool TrySkipForSalvage(long index)
    {
        if (!_skippedBySalvage.Add(index)) return false;
        Rebuild();
        return true;
    }

    /// <inheritdoc cref="Replica.Restore"/>
    public void Restore(PartRestore? part, long index)
    {
        if (replica.HaltsForChangedDefault(index) || (part is not null && replica.HaltsAsOutdated(replica.Record.Code.Version, index)))
        {
            part?.Dispose();
        }
        else if (part is { HasSteps: true } || replica.Backlog is { IsBusy: true })
        {
            // A state machine whose thread has yet to return is rebuilt from the snapshot later.
            part?.Dispose();
            replica.Stop();
            Rebuild();
        }
        else if (part is { Header.Files: { } files } && replica.Code is { } code)
        {
            replica.Stop();
            IsReplaying = true;
            OpenFiles(code, files, part.Header.Index);
            ResumeIfReplayed(index);
        }
        else if ((part?.Failure ?? TryRestore(part?.State, index)) is { } failure)
        {
            HaltUnreadable(index, failure);
        }
        else
        {
            // Until a checkpoint references the new directory, a restart would build the state again.
            replica.WantsSnapshot |= replica.IsSavedByReference;
            replica.Resume(index);
        }
    }

    /// <summary>Returns the next job of a halted replica, or null if it has to wait.</summary>
    /// <param name="snapshot">The node's newest snapshot, or none if there is none or it must not be read now.</param>
    public MachineJob? NextJob(SnapshotId snapshot)
    {
        History.Image ??= History.InitialImageIfNeverSaved(replica.Record);
        if (replica.Backlog is { IsBusy: true }) return null;
        if (_fetched is { } fetched && !HasChangedDefault && fetched.Index <= set.PublishedIndex)
        {
            _fetched = null;
            return BuildFrom(fetched);
        }

        long baseIndex = History.BaseIndex;
        if (History.Image is null) return snapshot.Last.Index == baseIndex ? new MachineJob.ReadFromSnapshot(set.Images, replica.Prefix, baseIndex) : null;
        if (!_wantsRebuild || !CanRun) return null;
        _wantsRebuild = false;
        return BuildFrom(History.Image);
    }

    public void OnJobDone(MachineJob job)
    {
        if (job is MachineJob.ReadFromSnapshot) _hasReloadFailed = job.Failure is not null;
        switch (job)
        {
            case MachineJob.ReadFromSnapshot { Failure: null, Image: { } image } reload when History.Image is null && reload.SnapshotIndex == History.BaseIndex:
                History.Prepend(image, reload.Steps);
                break;
            case MachineJob.Build { Failure: ImageLostException } lost:
                _wantsRebuild |= lost.Image == History.Image;
                break;
            case MachineJob.Build build when build.Image.Index >= History.BaseIndex && !HasChangedDefault:
                OnBuilt(build);
                break;
        }
    }

    /// <inheritdoc cref="Replica.CatchUp"/>
    public void TakeStep(CatchUp catchUp)
    {
        if (catchUp.HasNext)
        {
            MachineStep step = catchUp.TakeNext();
            if (NeedsConfirmation(step, catchUp)) replica.SetProvisionalIndex(catchUp.UnconfirmedIndex = step.Index);
            replica.ExecuteInCatchUp(step, catchUp);
        }
        else if (catchUp.AdoptedIndex == 0 && catchUp.Archive.Fault is { } unconfirmed)
        {
            replica.Halt(unconfirmed);
        }
        else if (catchUp.UnconfirmedIndex > 0)
        {
            // No hash has confirmed the results, so a restart must not find them in a durable state machine's files and serve them.
            replica.Code?.Durable?.MarkDiverged(catchUp.UnconfirmedIndex);
            StopUnconfirmed(catchUp.UnconfirmedIndex);
        }
        else if (AreFilesAhead())
        {
            (CatchUp, IsReplaying) = (null, true);
        }
        else if (replica.TryPublish(set.PublishedIndex))
        {
            replica.WantsSnapshot |= replica.Fault is not null || UnconfirmedIndex > 0 || !(replica.MayBeRolledBack || replica.IsDisputed);
            if (replica.RedefinedIndex > 0) replica.RedefinedIndex = Math.Max(replica.RedefinedIndex, set.PublishedIndex);
            replica.Resume(set.PublishedIndex);
        }
    }

    /// <inheritdoc cref="Replica.ResumeWithBacklog"/>
    public void ResumeWithBacklog()
    {
        if (replica is not { Fault: null, Backlog: { Running: { } running } backlog }) return;
        if (CatchUp is not { UnconfirmedIndex: 0, AdoptedIndex: 0 } catchUp || catchUp.Archive.Has(running.Index) || catchUp.Archive.Fault is not null) return;
        if (History.Journal.From(catchUp.Position).Any(step => step.IsOperatorDecision || replica.IsOfAnotherBuild(step))) return;
        while (catchUp.HasNext) backlog.Add(new PendingStep(catchUp.TakeNext(), catchUp, Lock: null));
        replica.Resume(running.Index);
    }

    /// <summary>Ends the recovery if the node has reached the last step that the files contain.</summary>
    public void ResumeIfReplayed(long index)
    {
        if (!IsReplaying || AreFilesAhead()) return;
        replica.WantsSnapshot |= History.Image is not null || NeedsCheckpoint();
        replica.Resume(index);
    }

    /// <summary>Commands may queue behind each other. What any other step does, and whether the catch-up may end, depends on their results.</summary>
    private bool WaitsForThread(CatchUp catchUp) => replica.Backlog is { IsEmpty: false } backlog
        && !(catchUp is { HasNext: true, Next.Kind: StepKind.Command } && backlog.Count < 2 * StepBacklog.BatchStepsMax);

    /// <summary>An operator's decision cancels the open comparisons, so it waits for those that can confirm the steps before it.</summary>
    private bool MayTakeNext(CatchUp catchUp) => catchUp.Next is var next && !AwaitsHash(next, catchUp)
        && (!next.IsOperatorDecision || catchUp.UnconfirmedIndex == 0 || replica.IsVerified);

    /// <summary>An archive gets no further hashes. So its steps are executed unless they would change files, which gives a more specific error.</summary>
    private bool AwaitsHash(in MachineStep step, CatchUp catchUp) => NeedsConfirmation(step, catchUp) && (catchUp.Archive.Has(step.Index)
        ? step.Index >= replica.HashedIndex && replica.Code?.Durable is not null
        : step.Index >= replica.HashedIndex || MayHaveLastCopy(step.Index));

    /// <summary>
    /// Returns whether a wrong result could destroy the last copy of the state, because changes to a durable state machine's files cannot be undone. If all
    /// nodes restart with another build, this is true at least for the last one to announce it.
    /// </summary>
    private bool MayHaveLastCopy(long index) => replica.IsSavedByReference && History.Image is not { Header.Files: null } && !set.Node.IsNone
        && (replica.LoggedBuild != replica.Code?.Build || !set.Registry.Announcements.Keys.Any(node => HasResultOf(new NodeId(node), index)));

    /// <summary>Returns whether a peer has had the build in effect since before an entry, and has not halted.</summary>
    private bool HasResultOf(NodeId peer, long index) => peer != set.Node && !replica.Record.Halts.ContainsKey(peer.Value)
        && set.Registry.BuildOf(replica.Name, peer) == replica.BuildInEffect && set.BuildIndexOf(peer, replica.Name) < index;

    /// <summary>A step that an operator has overruled, or that a durable state machine's files contain already, needs no confirmation.</summary>
    private bool NeedsConfirmation(in MachineStep step, CatchUp catchUp) => replica.IsOfAnotherBuild(step)
        && step.Index >= catchUp.AdoptedIndex && !catchUp.Skips(step.Index) && replica.Code?.Durable?.Replay is not { IsAhead: true };

    /// <summary>
    /// Returns whether a power loss could remove steps from the files that this build cannot execute again. A checkpoint flushes them, but it must not save the
    /// state of another state machine that a rollback has to replay.
    /// </summary>
    private bool NeedsCheckpoint() => History.StepsAfter(History.BaseIndex).Any(step => replica.IsOfAnotherBuild(step))
        && !Array.Exists(set.Replicas.ToArray(), static other => !other.IsSavedByReference && (other.MayBeRolledBack || other.IsDisputed));

    private bool AreFilesAhead() => replica.Code?.Durable?.Replay?.Next is not null;

    private MachineJob.Build? BuildFrom(MachineImage image) => replica.Code is { } code ? new MachineJob.Build(code, image) : null;

    private void OnBuilt(MachineJob.Build build)
    {
        MachineImage image = build.Image;
        Invariant.Holds(IsHalted, "only a halted replica's state is replaced (U8)", replica.Name, IsReplaying);
        Invariant.Holds(replica.Backlog is not { IsBusy: true }, "a state is not replaced while its thread uses it (U21)", replica.Name, image.Index);
        Invariant.Holds(image.Index <= set.PublishedIndex, "a rebuilt replica is not ahead of its node (U8)", image.Index, set.PublishedIndex);
        if (image.Header.Files is null && (build.Failure ?? build.Code.TryRestore(build.Take(), image.Index)) is { } failure)
        {
            // If a peer's state is unusable here, the original cause of the halt is still the one to report.
            if (image == History.Image || replica.Fault is null) HaltUnreadable(image.Index, failure);
            return;
        }

        replica.ContinueFrom(image.Header);
        (History.Image, _wantsRebuild, _fetched) = (image, false, null);
        CatchUp = new CatchUp(History.Journal, image.Index, set.Node, _skippedBySalvage, _adoptsFiles);
        if (image.Header.Files is { } files) OpenFiles(build.Code, files, image.Index);
    }

    /// <summary>Opens the directory that a checkpoint references, and halts if its files cannot be used.</summary>
    private void OpenFiles(NamedStateMachine code, StateReference files, long checkpointIndex)
    {
        MachineStep? adoption = CatchUp?.Adoption;
        bool isAdopted = adoption is not null || _adoptsFiles;
        try
        {
            long divergedIndex = code.Open(files, isAdopted);
            replica.SetProvisionalIndex(code.Durable?.ProvisionalIndex ?? 0);
            if (divergedIndex > (CatchUp?.AdoptedIndex ?? 0)) replica.Halt(ReplicaChecks.StateDiffersAt(divergedIndex, CatchUp?.Archive));
            else if (isAdopted) replica.ReplyHash = code.Durable?.Adopt(adoption, isForced: _adoptsFiles) ?? replica.ReplyHash;
        }
        catch (Exception failure) when (set.IsIsolating)
        {
            HaltUnreadable(checkpointIndex, failure);
        }
    }

    private Exception? TryRestore(IStateRestore? state, long index)
    {
        if (set.IsIsolating) return replica.Code?.TryRestore(state, index);
        replica.Code?.Restore(state, index);
        return null;
    }

    private void HaltUnreadable(long index, Exception failure) =>
        replica.Halt(HaltKind.Restore, index, $"the application's code cannot read the state as of entry {index} ({MachineFault.Quote(failure)})", failure);
}
