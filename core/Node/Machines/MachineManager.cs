using System.Collections.Immutable;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Durable;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;

namespace DEngine.Core.Nodes.Machines;

/// <summary>
/// Manages the application's state machines on one node, and reports them to the cluster through the log. A report is sent again until the log contains it, so
/// a lost one needs no special handling. On the leader, it also starts the comparisons of the replicas.
/// </summary>
/// <param name="set">The node's state machines.</param>
/// <param name="raft">The node's protocol state.</param>
/// <param name="sender">Sends the messages of state transfers.</param>
/// <param name="ports">The node's interfaces to the outside.</param>
/// <param name="options">The limits and timeouts.</param>
/// <param name="submit">Submits a command once, without waiting for a response.</param>
internal sealed class MachineManager(StateMachineSet set, RaftNode raft, MessageSender sender, NodePorts ports, NodeOptions options, Action<byte[]> submit)
{
    /// <summary>Hashing a state takes at most one part in this many of the snapshot thread's time.</summary>
    private const int StateCheckPauseFactor = 10;

    private const int CheckPausesDoubledMax = 4;

    private readonly Dictionary<Replica, ReplicaContext> _contexts = [];
    private readonly Action<NodeEvent> _observer = ports.Observer.OnEvent;
    private readonly Predicate<NodeId> _isConnected = ports.Network.IsConnected;
    private readonly HaltWatch _halts = new(set, options.Raft.ElectionTimeoutMax);
    private readonly CodeEdits _edits = new(set, raft, options);
    private readonly LibrarySwitch _librarySwitch = new(set, raft, options, ports.Network.IsConnected);
    private readonly LibraryHandOver _libraries = new(set, raft, options);
    private readonly BuildHandOver _builds = new(set, raft, options);
    private readonly ScratchImages _scratch = new(ports.Snapshots);
    private Announcement _announcement = new(raft.Incarnation.Starts, set.LocalMachines);
    private Announcement? _announced;
    private TimeSpan _announceAt;
    private int _announcements;
    private long _appliedTerm;
    private bool _isRequestedSnapshotUnsaved;
    private TimeSpan _nextTickAt;
    private TimeSpan _handOverAt = TimeSpan.MaxValue;
    private LoneHalt? _loneHalt;
    private long _ledTerm;
    private long _committedAtStartup;
    private StopPreparation? _stop;

    public StateMachineSet Set => set;

    /// <summary>Whether any of the application's state machines implements <see cref="IDeferredWrites"/>.</summary>
    public bool HasDeferredWrites => Array.Exists(set.Replicas.ToArray(), static replica => replica.Code is { Durable: not null, Machine: IDeferredWrites });

    public ServiceFeeds Feeds { get; } = new();

    /// <summary>The result of <see cref="RepairOf"/> for the state machine that keeps this node from being ready.</summary>
    public string? LoneRepair { get; private set; }

    /// <summary>Whether a state machine is rejecting its callers' new data, because a voter's heap or its event queue is full.</summary>
    public bool RejectsGrowth { get; private set; }

    /// <summary>The heap limit while the heap is nearly full, and otherwise 0. The host measures it.</summary>
    public long FullHeapBytes
    {
        get;
        set
        {
            Set.NeedsAttention |= field != value;
            field = value;
        }
    }

    /// <summary>The largest <see cref="NamedStateMachine.Bytes"/> on this node.</summary>
    public long LargestBytes
    {
        get
        {
            long largest = 0;
            foreach (Replica replica in set.Replicas) largest = Math.Max(largest, replica.Code?.Bytes ?? 0);
            return largest;
        }
    }

    /// <summary>The sum of <see cref="NamedStateMachine.Bytes"/> on this node.</summary>
    public long StateBytes
    {
        get
        {
            long sum = 0;
            foreach (Replica replica in set.Replicas) sum += replica.Code?.Bytes ?? 0;
            return sum;
        }
    }

    /// <summary>The part of <see cref="StateBytes"/> that belongs to durable state machines.</summary>
    public long DurableBytes
    {
        get
        {
            long sum = 0;
            foreach (Replica replica in set.Replicas) sum += replica.Code is { Durable: not null } code ? code.Bytes : 0;
            return sum;
        }
    }

    /// <summary>Whether every replica has compared its state with what a majority has agreed on.</summary>
    public bool IsVerified
    {
        get
        {
            foreach (Replica replica in set.Replicas)
            {
                if (!replica.IsVerified) return false;
            }

            return true;
        }
    }

    /// <summary>When the next tick is due, or null if there is nothing to manage.</summary>
    public TimeSpan? NextDeadline => !IsActive ? null : set.NeedsAttention || NextToCatchUp is not null ? TimeSpan.Zero : _nextTickAt;

    /// <summary>A replica that has logged commands to replay in order to catch up, or null if there is none.</summary>
    public Replica? NextToCatchUp
    {
        get
        {
            foreach (Replica replica in set.Replicas)
            {
                if (replica.HasStepsToTake) return replica;
            }

            return null;
        }
    }

    /// <summary>Whether a replica of this node has halted.</summary>
    public bool HasFault
    {
        get
        {
            foreach (Replica replica in set.Replicas)
            {
                if (replica.Fault is not null) return true;
            }

            return false;
        }
    }

    /// <inheritdoc cref="NodeResources.IsStateUnavailable"/>
    public bool HasHaltedDurableReplica
    {
        get
        {
            foreach (Replica replica in set.Replicas)
            {
                if (replica is { IsRunning: false, Code.Durable: not null }) return true;
            }

            return false;
        }
    }

    /// <summary>The number of replicas on this node that have halted or that differ from other replicas.</summary>
    public int HaltedCount
    {
        get
        {
            int count = 0;
            foreach (Replica replica in set.Replicas) count += replica.Fault is not null || replica.Record.Comparison.DisputedIndex > 0 ? 1 : 0;
            return count;
        }
    }

    /// <summary>Whether a replica has requested a snapshot.</summary>
    public bool WantsSnapshot
    {
        get
        {
            foreach (Replica replica in set.Replicas)
            {
                if (replica.WantsSnapshot) return true;
            }

            return _isRequestedSnapshotUnsaved;
        }
    }

    /// <summary>Whether the log has default values of a state machine that no snapshot has yet (<see cref="Replica.HasUnsavedDefaults"/>).</summary>
    public bool HasUnsavedDefaults
    {
        get
        {
            foreach (Replica replica in set.Replicas)
            {
                if (replica.HasUnsavedDefaults) return true;
            }

            return false;
        }
    }

    /// <summary>Whether any replica has <see cref="Replica.IsUnchecked"/> set.</summary>
    public bool IsUnchecked
    {
        get
        {
            foreach (Replica replica in set.Replicas)
            {
                if (replica.IsUnchecked) return true;
            }

            return false;
        }
    }

    /// <summary>Whether there is anything to manage. A cluster whose applications have no state machines writes nothing about them.</summary>
    private bool IsActive => set.IsIsolating && !raft.LacksData && !raft.Membership.IsWitness(raft.Id)
        && (set.Replicas.Length > 0 || set.Registry.Announcements.Count > 0);

    private TimeSpan RetryInterval => options.Raft.ElectionTimeoutMax;

    /// <summary>
    /// Counts the state machines that a member could not serve as the leader: those that have halted on it, that are in use but missing from its application,
    /// or for which more voters have another build.
    /// </summary>
    public int CountUnavailableOn(NodeId member)
    {
        int count = 0;
        foreach ((string name, MachineRecord record) in set.Registry.Records)
        {
            bool isMissing = record.IsUsed && set.Find(name)?.Code is not null && set.Registry.CodeOf(member, name) is null;
            if (isMissing || record.Halts.ContainsKey(member.Value) || set.Registry.IsOutvoted(member, name)) count++;
        }

        return count;
    }

    /// <summary>
    /// Called before the node applies its log at startup. It commits the entries that the files of durable state machines already contain, so that the node
    /// has applied those entries when it begins to serve.
    /// </summary>
    public void OnStarting()
    {
        set.Starts = _announcement.Starts;
        _edits.CheckStartup(hasArchive: ports.Archive is not null);
        set.SetDevelopmentDirectory(_edits.Directory);
        foreach (Replica replica in set.Replicas) CommitAppliedEntries(replica);
        _committedAtStartup = raft.CommitIndex;
    }

    /// <summary>
    /// Called when the node has applied its log at startup. Readers may have seen the commands that a power loss has removed from a database, so the node waits
    /// for them (R8). It does not wait for a long one, which may never end.
    /// </summary>
    public void OnStartupApplied()
    {
        foreach (Replica replica in set.Replicas) replica.Backlog?.Drain(options.Raft.ElectionTimeoutMax, batchesMax: int.MaxValue);
    }

    /// <inheritdoc cref="CodeEdits.IsReplayUnverified"/>
    public bool IsReplayUnverified(long appliedIndex) => _edits.IsReplayUnverified(appliedIndex, IsVerified);

    /// <summary>Advances the <see cref="StopPreparation"/>. Before a graceful stop, call it between passes until it returns true.</summary>
    /// <remarks>
    /// A replay that is incomplete or unchecked is not saved, because a rollback needs the log that the snapshot would replace. A requested checkpoint is
    /// awaited too, because the next startup opens the directory of a durable state machine only if a checkpoint references it.
    /// </remarks>
    public bool PrepareStop(TimeSpan now)
    {
        set.IsStopping = set.NeedsAttention = true;
        _stop ??= new StopPreparation(set, raft, options, _isConnected);
        _stop.HandOver(now);
        bool isReplayed = _edits.Directory is null || (raft.IsLeader && _appliedTerm == raft.Term);
        if (!_stop.IsDone && IsActive && isReplayed && !IsUnchecked)
        {
            _stop.Step(_ledTerm, now);
            if (!_stop.IsDone) return false;
        }

        if (_stop.IsHandingOver) return false;
        return !WantsSnapshot || !(_stop.HasRequestedSnapshot || Array.Exists(set.Replicas.ToArray(), static replica => replica.Code?.Durable is not null));
    }

    /// <summary>Whether a graceful stop waits for a snapshot. It records an abandoned term, so an existing one at the same index is not enough.</summary>
    public bool WantsLastSnapshot => _stop is { HasRequestedSnapshot: true } && WantsSnapshot;

    /// <summary>Whether a state may be what fills a heap of this size.</summary>
    public bool MayHaveLargeState(long heapBytes)
    {
        foreach (Replica replica in set.Replicas)
        {
            if (MayBeLarge(replica, heapBytes)) return true;
        }

        return false;
    }

    /// <summary>
    /// Requests a measurement of the states that were not large when they were last measured, because one of them may be why the heap has grown.
    /// </summary>
    public void MeasureSmallStates(long heapBytes)
    {
        foreach (Replica replica in set.Replicas)
        {
            if (replica is { Code: not null, Record.IsUsed: true } && !IsLarge(replica, heapBytes)) replica.WantsSize = set.NeedsAttention = true;
        }
    }

    /// <summary>Returns the reason why the leader would reject a command, or null if it would accept it as far as this node knows.</summary>
    /// <param name="command">A command of any kind.</param>
    /// <param name="now">The time of the attempt.</param>
    /// <param name="sender">See <see cref="ServiceFeeds.SenderOf"/>.</param>
    /// <param name="user">The user who sent the command, or null if there is none.</param>
    public Rejection? RejectionOf(ClassifiedCommand command, TimeSpan now, string? sender = null, string? user = null)
    {
        if (set.Find(command.Named) is not { } replica) return null;
        if (raft.IsLeader && (_appliedTerm != raft.Term || !set.IsIsolating) && EntryRules.Of(raft.Membership.Level).IsolatesStateMachines)
            return Rejection.LeaderCatchingUp;
        if (raft.IsLeader && IsSavingResultsOfAnotherBuild(replica)) return Rejection.LeaderCatchingUp;
        if (_librarySwitch.RejectionOf(replica, now) is { } ofSwitch) return ofSwitch;
        if (sender is not null && set.Find(sender) is { } source) Feeds.Add(source, replica, set.Replicas);
        if (!set.IsIsolating || GateOf(replica).RejectionOf(command, isOfHandler: sender is not null, now, user) is not { } rejection) return null;

        // The command is retried, because the log is about to record the command and member names that the edited code has added.
        if (rejection.Cause == RejectionCause.VersionNotDeclared && _edits.HasNewWords(replica))
            rejection = new Rejection(CommandStatus.NoLeader, RejectionCause.MachinesUnannounced) { Machine = replica.Name };

        // A caller learns nothing about a service through a command that it cannot send.
        return replica.Code is { } code && command.ReadServiceCommand() is ServiceCommand.Call call ? code.RejectionOfName(call) ?? rejection : rejection;
    }

    /// <summary>Whether a command frees space in its state machine, so that it is accepted even if the disk is full (D7).</summary>
    public bool FreesSpace(ClassifiedCommand command) =>
        set.Find(command.Named) is { Code: { } code } && (command.IsServiceBookkeeping || code.Shrinks(command));

    /// <inheritdoc cref="StateMachine.Services.ServiceCore.Remembers"/>
    public bool Remembers(ClassifiedCommand command, string user) => set.Find(command.Named) is { IsRunning: true, Code.Service: { } service }
        && command.ReadServiceCommand() is ServiceCommand.Call call && service.Remembers(call, user, raft.Membership.Level);

    public MachineGate GateOf(Replica replica) => ContextOf(replica).Gate;

    /// <summary>Whether a replica that serves no reads may do so again without an operator.</summary>
    public bool MayRecover(Replica replica, TimeSpan now) =>
        replica.Cancellation.IsBeingDecided || (replica.IsRunning
            ? replica.Outage is null || ContextOf(replica).Gate.MayBeDecided
            : replica.IsRecovering || ContextOf(replica).Transfer.HasAvailableSource(now));

    /// <summary>
    /// Describes the recovery progress of a replica that is not running. Returns null if the replica is running or no recovery is in progress.
    /// </summary>
    public string? RepairOf(Replica replica) => replica switch
    {
        { IsRunning: true } => null,
        { Steps: var (taken, count) } => $"The node is replaying the commands that its new state is missing, and has applied {taken} of {count}.",
        { IsRecovering: true } => "The node is rebuilding the state.",
        _ => ContextOf(replica).Transfer.Progress switch
        {
            null => null,
            (var source, _, 0) => $"The node is waiting for node {source.Value} to prepare its state.",
            var (source, received, count) => $"The node is receiving the state from node {source.Value}, and has {received} of {count} pieces.",
        },
    };

    /// <summary>Describes why a replica serves no reads and how far it has recovered. Returns null if it serves reads.</summary>
    public string? ProblemOf(Replica replica) => RepairOf(replica) is { } repair ? $"{replica.Outage} {repair}" : replica.Outage;

    /// <summary>Does the periodic work for each replica. Called at the end of a pass, when everything that was applied has been published.</summary>
    public void Tick(in AppliedEntry entry, TimeSpan now)
    {
        LogPosition applied = entry.Position;

        // A node announces its release immediately. Otherwise a first command or a version upgrade would be based on the release that the node ran before its
        // restart.
        set.NeedsAttention |= _appliedTerm != applied.Term && IsActive;
        _appliedTerm = applied.Term;
        if (raft.IsLeader) _ledTerm = raft.Term;
        foreach (Replica replica in set.Replicas) replica.Backlog?.Advance();
        if (raft.Snapshot.Last.Index <= applied.Index)
        {
            foreach (Replica replica in set.Replicas) replica.OnSnapshot(raft.Snapshot.Last.Index);
        }

        if (!_scratch.IsEmpty) _scratch.DeleteUnused(IsUsed);
        if (!IsActive || (now < _nextTickAt && !set.NeedsAttention)) return;
        (_nextTickAt, set.NeedsAttention) = (now + options.Raft.HeartbeatInterval, false);

        // A node that is replaying its log would respond to events that the cluster has long moved past.
        bool mayPropose = !raft.Leader.IsNone && raft.IsMember && applied.Term == raft.Term && raft.CommitIndex - applied.Index < options.ApplyEntriesMax;
        set.SetDevelopmentDirectory(_edits.Directory);
        if (mayPropose) _edits.Tick();
        if (mayPropose) Announce(now);
        RejectsGrowth = false;
        foreach (Replica replica in set.Replicas)
        {
            replica.HaltIfHotReloaded(applied.Index);
            CommitAppliedEntries(replica);
            ReplicaContext context = ContextOf(replica);
            RejectsGrowth |= context.Gate.Backpressure.RejectionOfGrowth(now) is { Status: CommandStatus.StorageFull };
            context.Files?.Tick(applied, isFetching: context.Transfer.Progress is not null, now);
            _librarySwitch.Tick(replica, context.Transfer, now);
            context.Source.Tick(now);
            context.Transfer.Tick(applied.Index, now);
            context.Abandoned.Tick();
            if (_halts.IsAnnounced) context.Confirmation.Tick(now);
            BeginJob(replica, context, entry, now);
            replica.Backlog?.Advance();
            context.Backlog?.Tick(now);
            if (mayPropose && NextControlCommand(replica, context, now) is { } control && (control != context.LastProposed || now >= context.RetryAt))
            {
                // Each retry adds an entry, which a lagging node sees late. Retries at a constant rate could keep it from ever catching up.
                context.Retries = control == context.LastProposed && !raft.IsLeader ? Math.Min(context.Retries + 1, 6) : 0;
                (context.LastProposed, context.RetryAt) = (control, now + (RetryInterval * (1 << context.Retries)));
                submit(control.ToBytes());
            }
        }

        ReportLoneHalt(now);
        set.DeliverEvents(_observer);
    }

    public void OnJobDone(MachineJob job, TimeSpan now)
    {
        _scratch.OnJobDone(job);
        if (job is DirectoryDeletion { Warning: { } warning }) set.QueueEvent(warning);
        using (job)
        {
            foreach (Replica replica in set.Replicas) OnJobDone(replica, ContextOf(replica), job, now);
        }

        set.NeedsAttention = true;
    }

    /// <summary>Called just before the node captures its own snapshot.</summary>
    public void OnSaving()
    {
        _isRequestedSnapshotUnsaved = WantsSnapshot || HasUnsavedDefaults;
        foreach (Replica replica in set.Replicas) replica.WantsSnapshot = replica.HasUnsavedDefaults = replica.IsUnchecked = false;
    }

    /// <summary>Called when the node's own snapshot has been written or abandoned.</summary>
    /// <returns>True if a state machine has halted because of the save, so that an immediate retry is worthwhile.</returns>
    public bool OnSaveEnded(bool isSaved)
    {
        _isRequestedSnapshotUnsaved &= !isSaved;
        bool hasHalted = false;
        foreach (Replica replica in set.Replicas) hasHalted |= replica.OnSaveEnded(isSaved);
        return hasHalted;
    }

    public void OnStateRequest(NodeId from, in StateRequest request, TimeSpan now)
    {
        if (!IsActive || set.Find(request.Name) is not { } replica) return;
        ContextOf(replica).Source.OnRequest(from, request, set.PublishedIndex, now);
        set.NeedsAttention |= replica.IsOfferWanted;
    }

    public void OnStateChunk(NodeId from, in StateChunk chunk, ReadOnlySpan<byte> bytes, TimeSpan now)
    {
        if (!IsActive || set.Find(chunk.Name) is not { } replica) return;
        ContextOf(replica).Transfer.OnChunk(from, chunk, bytes, now);
        set.NeedsAttention |= replica.IsRecovering;
    }

    /// <summary>
    /// Returns true if a replica's state is large enough to fill the heap. Commands for a smaller state are never rejected because of memory that the rest of
    /// the application uses.
    /// </summary>
    private static bool IsLarge(Replica replica, long heapBytes) => replica.Code?.Bytes >= heapBytes / MachineBackpressure.LargeStateDivisor;

    private static bool MayBeLarge(Replica replica, long heapBytes) => replica.IsBeingSized || IsLarge(replica, heapBytes);

    private ReplicaContext ContextOf(Replica replica)
    {
        if (_contexts.TryGetValue(replica, out ReplicaContext? context)) return context;
        var transfer = new StateTransfer(replica, set.Images, raft, sender, ports, options);
        return _contexts[replica] = new ReplicaContext(
            new MachineGate(set, replica, Feeds, raft, ports.Network, options),
            new StateSource(replica, raft, sender, ports.Snapshots, options),
            transfer,
            new ConfirmationWait(replica, set, transfer, raft, options, _isConnected),
            new AbandonedEntries(replica, set, raft, _committedAtStartup),
            replica.Code?.Durable is { } durable ? new MachineDirectoryManager(replica, durable.Directories, ports.Snapshots, RetryInterval) : null)
        {
            Backlog = replica.Backlog is { } backlog ? new BacklogWatch(replica, backlog, set, options) : null,
        };
    }

    /// <summary>
    /// Advances the commit index to the last entry that the files of a durable state machine contain. Otherwise a leader could wait forever: it sends no
    /// snapshot before it has applied its log up to that entry, and it may need the follower that waits for the snapshot in order to commit (U15). Doing this
    /// at startup is not enough, because a replica that was halted at its checkpoint opens its files later, and the log may receive their last entry later.
    /// </summary>
    private void CommitAppliedEntries(Replica replica)
    {
        if (replica.Code?.Durable?.Replay?.Last is { } last) raft.OnAppliedBefore(last.Position, last.Time, last.Branch);
    }

    private bool IsUsed(MachineImage image)
    {
        foreach (Replica replica in set.Replicas)
        {
            if (replica.Uses(image) || ContextOf(replica).Transfer.Uses(image)) return true;
        }

        return false;
    }

    /// <summary>Handles a finished job for one replica. Does nothing if the job belongs to another replica or is obsolete.</summary>
    private void OnJobDone(Replica replica, ReplicaContext context, MachineJob job, TimeSpan now)
    {
        if (job is MachineJob.Load load) context.Source.OnLoaded(load, set.PublishedIndex, now);
        if (!(job is MachineJob.Append append ? context.Transfer.OnAppended(append, now) : replica.OnJobDone(job))) return;
        if (job is MachineJob.Read) context.StateCheckAt = now + ((now - context.JobBegunAt) * StateCheckPauseFactor);
        if (job.Failure is not { } failure) return;
        if (job is MachineJob.ReadFromSnapshot) context.ReloadAt = now + options.Snapshots.RetryInterval;
        if (job is MachineJob.Read { Written: not null }) context.Source.OnOfferFailed(failure, now);
        string? work = job switch
        {
            MachineJob.Read { Written: not null } => "offer",
            MachineJob.Append => "receive",
            MachineJob.ReadFromSnapshot => "read back",
            MachineJob.Build => "build",
            _ => null,
        };
        if (work is not null) set.QueueEvent(MachineWarning.OfFailedRepair(replica.Name, work, failure));
    }

    /// <summary>
    /// Reports a change of the <see cref="LoneHalt"/>. This happens before the reads of the pass get their responses, so a probe that has caught up sees it.
    /// </summary>
    private void ReportLoneHalt(TimeSpan now)
    {
        _halts.IsAnnounced = _halts.IsAnnounced || set.Registry.Announcements.GetValueOrDefault(raft.Id.Value)?.IsSameAs(_announcement) == true;
        LoneHalt? found = _halts.FindLoneHalt(raft.Membership, !raft.Leader.IsNone, _isConnected, now);
        LoneRepair = found is null ? null : RepairOf(set.Find(found.Name)!);
        if (found != _loneHalt) set.QueueEvent(new LoneHaltChanged(_loneHalt = found));
    }

    /// <summary>
    /// Adds to this node's announcement what only releases with feature level 0.4 can read: its defaults, and which state machines are short of memory. From
    /// feature level 0.9, it also identifies the code.
    /// </summary>
    private void UpdateAnnouncement()
    {
        foreach (Replica replica in set.Replicas)
        {
            if (replica.Code is not { } code) continue;
            MachineCode old = _announcement.Machines[replica.Name];
            ImmutableSortedDictionary<string, string> defaults = code.Defaults?.Declared ?? old.Defaults;
            MemoryShortage shortage = FullHeapBytes > 0 && MayBeLarge(replica, FullHeapBytes) ? new(FullHeapBytes, IsLarge(replica, FullHeapBytes)) : default;
            MachineCode renewed = !EntryRules.Of(set.Level).AnnouncesBuilds ? old : old with
            {
                Build = code.Build,
                StateMembers = code.Defaults?.StateMembers ?? old.StateMembers,
                Library = code.Database?.Library ?? "",
            };
            if (renewed == old && defaults.Count == old.Defaults.Count && shortage == old.Shortage) continue;
            renewed = renewed with { Defaults = defaults, Shortage = shortage };
            _announcement = _announcement with { Machines = new(_announcement.Machines, StringComparer.Ordinal) { [replica.Name] = renewed } };
            (_announced, _announceAt, _announcements) = (null, default, 0);
        }
    }

    private void Announce(TimeSpan now)
    {
        if (EntryRules.Of(set.Level).RenewsAnnouncements) UpdateAnnouncement();
        Announcement? logged = set.Registry.Announcements.GetValueOrDefault(raft.Id.Value);
        if (logged is not null && (ReferenceEquals(logged, _announced) || logged.IsSameAs(_announcement)))
        {
            (_announced, _announcements) = (logged, 0);
        }
        else if (now >= _announceAt)
        {
            // A node that is far behind sees its announcement late.
            _announceAt = now + (options.Raft.HeartbeatInterval * (2 << Math.Min(_announcements++, 9)));
            submit(new MachineControl.Announce(raft.Id, _announcement).ToBytes());
        }
    }

    private void BeginJob(Replica replica, ReplicaContext context, in AppliedEntry applied, TimeSpan now)
    {
        if (replica.BeginJob(now >= context.ReloadAt ? raft.Snapshot : default, applied) is not { } job) return;
        context.JobBegunAt = now;
        ports.Snapshots.Submit(new MachineJobRequest(job));
    }

    /// <summary>
    /// Returns whether this leader's build should take effect now. A state that the node has copied, or that another build has written to a
    /// durable state machine's files, must be in its snapshot first. Otherwise, after a crash, no single build might reproduce the results of both builds.
    /// A pending step may still make the replica provisional.
    /// </summary>
    private bool MayUseOwnBuild(Replica replica, TimeSpan now) =>
        raft.IsLeader && replica is { HasBuildInEffect: false, IsRunning: true, IsProvisional: false, IsDisputed: false } && !set.IsStopping
        && replica.Backlog is not { Count: > 0 } && replica.LoggedBuild == replica.Code?.Build && _builds.FindSuccessor(now).IsNone
        && !((replica.LastGoodState is not null || replica.IsSavedByReference) && WantsSnapshot && options.Snapshots.IsEnabled);

    /// <summary>
    /// Returns whether the node is saving a copied state that its own build could not rebuild after a crash. It may lead without a change of the build in
    /// effect, so <see cref="MayUseOwnBuild"/> does not cover this.
    /// </summary>
    private bool IsSavingResultsOfAnotherBuild(Replica replica) => replica is { LastGoodState: not null, IsRunning: true } && WantsSnapshot
        && options.Snapshots.IsEnabled && replica.History.StepsAfter(0).Any(step =>
            replica.DependsOnBuild(step) && (step.LeaderBuild != 0 ? step.LeaderBuild : step.Build) != replica.Code?.Build);

    /// <summary>Returns the most urgent control command that the log lacks for a state machine, or null if there is none.</summary>
    private MachineControl? NextControlCommand(Replica replica, ReplicaContext context, TimeSpan now)
    {
        Comparison comparison = replica.Record.Comparison;
        if (context.Backlog?.NextCommand(now) is { } ofBacklog) return ofBacklog;
        MachineFault? reported = replica.Record.Halts.GetValueOrDefault(raft.Id.Value)?.Fault;
        if (replica.Fault != reported && (replica.IsRunning || replica.Fault is not null))
            return new MachineControl.Report(replica.Name, raft.Id, replica.Fault);
        if (_edits.CommandFor(replica) is { } accept) return accept;
        if (MayUseOwnBuild(replica, now)) return new MachineControl.UseBuild(replica.Name, replica.LoggedBuild, raft.Term);
        if (replica.LatestCheckResult is { } checkResult && comparison.Awaits(raft.Id) && set.Registry.Voters.Contains(raft.Id))
            return new MachineControl.Result(replica.Name, raft.Id, comparison.CheckIndex, checkResult);

        // A new check discards the results of the previous one, so none would ever be agreed if the replicas had not reached it yet.
        bool isCheckPending = replica.Backlog?.Holds(comparison.CheckIndex) == true;
        if (replica.Backlog is not null && comparison.CheckIndex != context.CheckIndex)
            context.UnansweredChecks = comparison.AgreedIndex >= context.CheckIndex ? 0 : Math.Min(context.UnansweredChecks + 1, CheckPausesDoubledMax);
        if (comparison.CheckIndex != context.CheckIndex || isCheckPending) (context.CheckIndex, context.CheckSeenAt) = (comparison.CheckIndex, now);
        if (!raft.IsLeader || !(replica.IsRunning || replica.IndexAwaitingHash > 0) || replica.IsBusy || isCheckPending) return null;

        // No command is accepted until the leader's own state is confirmed.
        if (replica is { IsRunning: true, NeedsCheck: true }) return new MachineControl.Check(replica.Name, replica.HasShape);

        // A member that has announced a new build waits for a hash of the state, and so does a graceful stop.
        ulong builds = set.Registry.Announcements.Values.Aggregate(0UL, (sum, program) => sum + (program.Machines.GetValueOrDefault(replica.Name)?.Build ?? 0));
        bool isLastCheck = _stop is { IsDone: false } && comparison.IsSettled
            && (set.Registry.Voters.Length == 1 || _stop.IsNeededByOtherBuilds(replica));
        if (builds != context.Builds || isLastCheck) (context.Builds, context.StateCheckAt) = (builds, now);

        // A new check invalidates the responses to the previous one, for which slower nodes may still be hashing.
        TimeSpan checkAt = context.CheckIndex == 0 || isLastCheck ? now : context.CheckSeenAt + options.DigestInterval;
        if (!comparison.IsSettled) checkAt = Later(checkAt + (2 * options.DigestInterval * (1 << context.UnansweredChecks)), context.StateCheckAt);
        bool withState = replica.HasShape && comparison.IsStateUnchecked && now >= context.StateCheckAt;
        return now >= checkAt && (withState || comparison.AreRepliesUnchecked) ? new MachineControl.Check(replica.Name, withState) : null;

        static TimeSpan Later(TimeSpan one, TimeSpan other) => one > other ? one : other;
    }

    /// <summary>
    /// Transfers leadership, if this leader has a halted replica, to a voter on which more replicas run. The reason is that the leader responds to all
    /// commands.
    /// </summary>
    public void HandOverIfHalted(TimeSpan now)
    {
        if (_halts.IsAnnounced) _libraries.Tick(now);
        if (_halts.IsAnnounced && _appliedTerm == raft.Term) _builds.Tick(now);

        // Only committed entries show which other nodes have halted. Without them, two halted nodes would transfer leadership back and forth forever.
        if (!raft.HasCommittedInTerm || !HasFault)
        {
            _handOverAt = TimeSpan.MaxValue;
            return;
        }

        // If all replicas have halted on the same command, their reports will have arrived by then.
        if (_handOverAt == TimeSpan.MaxValue) _handOverAt = now + RetryInterval;
        if (now >= _handOverAt) HandOver(now);
    }

    private void HandOver(TimeSpan now)
    {
        Replica[] replicas = set.Replicas.ToArray();
        NodeId successor = raft.FindSuccessor(peer => now - raft.ProgressOf(peer)?.HeardAt < RetryInterval && set.Registry.Announcements.ContainsKey(peer.Value)
            && Array.Exists(replicas, replica => replica.Fault is not null && !replica.Record.Halts.ContainsKey(peer.Value))
            && !Array.Exists(replicas, replica => replica.Fault is null && replica.Record.Halts.ContainsKey(peer.Value)));
        _handOverAt = now + (!successor.IsNone && raft.TransferLeadership(successor, now) ? 10 * RetryInterval : options.Raft.HeartbeatInterval);
    }

    private sealed class ReplicaContext(
        MachineGate gate, StateSource source, StateTransfer transfer, ConfirmationWait confirmation, AbandonedEntries abandoned, MachineDirectoryManager? files)
    {
        public MachineGate Gate => gate;

        public StateSource Source => source;

        public StateTransfer Transfer => transfer;

        public ConfirmationWait Confirmation => confirmation;

        public AbandonedEntries Abandoned => abandoned;

        /// <summary>Null unless the state machine is durable.</summary>
        public MachineDirectoryManager? Files => files;

        /// <summary>Null unless the state machine has its own thread.</summary>
        public BacklogWatch? Backlog { get; init; }

        public MachineControl? LastProposed { get; set; }

        public int Retries { get; set; }

        public TimeSpan RetryAt { get; set; }

        public TimeSpan JobBegunAt { get; set; }

        public TimeSpan ReloadAt { get; set; }

        public long CheckIndex { get; set; }

        public TimeSpan CheckSeenAt { get; set; }

        /// <summary>How many checks of a database in a row have been replaced before a majority agreed, as happens while the followers' threads lag.</summary>
        public int UnansweredChecks { get; set; }

        public TimeSpan StateCheckAt { get; set; }

        /// <summary>The sum of the members' builds when this node last looked for a change.</summary>
        public ulong Builds { get; set; }
    }
}
