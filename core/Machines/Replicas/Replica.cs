using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using DEngine.Core.Persistence;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Durable;
using DEngine.Core.StateMachine.Locks;
using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Replicas;

/// <summary>
/// This node's copy of one state machine. A fault in the application's code halts the replica, and nothing else (U5). Use it only on the event loop.
/// <para>
/// The replica receives its work from the log as steps, such as commands and digest checks, and keeps them in a journal. It either runs or has a
/// <see cref="Recovery"/>, which rebuilds it from its <see cref="ReplicaHistory"/> or from a peer's state. The work that needs the application's code
/// is in <see cref="StepExecutor"/>, <see cref="ReplicaChecks"/> and <see cref="ReplicaCaptures"/>. A database executes its steps later, from a
/// <see cref="StepBacklog"/>.
/// </para>
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "MachineManager disposes of a job when it has finished.")]
internal sealed class Replica
{
    /// <summary>A capture waits for this many batches, which are enough for the backlog of a database that keeps up with its callers.</summary>
    private const int CaptureBatchesMax = 8;

    private readonly StateMachineSet _set;

    // These three are null if this application does not have the state machine's code.
    private readonly StepExecutor? _executor;
    private readonly ReplicaChecks? _checks;
    private readonly ReplicaCaptures? _captures;

    private Recovery? _recovery;
    private bool _hasReportedOutage;
    private LockView? _reportedLock;
    private WriteLock? _lockBeforeEntry;

    /// <summary>The status of the schema while the backlog has steps.</summary>
    private SchemaStatus? _schema;

    /// <summary>The cached value of <see cref="Builds"/>, and the <see cref="StateMachineSet.Changes"/> for which it is valid.</summary>
    private (int? Changes, (ulong Logged, ulong InEffect) Value) _builds;

    /// <summary>The newest entry whose effect in the state is provisional, or 0 if there is none.</summary>
    private long _provisionalIndex;

    /// <param name="name">The name of the state machine.</param>
    /// <param name="code">The state machine's code, or null if this application does not have it.</param>
    /// <param name="set">The set that the replica belongs to.</param>
    public Replica(string name, NamedStateMachine? code, StateMachineSet set)
    {
        (Name, Code, _set) = (name, code, set);
        Prefix = MachineName.ToPrefix(name);
        Record = set.Registry.RecordOf(name);
        Cancellation = new ReplicaCancellation(this, set);
        if (code is null) return;
        _checks = new ReplicaChecks(this, code, set);
        _executor = new StepExecutor(this, code, _checks, set);
        _captures = new ReplicaCaptures(this, code, set);
    }

    public string Name { get; }

    public byte[] Prefix { get; }

    /// <summary>The state machine's code, or null if this application does not have it.</summary>
    public NamedStateMachine? Code { get; }

    public MachineRecord Record { get; set; }

    public ReplicaHistory History { get; private set; } = new(baseIndex: 0);

    /// <summary>The steps that the state does not contain yet, or null if the state machine has no thread of its own.</summary>
    public StepBacklog? Backlog { get; private set; }

    public ReplicaCancellation Cancellation { get; }

    /// <summary>The hash of all replies so far, which replicas compare.</summary>
    public ulong ReplyHash { get; set; }

    /// <summary>Whether the state is that of the last entry applied, or will be when its <see cref="Backlog"/> is empty.</summary>
    public bool IsRunning => _recovery is null;

    /// <summary>
    /// Whether the files of a durable state machine contain steps that the node has not reached. As the node applies each of them, it is matched with
    /// its record in the files instead of being executed again (U15).
    /// </summary>
    public bool IsReplaying => _recovery is { IsReplaying: true };

    /// <summary>Whether the replica is building a state, or is about to.</summary>
    public bool IsRecovering => _recovery is { CanRun: true, WantsPeerState: false };

    /// <summary>Whether the replica is halted, can run the code, and has no state of its own to try.</summary>
    public bool WantsPeerState => _recovery is { WantsPeerState: true };

    /// <summary>Whether the replica halted for an I/O error that may be transient, so that <see cref="Rebuild"/> is worth another attempt.</summary>
    public bool MayRetry => _recovery is { MayRetry: true };

    public bool HasStepsToTake => _recovery is { HasStepsToTake: true };

    /// <summary>The index of the next step if another build has executed it and the replica cannot confirm it yet, and otherwise 0.</summary>
    public long IndexAwaitingHash => _recovery?.IndexAwaitingHash ?? 0;

    /// <summary>
    /// The index of another build's step whose effect this replica could not confirm, so that it needs a peer's state, or 0 if there is none.
    /// </summary>
    public long UnconfirmedIndex => _recovery?.UnconfirmedIndex ?? 0;

    /// <summary>The <see cref="StateMachineSet.AbandonedTerm"/> once it is known that no caller has seen the effect of its last entries.</summary>
    public long? UnseenTerm { get; set; }

    /// <inheritdoc cref="MachineRegistry.BuildOf"/>
    public ulong LoggedBuild => Builds.Logged;

    /// <inheritdoc cref="MachineRegistry.BuildInEffect"/>
    public ulong BuildInEffect => Builds.InEffect;

    /// <summary>Whether this application has the <see cref="BuildInEffect"/>, or no build is known.</summary>
    public bool HasBuildInEffect => BuildInEffect == 0 || BuildInEffect == Code?.Build;

    /// <summary>
    /// Whether the state contains a command that this node has applied with another build than the leader, and that no agreed hash has confirmed since. A
    /// provisional replica serves queries, but it never replies to a command, outvotes another replica, or sends its state to one (U18).
    /// </summary>
    public bool IsProvisional => _provisionalIndex > 0;

    /// <summary>Whether the replica is provisional, and the newest check cannot confirm it.</summary>
    public bool NeedsCheck => IsProvisional && (Record.Comparison.CheckIndex <= _provisionalIndex || (IsConfirmedByState && !Record.Comparison.IsWithState));

    /// <summary>The index of the newest step that <see cref="DependsOnBuild"/>, or 0 if this process has received none.</summary>
    public long BuildDependentIndex { get; private set; }

    /// <summary>Whether the cluster hashes the state. If it does not, the hash of the replies confirms the effect of commands.</summary>
    public bool IsConfirmedByState => HasShape && (Code!.Service is not null || Record.Code.Version > 0);

    /// <summary>The index of the newest check or failed command whose agreed hash can confirm the effect of the steps before it.</summary>
    public long HashedIndex => Math.Max(
        IsConfirmedByState ? History.StateAgreedIndex : History.RepliesAgreedIndex,
        _set.Registry.FindMajorityFailure(Record) is { Digest: not MachineFault.NoDigest } failure ? failure.Index : 0);

    /// <summary>Whether this release has a version that the cluster does not use yet, so that the previous release may still have to read the data.</summary>
    public bool MayBeRolledBack => Record.IsUsed && Code?.Version > Record.Code.Version;

    /// <summary>
    /// Whether the node's snapshots contain the last saved state and the steps since, as they do during a halt, instead of the current state.
    /// </summary>
    public bool KeepsSavedState { get; set; }

    /// <summary>Whether the replicas differ and no majority agrees. A rollback ends that by replaying the steps, so saving the state is harmful.</summary>
    public bool IsDisputed => Record.Comparison.DisputedIndex > 0;

    /// <summary>How many steps of the journal a rebuilt state has executed, or null if the replica is not catching up.</summary>
    public (int Taken, int Count)? Steps => _recovery?.CatchUp is { } catchUp ? (catchUp.Position, History.Journal.Count) : null;

    /// <summary>The state that the journal of a halted replica follows, or null if it has not been read yet.</summary>
    public MachineImage? LastGoodState => History.Image;

    /// <summary>Why the replica has halted, until it runs again. It is also null while the replica only builds a state that came in a snapshot.</summary>
    public MachineFault? Fault { get; private set; }

    /// <summary>The first failure of the code in this process that no operator has overruled. It stays when the replica resumes with a peer's state.</summary>
    public MachineFault? CodeFault { get; private set; }

    /// <summary>Whether the node should write a snapshot, so that no restart executes the old steps again.</summary>
    public bool WantsSnapshot { get; set; }

    /// <summary>Whether the log contains defaults that no snapshot has. A snapshot lets a later release see them before it replays any command.</summary>
    public bool HasUnsavedDefaults { get; set; }

    /// <summary>Whether <see cref="MachineUnchecked"/> has been reported since the node began its last snapshot.</summary>
    public bool IsUnchecked { get; set; }

    /// <summary>
    /// The index after which no version upgrade, skip or adoption is known to have taken effect. A snapshot does not record whether it covers such a step, so
    /// its last index counts as one.
    /// </summary>
    public long RedefinedIndex { get; set; }

    /// <summary>The most recent commands. While the replica is halted, they end with the last one that it has executed.</summary>
    public RecentCommands Recent { get; } = new();

    /// <summary>The job that the snapshot thread is doing for this replica, or null if there is none.</summary>
    public MachineJob? Job { get; private set; }

    public bool IsBusy => Job is not null;

    /// <summary>The result of the newest check, or null if it is not known or an earlier agreement is still unverified.</summary>
    public CheckResult? LatestCheckResult => IsRunning ? _checks?.Result : null;

    /// <summary>The shape in which the state was captured at the newest check, or 0 if it was not captured.</summary>
    public uint CheckedShape => _checks?.NewestShape ?? 0;

    /// <summary>Whether the state can be compared, in addition to the replies.</summary>
    public bool HasShape => Code is { Shape: not 0 };

    /// <summary>Whether every state that a majority has agreed on has been compared with this replica's.</summary>
    public bool IsVerified => _checks?.IsVerified ?? true;

    /// <summary>Whether the state should be measured now, without waiting for a check or a snapshot.</summary>
    public bool WantsSize { get; set; }

    /// <summary>Whether the state may have outgrown its known size. A state can grow faster than it is measured.</summary>
    public bool IsBeingSized => IsRunning && Record.IsUsed && (WantsSize || Job is MachineJob.Read { IsSizing: true });

    /// <summary>A copy of the state for a peer that has halted, or null if none has been requested or it is not ready.</summary>
    public CopiedImage? Offer { get; private set; }

    public bool IsOfferWanted { get; private set; }

    /// <summary>The entry as of which the newest offer was captured.</summary>
    public AppliedEntry OfferedEntry { get; set; }

    /// <summary>Whether the state may be sent to a peer. A disputed or provisional state may not.</summary>
    public bool MayOffer => IsRunning && !IsProvisional && Code is not null && Record is { IsUsed: true, Comparison.DisputedIndex: 0 }
        && !Cancellation.IsUndecidedAfterFinishing;

    /// <summary>
    /// Whether checkpoints reference the durable state machine's directory instead of containing its state. They do not until the cluster uses a
    /// durable version of the code, because until then the application may still be rolled back.
    /// </summary>
    public bool IsSavedByReference => Code?.Durable is { IsOpen: true } durable && Record.Code.Version >= durable.FirstVersion;

    /// <summary>Why this replica's part of a backup would fail or be unusable, or null if no reason is known before that part is written.</summary>
    public string? BackupProblem => !IsRunning && History.Image?.Header.Files is not null ? $"{HaltedPartCapture.DescribeUncopyable(Name)} {Outage}"
        : IsRunning && IsProvisional
            ? $"This node runs another build of \"{Name}\" than the leader, and its latest results are not confirmed yet. Retry, or back up the leader."
        : null;

    /// <summary>The status of the database's schema, or null if the replica is not a database, is not running, or has had no command.</summary>
    public SchemaStatus? Schema => !IsRunning || !Record.IsUsed ? null : Backlog is { Count: > 0 } ? _schema : _schema = ReadSchema(Record.Code.Version);

    /// <summary>Why the replica serves no reads, or null if it does.</summary>
    public string? Outage => !IsRunning && Fault is not null ? _set.Describe(Name, Fault)
        : !IsRunning ? $"The state machine \"{Name}\" is catching up on node {_set.Node.Value}."
        : Cancellation.IsUndecidedAfterFinishing ? $"The database \"{Name}\" is waiting for the outcome of a cancellation on node {_set.Node.Value}."
        : !IsDisputed ? null
        : $"The state machine \"{Name}\" has halted: its replicas differ at entry {Record.Comparison.DisputedIndex}, and no majority agrees. "
            + $"{MachineFault.DivergenceAdvice} Start the voters that are down, roll back what was updated, or choose the node whose state is correct: "
            + $"`dengine machine adopt {Name} NODE` (AdoptStateAsync).";

    private (ulong Logged, ulong InEffect) Builds => (_builds.Changes == _set.Changes ? _builds
        : _builds = (_set.Changes, (_set.Registry.BuildOf(Name, _set.Node), _set.Registry.BuildInEffect(Name)))).Value;

    /// <summary>Gives the state machine a thread of its own, if it can use one.</summary>
    public void UseThread(IBatchPort port)
    {
        if (Code is { Threaded: not null, Durable: not null }) Backlog = new StepBacklog(this, Code, _executor!, _set, port);
    }

    /// <summary>Called before an entry for this state machine changes its <see cref="Record"/>.</summary>
    public void OnEntry() => _lockBeforeEntry = Record.Lock;

    /// <summary>Adds the next step to the journal, and executes or queues it unless the replica is halted or catching up.</summary>
    /// <param name="step">The step. Its bytes must not change afterwards.</param>
    /// <param name="reply">Receives the reply for the proposer of a command.</param>
    public void Take(in MachineStep step, IBufferWriter<byte>? reply = null)
    {
        if (reply is not null && HasLateReply(step))
        {
            AcceptedReply.Write(reply, this, step.Position);
            reply = null;
        }

        Backlog?.OnAccepted(step.Index);
        if (step.IsOperatorDecision) OnDecision(step);
        if (IsRunning && IsOfAnotherBuild(step))
        {
            _recovery = new Recovery(this, _set);
            _recovery.ContinueAt(step.Index);
            _set.NeedsAttention = true;
            ReportOutage();
        }

        // A step that is not executed now gets a copy of its bytes. They are part of a frame of many entries, which a long journal must not keep
        // alive.
        bool executes = IsRunning || IsReplaying;
        History.Add(executes ? step : step with { Bytes = step.Bytes.ToArray() });
        if (step.Kind is StepKind.Version or StepKind.Skip or StepKind.Adopt) RedefinedIndex = step.Index;
        if (DependsOnBuild(step)) BuildDependentIndex = step.Index;
        if (executes) Execute(step, reply, catchUp: null);
        _recovery?.ResumeIfReplayed(step.Index);
        if (IsRunning) return;
        if (reply is not null && !IsReplaying) NamedStateMachine.WriteDeferred(reply, step.Kind, step.Index, Outage!);
        RebuildIfDecided(step);
    }

    /// <summary>
    /// Returns a step of the entry that is being applied, with the <see cref="LoggedBuild"/> if its effect depends on the application's code.
    /// </summary>
    public MachineStep WithBuild(in MachineStep step)
    {
        if (LoggedBuild == 0) return step;
        return step.RunsCode || step.Kind == StepKind.Adopt ? step.ExecutedBy(LoggedBuild, BuildInEffect) : step;
    }

    /// <summary>Returns whether callers may have seen the effect that another build gave a step, which this build must therefore reproduce (U18).</summary>
    public bool IsOfAnotherBuild(in MachineStep step) => step.Build != 0 && Code is { Build: not 0 } code && step.Build != code.Build
        && step.LeaderBuild != code.Build && DependsOnBuild(step) && !(step.Context.Term == UnseenTerm && _set.IsAbandoned(step.Context))
        && !_set.Registry.HasMajorityFailedBy(Record, step.Index);

    /// <summary>Returns whether the effect of a step depends on the build of the application that executes it.</summary>
    public bool DependsOnBuild(in MachineStep step) => step.Build != 0 && step.Kind switch
    {
        StepKind.Adopt => step.Subject == _set.Node.Value,
        StepKind.Command => Code?.Database is null || !DatabaseCommand.ContainsSql(step.Bytes.Span),
        _ => true,
    };

    /// <summary>Returns whether the available voters that have reported no halt are a majority, which an agreed hash needs.</summary>
    public bool CanAgreeOnHash(Predicate<NodeId> isAvailable) =>
        _set.Registry.Voters.Count(voter => isAvailable(voter) && !Record.Halts.ContainsKey(voter.Value)) > _set.Registry.Voters.Length / 2;

    /// <summary>
    /// Gives up waiting for a hash, and asks for a peer's state instead. That is not a fault. Call it while <see cref="IndexAwaitingHash"/> is set, or the
    /// replica runs and <see cref="IsProvisional"/>.
    /// </summary>
    public void StopUnconfirmed()
    {
        long index = IsRunning ? _provisionalIndex : IndexAwaitingHash;
        (_recovery ??= new Recovery(this, _set)).StopUnconfirmed(index);
    }

    /// <summary>Records the newest entry whose effect is provisional, or 0 for none.</summary>
    public void SetProvisionalIndex(long index)
    {
        _provisionalIndex = index;
        Code?.Durable?.ProvisionalIndex = index;
    }

    /// <summary>Records that an agreed hash or an operator has confirmed the effect of the steps before an entry.</summary>
    public void OnConfirmed(long index)
    {
        if (index > _provisionalIndex) SetProvisionalIndex(0);
    }

    /// <summary>Continues from the state in an image or a snapshot.</summary>
    public void ContinueFrom(in ImageHeader header)
    {
        ReplyHash = header.Replies;
        SetProvisionalIndex(header.IsProvisional ? header.Index : 0);
    }

    /// <summary>Executes or queues a step that a catch-up has taken from the journal.</summary>
    public void ExecuteInCatchUp(in MachineStep step, CatchUp catchUp)
    {
        _executor?.OnCatchingUp(step, catchUp);
        Execute(step, reply: null, catchUp);
    }

    /// <summary>Executes a step on the event loop whose turn in the <see cref="Backlog"/> has come.</summary>
    public void ExecutePending(in PendingStep pending)
    {
        ExecuteNow(pending.Step, reply: null, pending.CatchUp);
        _set.NeedsAttention = true;
        if (pending.CatchUp is null) RebuildIfDecided(pending.Step);
    }

    /// <summary>Records the status of the schema after a step, because the cluster's version may already be that of a later one.</summary>
    public void NoteSchema(in MachineStep step) => _schema = ReadSchema(step.Context.Version);

    /// <summary>Hands the journal over to a tool that runs the code elsewhere. The replica can never catch up afterwards.</summary>
    public MachineStep[] TakeJournal()
    {
        MachineStep[] steps = History.Journal.ToArray();
        History.Journal.Clear();
        return steps;
    }

    /// <summary>
    /// Marks the end of the steps that come from an archive, so that the restored nodes know which results they have to confirm. It is used by a tool
    /// that writes a restore point of an archive as a backup.
    /// </summary>
    public void EndArchive()
    {
        StepJournal journal = History.Journal;
        if (!IsRunning && journal.Count > 0) journal.Add(MachineStep.EndOfArchive(journal[^1]));
    }

    public void Publish(long appliedIndex)
    {
        if (IsRunning && Backlog is not { IsEmpty: false }) _ = TryPublish(appliedIndex);
        Backlog?.ReportProgress();
    }

    /// <summary>Makes the state visible to reads. Returns false if the code has failed, which halts the replica.</summary>
    public bool TryPublish(long appliedIndex)
    {
        try
        {
            Code?.Publish(appliedIndex);
            return true;
        }
        catch (Exception failure) when (_set.IsIsolating)
        {
            HaltOnFiles(isPublishing: true, appliedIndex, failure);
            return false;
        }
    }

    /// <summary>Halts if the files of a durable state machine have failed, or contain a step that can no longer appear in the log.</summary>
    /// <param name="applied">The newest entry that the node has applied.</param>
    public void CheckFiles(LogPosition applied)
    {
        Code?.PublishedSchema = Schema;
        if (Code?.Durable is not { IsOpen: true } durable) return;
        Invariant.Holds(!IsRunning || durable.Replay?.Next is null, "files that are ahead of the node are not served (U15)", Name, applied);
        if (IsReplaying && durable.Replay?.Next is { } next && (next.Index <= applied.Index || next.Term < applied.Term)) HaltMismatched(next, next.Index);
        try
        {
            if (Backlog is not null && EntryRules.Of(_set.Level).HasDatabaseThreads) Backlog.WantsPoll = IsRunning;
            else if (IsRunning) Code.Bytes = durable.Poll();
        }
        catch (Exception failure) when (_set.IsIsolating)
        {
            HaltOnFiles(isPublishing: false, applied.Index, failure);
        }
    }

    /// <summary>Notifies the host whether reads may be served, if that has changed.</summary>
    public void ReportOutage()
    {
        string? outage = Outage;
        if (outage is not null || _hasReportedOutage) Code?.OnOutage(outage);
        _hasReportedOutage = outage is not null;
        _set.Outcomes++;
        Backlog?.ReportProgress();
        if (_hasReportedOutage || _reportedLock is not { IsRunning: true }) ReportLock();
    }

    /// <summary>
    /// Tells the state machine about its write lock as of its state, if that has changed. If the replica runs, its state must be published, unless its thread
    /// is running. The lock is then reported after that batch.
    /// </summary>
    public void ReportLock()
    {
        if (Code?.LockObserver is not { } observer || (IsRunning ? Backlog is { IsBusy: true } : Cancellation.HidesHalt)) return;

        // A snapshot does not record the lock as of each of its steps.
        if (IsRunning && Backlog?.Oldest is { CatchUp: not null }) return;
        WriteLock current = (IsRunning && Backlog?.Oldest is { } oldest ? oldest.Lock : Record.Lock) ?? WriteLock.Free;
        bool serves = IsRunning && !IsDisputed;
        if (ReferenceEquals(current, _reportedLock?.Lock) && serves == _reportedLock.IsRunning && _set.Level == _reportedLock.Level) return;
        observer.OnLockPublished(_reportedLock = new LockView(current, serves, _set.Level));
    }

    /// <summary>Requests an <see cref="Offer"/> of the newest state.</summary>
    public void RenewOffer() => (Offer, IsOfferWanted) = (null, true);

    public void DropOffer()
    {
        _captures?.DropOffer();
        (Offer, IsOfferWanted) = (null, false);
        if (Job is MachineJob.Read { Written: not null }) Job = null;
    }

    /// <summary>Returns whether the replica may still read an image.</summary>
    public bool Uses(MachineImage image) =>
        image == History.Image || _recovery?.Uses(image) == true || image == Offer || image == (Job as MachineJob.Build)?.Image;

    /// <summary>Returns the next job for the snapshot thread, or null if there is none or a job is in progress.</summary>
    /// <param name="snapshot">The node's newest snapshot, or none if there is none or it must not be read now.</param>
    /// <param name="applied">The newest entry that the node has applied.</param>
    public MachineJob? BeginJob(SnapshotId snapshot, AppliedEntry applied = default)
    {
        if (Job is not null) return null;
        if (_recovery is { IsHalted: true }) return Job = _recovery.NextJob(snapshot);
        return Job = _checks?.BeginHash() ?? _captures?.BeginOffer(applied) ?? _captures?.BeginSizing();
    }

    /// <returns>False if the job belongs to another replica, or has been abandoned.</returns>
    public bool OnJobDone(MachineJob job)
    {
        if (job != Job) return false;
        Job = null;
        if (job is not MachineJob.Read read)
        {
            _recovery?.OnJobDone(job);
            return true;
        }

        if (read.Failure is null && Code is { Durable: not { IsOpen: true } }) Code.Bytes = read.Bytes;
        if (read.Written is null) _checks?.OnHashed(read);
        else (Offer, IsOfferWanted) = (read.Failure is null ? read.Written : null, false);
        return true;
    }

    /// <summary>Captures the replica's part of a snapshot: the published state if it runs, and otherwise the last good state and the steps since.</summary>
    public IStateCapture Capture(CapturePurpose purpose)
    {
        if (IsRunning) Backlog?.Drain(_set.CapturePatience, CaptureBatchesMax);
        if (IsRunning && !(KeepsSavedState && purpose.IsOwnSave) && _captures?.CapturePart(purpose) is { } part) return part;
        if (purpose is CapturePurpose.Offer && _recovery is { IsHalted: true } && _captures?.CaptureStopped() is { } stopped) return stopped;
        return (History.Image ?? History.InitialImageIfNeverSaved(Record)) is { } image
            ? HaltedPartCapture.OfImage(this, image, [.. History.StepsAfter(image.Index)], purpose)
            : HaltedPartCapture.OfSnapshot(this, _set.Images.Files, History.BaseIndex, History.Journal.ToArray(), purpose);
    }

    /// <summary>Handles the end of the node's own save, whether it has succeeded or not.</summary>
    /// <returns>True if the replica has halted because the save failed. The next snapshot then does not need its code.</returns>
    public bool OnSaveEnded(bool isSaved) => _captures?.OnSaveEnded(isSaved) ?? false;

    /// <summary>Serializes the state without storing it, and halts if that fails.</summary>
    public void TrySave() => _captures?.TrySave();

    /// <summary>Drops the steps that the node's new snapshot covers.</summary>
    public void OnSnapshot(long index)
    {
        // A lost image can be read again from the newest snapshot.
        if (History.Image is { IsLost: true } && _recovery is { IsHalted: true } && Job is null) History.Image = null;

        // A catch-up that has continued from the running state has no image that would keep its steps.
        int removedSteps = History.Trim(_recovery?.CatchUp is { HasNext: true } catchUp ? Math.Min(index, catchUp.Next.Index - 1) : index);
        _recovery?.CatchUp?.OnJournalTrimmed(removedSteps);
    }

    /// <summary>Replaces the state with a snapshot's.</summary>
    /// <param name="part">The replica's part, or null if the snapshot does not contain this state machine.</param>
    /// <param name="index">The snapshot's last index.</param>
    public void Restore(PartRestore? part, long index)
    {
        _ = Backlog?.Clear();
        Backlog?.Replies.Clear();
        Backlog?.OnAccepted(index);
        _checks?.Clear();
        _captures?.OnRestored();
        DropOffer();
        Job = null;
        History = new ReplicaHistory(index);
        ContinueFrom(part?.Header ?? default);
        RedefinedIndex = Record.IsUsed ? index : 0;
        Code?.Bytes = part?.Header.Files?.Bytes ?? part?.Bytes ?? 0;
        if (part?.Header.Files is { } referenced) Code?.Durable?.Directories.Find(referenced.Directory)?.IsReferenced = true;
        _recovery = new Recovery(this, _set);
        Cancellation.OnRestored();
        ReportLock();
        _recovery.Restore(part, index);
    }

    public void OnFetched(MachineImage image) => _recovery?.OnFetched(image);

    /// <summary>Executes one step of the journal, or resumes if none is left. Call it between runs of entries, while <see cref="HasStepsToTake"/>.</summary>
    public void CatchUp()
    {
        Invariant.Holds(HasStepsToTake, "a replica catches up only while it has steps to execute (U8)", Name, Steps);
        if (_recovery?.CatchUp is { } catchUp) _recovery.TakeStep(catchUp);
    }

    /// <summary>
    /// Ends a catch-up that is busy with a long command, unless its remaining steps need a confirmation. The replica then lags like one that has not restarted,
    /// and serves eventual reads.
    /// </summary>
    public void ResumeWithBacklog() => _recovery?.ResumeWithBacklog();

    /// <summary>Starts again from the last good state, because an operator has changed what the journal means, or to retry after an I/O error.</summary>
    public void Rebuild() => _recovery?.Rebuild();

    /// <summary>Rebuilds from the files as they are, as if an operator had adopted them. It is used by a tool that has no other copy of the state.</summary>
    public void AdoptFiles() => _recovery?.AdoptFiles();

    /// <summary>Rebuilds without the command at the given entry, as if an operator had skipped it. It is used during a salvage.</summary>
    /// <returns>False if the salvage has skipped that entry already.</returns>
    public bool TrySkipForSalvage(long index) => _recovery?.TrySkipForSalvage(index) ?? false;

    /// <summary>Makes the backup contain the initial state in place of a state that cannot be read. It is used during a salvage.</summary>
    public void DiscardState() => History = new ReplicaHistory(_set.PublishedIndex) { Image = MachineImage.Initial(_set.PublishedIndex) };

    /// <summary>Ends the recovery, now that the state is that of the given entry.</summary>
    public void Resume(long index)
    {
        Invariant.Holds(_recovery?.CatchUp is not { UnconfirmedIndex: > 0 }, "another build's steps are served only once confirmed (U18)", Name, index);
        _recovery = null;
        _schema = Record.IsUsed && Backlog is { IsEmpty: true } ? ReadSchema(Record.Code.Version) : null;
        Code?.OnReplaced();
        if (Fault is not null) _set.QueueEvent(new MachineResumed(Name, index));
        Fault = null;
        _captures?.OnResumed();
        _set.NeedsAttention = true;
        ReportOutage();
    }

    /// <summary>Halts without waiting for the next command if hot reload has changed a type, so that no query or snapshot uses the outdated one.</summary>
    public void HaltIfHotReloaded(long index)
    {
        if (_recovery is not { IsHalted: true } && Code?.HotReloadProblem is { } problem) Halt(HaltKind.Outdated, index, problem);
    }

    /// <summary>
    /// Halts if this application gives a stored member a default that differs from the cluster's. Call it when the cluster may have recorded more defaults.
    /// </summary>
    public bool HaltsForChangedDefault(long index)
    {
        // Code that is too old halts as outdated instead.
        string? difference = Code?.Version >= Record.Code.Version ? Code.Defaults?.DifferenceFrom(Record.Code.Defaults) : null;
        if (difference is not null) Halt(HaltKind.ChangedDefault, index, difference);
        _recovery?.HasChangedDefault = difference is not null;
        return difference is not null;
    }

    /// <summary>Halts if this application cannot run the version that an entry needs.</summary>
    public bool HaltsAsOutdated(int version, long index)
    {
        if (Code is null) Halt(HaltKind.Outdated, index, $"this program does not have it, and entry {index} needs it");
        else if (Code.Version < version) Halt(HaltKind.Outdated, index, $"entry {index} needs version {version}, and this program has version {Code.Version}");
        else if (Code.HotReloadProblem is { } problem) Halt(HaltKind.Outdated, index, problem);
        else return false;
        return true;
    }

    public void HaltMismatched(in RecordedStep next, long index) => Halt(
        MachineFault.OfFiles(HaltKind.Restore, index, $", because they do not match the log: their next entry is {next.Index} of term {next.Term}"));

    public void HaltOnFiles(bool isPublishing, long index, Exception failure) => Halt(
        HaltKind.Save, index, $"its {(isPublishing ? "Publish" : "CheckHealth or SizeInBytes")} has failed at entry {index} ({MachineFault.Quote(failure)})",
        failure);

    public void HaltUnsaved(long index, Exception failure) =>
        Halt(HaltKind.Save, index, $"the application's code cannot save the state as of entry {index} ({MachineFault.Quote(failure)})", failure);

    public void Halt(HaltKind kind, long index, string cause, Exception? failure = null, MachineStep? step = null) =>
        Halt(new MachineFault(kind, index, cause), failure, step);

    public void Halt(MachineFault fault, Exception? failure = null, MachineStep? step = null)
    {
        IOException? transientFailure = null;
        bool isCodeFault = fault.Kind is HaltKind.Command or HaltKind.Differs or HaltKind.Save;

        // A BinaryReader throws EndOfStreamException on a malformed command, which says nothing about the files.
        if (Code?.Durable is { } durable && failure is IOException local and not EndOfStreamException)
        {
            // The failure is probably local to this node. A command can also cause it on every node, so that command must remain skippable.
            isCodeFault = false;
            HaltKind kind = fault.Kind == HaltKind.Command && local is not StorageDamagedException ? HaltKind.Command : HaltKind.Restore;
            string during = step is { } failed && CommandNameOf(failed) is { Length: > 0 } command ? $", the command{command}" : "";
            fault = MachineFault.OfFiles(kind, fault.Index, $"{during} ({MachineFault.Quote(local)})");
            if (local is StorageDamagedException corruption) durable.Directories.Current?.Corruption = corruption;
            else transientFailure = local;
        }

        bool isNews = fault != Fault;
        Fault = fault;
        if (fault.Kind is HaltKind.Differs or HaltKind.Overruled) Backlog?.Replies.Clear();

        // An unreadable state does not count, because another release may have written it, as after a rollback.
        if (isCodeFault && !History.StepsAfter(fault.Index).Any(static later => later.IsOperatorDecision)) CodeFault ??= fault;
        Stop();
        _recovery.TransientFailure = transientFailure;
        if (isNews) _set.QueueEvent(new MachineHalted(Name, Outage!, failure, fault));
    }

    /// <summary>Takes the replica out of service, or abandons its catch-up or replay, without recording a fault.</summary>
    [MemberNotNull(nameof(_recovery))]
    public void Stop()
    {
        _recovery ??= new Recovery(this, _set);
        _recovery.OnHalted();

        // A decision that was queued behind the halt has not had its effect.
        if (Backlog?.Clear() == true) _recovery.Rebuild();
        _checks?.Clear();
        DropOffer();
        _set.NeedsAttention = true;
        ReportOutage();
    }

    /// <summary>Returns the name of a database's command after a space, or an empty string for any other step.</summary>
    public string CommandNameOf(in MachineStep step) =>
        Code?.Database is not null && step.Kind == StepKind.Command && DatabaseCommand.NameOf(step.Bytes.Span, out _) is { } command ? $" {command}" : "";

    private SchemaStatus? ReadSchema(int version) =>
        Code?.Database is { } database ? new(database.SchemaVersion, version, database.FindMigrationFailure(version)) : null;

    /// <summary>Returns whether the session gets an <see cref="AcceptedReply"/>, which an older release could not read.</summary>
    private bool HasLateReply(in MachineStep step) =>
        Backlog is not null && step.Context.Rules.HasDatabaseThreads && step.Kind is StepKind.Command or StepKind.Service;

    private void Execute(in MachineStep step, IBufferWriter<byte>? reply, CatchUp? catchUp)
    {
        if (Backlog is { } backlog && (!backlog.IsEmpty || _executor!.NeedsThread(step, catchUp))) backlog.Add(new(step, catchUp, _lockBeforeEntry));
        else ExecuteNow(step, reply, catchUp);
    }

    private void ExecuteNow(in MachineStep step, IBufferWriter<byte>? reply, CatchUp? catchUp)
    {
        Recent.OnExecuting(step, Code?.Service, Code?.Database);
        if (HaltsAsOutdated(step.Context.Version, step.Index)) return;
        ArrayBufferWriter<byte>? late = HasLateReply(step) ? new() : null;
        _executor?.Execute(step, late ?? reply, catchUp);
        if (late is not { WrittenCount: > 0 } || IsProvisional) return;
        Backlog!.Replies.Trim();
        Backlog.Replies.Add(step, late.WrittenSpan.ToArray());
        _set.Outcomes++;
    }

    /// <summary>A skip does not wait for its turn. A pending command may never end, and the effect of a finished one must not be served meanwhile.</summary>
    private void OnDecision(in MachineStep step)
    {
        CodeFault = null;
        if (Backlog is not { } backlog) return;
        if (step.Kind == StepKind.Skip && !backlog.IsEmpty) Stop();
        backlog.Replies.Clear();
        _set.Outcomes++;
    }

    private void RebuildIfDecided(in MachineStep step)
    {
        if (!IsRunning && (step.Kind == StepKind.Skip || (step.Kind == StepKind.Adopt && step.Subject == _set.Node.Value))) Rebuild();
    }
}
