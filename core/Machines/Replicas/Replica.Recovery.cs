using DEngine.Core.Persistence;
using DEngine.Core.StateMachine.Control;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Replicas;

/// <content>The way back from a halt: a state is built from an image, its own or a peer's, and takes the steps since.</content>
internal sealed partial class Replica
{
    /// <summary>The commands that the state under way has left out.</summary>
    private readonly HashSet<long> _skipped = [];

    /// <summary>The failing commands that a salvage skips, although the log has no order to skip them.</summary>
    private readonly HashSet<long> _skippedBySalvage = [];

    /// <summary>Its last good state, from a halt until it has saved a newer one; null: that is in the snapshot.</summary>
    private MachineImage? _image;
    private MachineImage? _fetched;
    private ArchivedCommands _archived = new([]);
    private MachineJob? _job;
    private bool _wantsRebuild;
    private bool _hasFailedToRecall;
    private bool _hasChangedDefault;
    private int _next;

    /// <summary>The I/O error that halted the replica if it may be transient, and otherwise null.</summary>
    private IOException? _transientFailure;

    /// <summary>Whether an offline tool accepts the files even if they do not match the log.</summary>
    private bool _adoptsFiles;

    /// <summary>What was agreed before this entry no longer binds this replica: an operator has chosen its state.</summary>
    private long _adoptedAt;

    /// <summary>The state that the journal of a halted replica follows; null: it has not been read yet.</summary>
    public MachineImage? LastGoodState => _image;

    /// <summary>A job of its own is with the snapshots' thread.</summary>
    public bool IsBusy => _job is not null;

    /// <summary>It can run the code, and has no state of its own to try.</summary>
    public bool WantsPeerState => _phase == Phase.Halted && CanRun && _fetched is null && _job is not MachineJob.Build
        && (!(_wantsRebuild || _transientFailure is DiskFullException) || IsLastGoodStateLost);

    /// <summary>Whether the replica halted for an I/O error that may be transient, so that <see cref="Rebuild"/> is worth another attempt.</summary>
    public bool MayRetry => _phase == Phase.Halted && _transientFailure is not null && !_wantsRebuild && _fetched is null && _job is not MachineJob.Build;

    /// <summary>It is building a state, or is about to.</summary>
    public bool IsRecovering => !IsRunning && CanRun && !WantsPeerState;

    public bool HasStepsToTake => _phase == Phase.CatchingUp && (_next < _journal.Count || IsVerified);

    /// <summary>How many steps of the journal a state that was built anew has taken; null: the replica has no such state.</summary>
    public (int Taken, int Count)? Steps => _phase == Phase.CatchingUp ? (_next, _journal.Count) : null;

    private bool CanRun => code is { HotReloadProblem: null } && code.Version >= Record.Code.Version && !_hasChangedDefault;

    /// <summary>It cannot read its snapshot back, so it must not wait for a rebuild from that.</summary>
    private bool IsLastGoodStateLost => _image is null && _hasFailedToRecall;

    /// <summary>No snapshot has a part of it, so its journal begins at the initial state.</summary>
    private bool WasNeverSaved => !Record.IsUsed || _journalAfter == 0;

    /// <summary>Whether it may still read an image.</summary>
    public bool Uses(MachineImage image) => image == _image || image == _fetched || image == Offer || image == (_job as MachineJob.Build)?.Image;

    /// <summary>Halts it if this program gives a member another default than the cluster. Call it when the cluster's defaults may have grown.</summary>
    public bool HaltsForChangedDefault(long index)
    {
        // Code that is too old halts for that reason.
        string? difference = code?.Version >= Record.Code.Version ? code.Defaults?.DifferenceFrom(Record.Code.Defaults) : null;
        if (difference is not null) Halt(HaltKind.ChangedDefault, index, difference);
        return _hasChangedDefault = difference is not null;
    }

    /// <summary>The next work for the snapshots' thread; null: there is none, or one is under way.</summary>
    /// <param name="snapshot">The node's newest; none: it has none, or must not read it now.</param>
    public MachineJob? BeginJob(SnapshotId snapshot)
    {
        if (_job is not null) return null;
        if (_phase != Phase.Halted) return _job = BeginHash() ?? BeginOffer() ?? BeginSizing();
        if (_image is null && WasNeverSaved) _image = MachineImage.Initial(_journalAfter);
        if (_fetched is { } fetched && !_hasChangedDefault && fetched.Index <= set.PublishedIndex)
        {
            _fetched = null;
            return _job = new MachineJob.Build(code!, fetched);
        }

        if (_image is null) return snapshot.Last.Index == _journalAfter ? _job = new MachineJob.Recall(set.Images, Prefix, _journalAfter) : null;
        if (!_wantsRebuild || !CanRun) return null;
        _wantsRebuild = false;
        return _job = new MachineJob.Build(code!, _image);
    }

    /// <returns>False: the job was another replica's, or is void.</returns>
    public bool OnJobDone(MachineJob job)
    {
        if (job != _job) return false;
        _job = _sizing = null;
        if (job is MachineJob.Read { Failure: null } read && code!.Durable is not { IsOpen: true }) code.Bytes = read.Bytes;
        if (job is MachineJob.Recall) _hasFailedToRecall = job.Failure is not null;
        switch (job)
        {
            case MachineJob.Read { Written: not null } offer:
                OnOfferRead(offer);
                break;
            case MachineJob.Read hash:
                OnHashed(hash);
                break;
            case MachineJob.Recall { Failure: null, Image: { } image } recall when _image is null && recall.SnapshotIndex == _journalAfter:
                _journal.Prepend(recall.Steps);
                (_image, _journalAfter) = (image, image.Index);
                break;
            case MachineJob.Build { Failure: ImageLostException } lost:
                _wantsRebuild |= lost.Image == _image;
                break;
            case MachineJob.Build build when build.Image.Index >= _journalAfter && !_hasChangedDefault:
                OnBuilt(build);
                break;
        }

        return true;
    }

    public void OnFetched(MachineImage image)
    {
        if (WantsPeerState) _fetched = image;
    }

    /// <summary>Takes one step of the journal, or runs again when none is left. Call it between runs, while <see cref="HasStepsToTake"/>.</summary>
    public void CatchUp()
    {
        Invariant.Holds(HasStepsToTake && _next >= 0, "a replica that catches up has every step, and runs only when it is verified (U8)", _phase, _next);
        if (_next < _journal.Count)
        {
            Execute(_journal[_next++], reply: null);
            return;
        }

        if (_adoptedAt == 0 && _archived.Fault is { } unconfirmed)
        {
            Halt(unconfirmed);
            return;
        }

        _phase = code!.Durable?.Replay?.Next is null ? Phase.Running : Phase.Replaying;
        _skipped.Clear();
        Publish(set.PublishedIndex);
        if (!IsRunning) return;
        WantsSnapshot = true;
        if (RedefinedIndex > 0) RedefinedIndex = Math.Max(RedefinedIndex, set.PublishedIndex);
        code.OnReplaced();
        OnRunning(set.PublishedIndex);
    }

    /// <summary>Begins again from the last good state, because an operator has changed what the journal means, or to retry after an I/O error.</summary>
    public void Rebuild()
    {
        _wantsRebuild = true;
        if (_phase is Phase.CatchingUp or Phase.Replaying) Stop();
    }

    /// <summary>For a tool that has no other copy of the state: rebuilds from the files as they are, as if an operator had adopted them.</summary>
    public void AdoptFiles()
    {
        _adoptsFiles = true;
        Rebuild();
    }

    /// <summary>For a salvage: rebuilds without the command at the given entry, as if an operator had skipped it.</summary>
    /// <returns>False if the salvage has skipped that entry already.</returns>
    public bool TrySkipForSalvage(long index)
    {
        if (!_skippedBySalvage.Add(index)) return false;
        Rebuild();
        return true;
    }

    /// <summary>For a salvage: makes the backup contain the initial state in place of a state that cannot be read.</summary>
    public void DiscardState()
    {
        _journal.Clear();
        (_image, _journalAfter, _next) = (MachineImage.Initial(set.PublishedIndex), set.PublishedIndex, 0);
    }

    /// <summary>Runs again if the node has reached the last step that the files contain.</summary>
    private void ResumeIfReplayed(long index)
    {
        if (!IsReplaying || code!.Durable!.Replay!.Next is not null) return;
        _phase = Phase.Running;
        WantsSnapshot |= _image is not null;
        code.OnReplaced();
        OnRunning(index);
    }

    /// <summary>Opens the directory that a checkpoint references, and halts if its files cannot be used.</summary>
    /// <param name="header">From the checkpoint.</param>
    /// <param name="adoption">The newest step after the checkpoint that has adopted this node's state, or null.</param>
    private void OpenFiles(ImageHeader header, MachineStep? adoption)
    {
        bool isAdopted = adoption is not null || _adoptsFiles;
        try
        {
            long divergedIndex = code!.Open(header.Files!.Value, isAdopted);
            if (divergedIndex > _adoptedAt) HaltDiverged(divergedIndex);
            else if (isAdopted) _replies = code.Durable!.Adopt(adoption, isForced: _adoptsFiles) ?? _replies;
        }
        catch (Exception failure) when (set.IsIsolating)
        {
            HaltUnreadable(header.Index, failure);
        }
    }

    private void OnRunning(long index)
    {
        if (Fault is not null) set.Tell(new MachineResumed(name, index));
        (Fault, _saveFailures) = (null, 0);
        set.HasNews = true;
        TellOutage();
    }

    private void OnBuilt(MachineJob.Build build)
    {
        Invariant.Holds(_phase == Phase.Halted, "only a halted replica's state is replaced (U8)", name, _phase);
        Invariant.Holds(build.Image.Index <= set.PublishedIndex, "a replica is not built ahead of its node (U8)", build.Image.Index, set.PublishedIndex);
        bool isInFiles = build.Image.Header.Files is not null;
        if (!isInFiles && (build.Failure ?? code!.TryRestore(build.Take(), build.Image.Index)) is { } failure)
        {
            // A peer's state that is of no use here does not change why this one has halted.
            if (build.Image == _image || Fault is null) HaltUnreadable(build.Image.Index, failure);
            return;
        }

        (_phase, _image, _replies, _wantsRebuild, _fetched) = (Phase.CatchingUp, build.Image, build.Image.Header.Replies, false, null);
        _next = _journal.CountUpTo(_image.Index);
        _skipped.Clear();
        _skipped.UnionWith(_skippedBySalvage);
        _adoptedAt = 0;
        _archived = new ArchivedCommands(_journal.From(_next));
        MachineStep? adoption = null;
        foreach (MachineStep step in _journal.From(_next))
        {
            if (step.Kind == StepKind.Skip && step.Subject > _image.Index) _skipped.Add(step.Subject);
            if (IsOwnAdoption(step)) (_adoptedAt, adoption) = (step.Index, step);
        }

        if (_adoptsFiles) _adoptedAt = long.MaxValue;
        if (isInFiles) OpenFiles(_image.Header, adoption);
    }

    private void HaltUnreadable(long index, Exception failure) =>
        Halt(HaltKind.Restore, index, $"the application's code cannot read the state as of entry {index} ({MachineFault.Quote(failure)})", failure);

    private void OnOverruled(in MachineStep step)
    {
        DropChecks();
        DropOffer();
        if (step.Index < _adoptedAt || (step.Kind == StepKind.Skip && _skipped.Contains(step.Subject))) return;
        if (step.Kind == StepKind.Adopt && _archived.Has(step.Index)) return;
        if (IsOwnAdoption(step))
        {
            WantsSnapshot = true;
            _ = code!.Durable?.Pass(step, _replies);
            return;
        }

        if (step.Kind == StepKind.Skip) Halt(HaltKind.Overruled, step.Index, $"it has applied entry {step.Subject}, which an operator has skipped");
        else Halt(HaltKind.Overruled, step.Index, $"an operator has chosen the state of node {step.Subject} at entry {step.Index}");
    }
}
