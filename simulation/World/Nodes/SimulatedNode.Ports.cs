using System.Text;
using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Orders;
using DEngine.Core.Output;
using DEngine.Core.Persistence;
using DEngine.Core.Recovery;
using DEngine.Core.Scrub;
using DEngine.Core.Service;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Core.StateMachine.Services;
using DEngine.Core.Witnesses;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;
using DEngine.Simulation.Archives;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Invariants.Behavior;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World.Network;
using DEngine.Storage.Pages;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.World.Nodes;

/// <summary>The node's inputs from the world, and its outputs to the world.</summary>
internal sealed partial class SimulatedNode : IPersistence, ISnapshotPort, INetwork, IReplySink, INodeObserver
{
    /// <summary>The number of a scan's records that are sent with the response. The rest are read later from the same state.</summary>
    private const int FirstPageMax = 3;

    private static readonly ReadRule Reads = new(ReadConsistency.Linearizable, AllowsOverride: true);

    /// <summary>
    /// The peer incarnations from which the node has received a frame in its current incarnation. The first frame stands in for the handshake.
    /// </summary>
    private readonly HashSet<(int From, Incarnation Life)> _handshakes = [];

    private SimulatedFrame? _currentFrame;
    private TimeSpan? _reportedWitnessAheadAt;
    private bool _isMajorityLost;
    private bool _reportsMissingMembers;

    /// <summary>The health of the running node, as a host would see it.</summary>
    public NodeHealth Health => new()
    {
        HasDigestMismatch = Running.DoubtIndex > 0,
        Standing = Running.Raft.Standing,
        IsRecovering = Running.Raft.IsRecovering,
        IsMajorityLost = _isMajorityLost,
        KnowsLeader = !Running.Raft.Leader.IsNone,
        IsDiskFull = Running.DiskPressure != Core.DiskSpace.DiskPressure.None,
        LacksSpaceForState = Running.DiskPressure == Core.DiskSpace.DiskPressure.NoSpaceForState,
        IsCatchingUp = Running.Lag.Stage != LagStage.None,
    };

    /// <summary>Whether the node tells an operator that no leader can be elected until missing data returns or its loss is accepted.</summary>
    public bool AdvisesAcceptingLoss => Node is not null && (Health.Advice == Advice.RestoreMajority || _reportsMissingMembers || ReportsWitnessAhead);

    public bool ReportsWitnessAhead => _world.Queue.Now - _reportedWitnessAheadAt < _plan.Node.Raft.ElectionTimeoutMax * 20;

    /// <summary>The total size of the received frames with entries or snapshot chunks, over all the node's incarnations.</summary>
    public long BulkBytesReceived { get; private set; }

    public int SnapshotsReceived { get; private set; }

    /// <summary>The value of <see cref="IncarnationNumber"/> when the node last saved a snapshot of its own.</summary>
    public int IncarnationOfLastSave { get; private set; }

    /// <summary>How many of the reads that the simulator submitted directly, without a client, the node has reported as ready to serve.</summary>
    public int OwnReadsServed { get; private set; }

    /// <summary>How many of the reads and writes that the simulator submitted directly have found no leader, or have an unknown outcome.</summary>
    public int OwnRequestsFailed { get; private set; }

    /// <summary>How many of <see cref="OwnRequestsFailed"/> were writes with an unknown outcome.</summary>
    public int OwnWritesUnknown { get; private set; }

    public InputPlan Inputs => _plan.Workload.Inputs;

    private SimulatedFrontEnd FrontEnd => field ??= new SimulatedFrontEnd(_plan);

    public void OnFrame(int from, SimulatedFrame sent)
    {
        FrameResult frame = FrameParser.Parse(sent.Bytes, FrameFormat.PeerFrameBytesMax);
        if (frame.Status != FrameStatus.Frame) throw new ViolationException($"WIRE {Id} received a frame that does not parse: {frame}");
        HardState before = Running.Raft.HardState;
        string? reason = _world.Directories.OnArriving(this, from, sent);
        _currentFrame = sent;
        if (FrameFormat.KindOf(sent.Bytes) is MessageKind.AppendRequest or MessageKind.SnapshotChunk) BulkBytesReceived += sent.Bytes.Length;
        long committed = Running.Raft.CommitIndex;
        NodeId leader = Running.Raft.Leader;
        long compared = Running.ConfirmedDigestIndex;
        long confirmed = IsLeader ? Running.Raft.ConfirmedRound : long.MaxValue;
        _behavior!.BeforeFrame(_world.IdOf(from), sent.Sender.Stamp, sent.Bytes, Now);
        _administration!.BeforeFrame(_world.IdOf(from), sent.Sender.Stamp, sent.Bytes, Now);
        int eventsBefore = Running.Raft.Effects.Events.Count;
        if (sent.Sender.Stamp.AuthenticationRule != default && _handshakes.Add((from, sent.Sender.Stamp.Incarnation)))
            Running.Authentication.OnHandshake(sent.Sender.Stamp);
        Running.Deliver(_world.IdOf(from), sent.Sender.Stamp, sent.Bytes, Now, _world.Dials.IncarnationAt(this, from));
        if (Running.Raft.HardState != before && Running.Raft.HardState.VotedFor == _world.IdOf(from) && !sent.IsForged)
            Home.Promises.OnVoted(Running.Raft, sent.Sender.Stamp.Directory);
        if (Running.Raft.CommitIndex > committed) ReplicationProgressChecker.OnCommitted(Running.Raft);
        if (Running.Raft.Leader != leader && Running.Raft.Leader == _world.IdOf(from)
            && sent.Sender.Incarnation is { } incarnation && incarnation.IsFromOtherCluster != HasForeignDirectory)
            throw new ViolationException($"IDN {Id} follows {_world.IdOf(from)}, a leader of another history");
        _world.Contents.OnFrameProcessed(Running, _plan.Node, compared, confirmed);
        _world.Directories.OnFrameProcessed(Position, Running, before.Term, from, (MessageKind)sent.Bytes[FrameFormat.HeaderBytes], reason);
        _administration.AfterFrame(_world.IdOf(from), sent.Sender.Stamp, sent.Bytes);

        // Like a forged frame, a frame that is rejected because of an outdated release does not require the node to do anything.
        bool isOutdated = Running.Raft.Effects.Events.FindIndex(eventsBefore, happened => happened is OutdatedProgram) >= 0;
        _behavior.AfterFrame(_world.IdOf(from), sent.Sender.Stamp, sent.Bytes, sent.IsForged || isOutdated);
        if (FrameFormat.KindOf(sent.Bytes) == MessageKind.Heartbeat && _behavior.WasFrameValid)
            Home.Times.OnHeartbeat(this, ReceivedFrame.Read<Heartbeat>(sent.Bytes));
        OnInput();
    }

    /// <summary>Checks that the parser detects a frame with a flipped bit. In production, the connection would be closed at this point.</summary>
    public void OnCorruptedFrame(int from, SimulatedFrame sent)
    {
        FrameResult frame = FrameParser.Parse(sent.Bytes, FrameFormat.PeerFrameBytesMax);
        if (frame.Status == FrameStatus.Frame) throw new ViolationException($"WIRE {Id} accepted a corrupted frame of {_world.IdOf(from)} as valid");
    }

    public void OnRequest(long number, Request request)
    {
        if (IsStopping)
        {
            _world.LoseResponse(number);
            return;
        }

        _behavior!.Begin(Now);
        switch (request.Kind)
        {
            case RequestKind.Command or RequestKind.Repetition:
                if (FrontEnd.Admit(Running, request, out ReadOnlyMemory<byte> payload) is { } rejected)
                {
                    _world.Respond(this, number, new NodeResponse { Status = CommandStatus.Malformed, Reply = rejected });
                    break;
                }

                _behavior.Deadlines.OnWrite((ulong)number, payload.Length, Now);
                Running.SubmitCommand((ulong)number, request.EntryKind, payload, Now);
                break;
            case RequestKind.Operation when FrontEnd.RejectionOf(request.Payload.Span) is { } rejection:
                _world.Respond(this, number, new NodeResponse { Outcome = OperationOutcome.Malformed, Reply = rejection.Encode() });
                break;
            case RequestKind.Operation:
                // The caller of a database waits for as long as its write takes.
                bool isUnlimited = DatabaseThread is not null && request.Payload.Span.IndexOf(NamePrefix.Of(MachineDefinition.Name)) >= 0;
                _behavior.Deadlines.OnOperation((ulong)number, isUnlimited ? TimeSpan.MaxValue : Now + request.Timeout);
                _operations!.Submit(new HostOperation(request.Payload, request.Timeout, (outcome, reply) => RespondToOperation(number, outcome, reply))
                {
                    Fence = request.Fence,
                    CancelAfter = request.CancelAfter,
                });
                break;
            case RequestKind.Read or RequestKind.Scan:
                _behavior.Deadlines.OnRead((ulong)number, request.Consistency);
                Running.SubmitRead((ulong)number, Reads.Of(request.Consistency == Reads.Default ? null : request.Consistency));
                break;
            default:
                throw new InvalidOperationException($"unknown request {request.Kind}");
        }

        OnInput();
    }

    public void TransferLeadership(NodeId target)
    {
        Running.TransferLeadership(target, Now);
        OnInput();
    }

    public void ChangeMembership(MembershipChange[] changes)
    {
        _administration!.Changes.Check(changes, () => Running.ChangeMembership(changes, Now), Now);
        OnInput();
    }

    /// <summary>Requests the newest feature level, as an operator would. Returns false if nothing is proposed.</summary>
    public bool Upgrade()
    {
        bool isProposed = _administration!.Changes.Upgrade(Now);
        if (isProposed) _world.Contents.Add(Quantity.Upgrades);
        OnInput();
        return isProposed;
    }

    public PendingAdminRequest SubmitAdminRequest(AdminRequest order, TimeSpan timeout, CallerMark? caller = null)
    {
        PendingAdminRequest pending = caller is { } named ? Running.SubmitOrder(order, Now + timeout, named) : Running.SubmitOrder(order, Now + timeout);
        _administration!.OnAdminRequest(pending);
        _world.AdminRequests.OnGiven(this, order, pending);
        OnInput();
        return pending;
    }

    /// <summary>Takes the next step of a replacement on the event loop.</summary>
    public ReplacementStep Advance(Replacement replacement)
    {
        ReplacementStep step = Running.Advance(replacement, Now);
        OnInput();
        return step;
    }

    /// <summary>
    /// Tells the node to continue with the remaining data, and to give up the logs of the given nodes. Returns false if the node rejects the request.
    /// </summary>
    public bool AcceptLoss(NodeId[] givenUp)
    {
        LossDecision response = Running.AcceptLoss(Now, givenUp);
        OnInput();
        return response.Outcome == LossOutcome.Accepted;
    }

    public void AskForRead(ReadConsistency consistency)
    {
        Running.SubmitRead(NoClientToken, consistency);
        OnInput();
    }

    public void SaveSnapshot()
    {
        _behavior!.Begin(Now);
        Running.SaveSnapshot();
        OnInput();
    }

    /// <summary>Handles a wake-up that the node requested. The node may since have postponed it, or replaced it with an earlier one.</summary>
    public void OnWake()
    {
        if (_world.Queue.Now < _wakeAt) return;
        _wakeAt = TimeSpan.MaxValue;
        ScheduleWake();
    }

    public void OnDiskDone()
    {
        long ticket = _worker.FinishStep();
        CheckDiskStep();
        ShowMisdirectedWrite();
        if (ticket > 0)
        {
            Home.Checker.DiskOf(Position).OnDurable(ticket);
            _behavior!.OnDurable(ticket);
            if (!HasLeftLoop) Running.OnPersisted(ticket, Now);
        }

        if (!HasLeftLoop) OnInput();
    }

    public void OnSnapshotStep()
    {
        Faults.Reads.BeginStep();
        IReadOnlyList<Page> pages = _snapshots.IsSaving ? [.. Pages?.Store.Volume.Pages ?? []] : [];
        SnapshotResult? result = _snapshots.FinishStep();
        Faults.Reads.EndStep(Id, result, _plan.Disk.PortionBytes);
        CheckDiskStep();
        Faults.PowerCuts!.Check();
        Faults.FallbackChecker!.OnStep(
            mustKeepOlder: result is SnapshotResult.Saved { IsCheckpoint: true } && IsDiskHealthy && _plan.Disk.SnapshotsRetained > 1);
        if (result is null && pages.Except(Pages?.Store.Volume.Pages ?? []).Any(page => page.LiveCount > 0)) OnCleaning();
        if (result is SnapshotResult.ForStore done) _world.Contents.OnStoreJob(done.Job);
        if (result is SnapshotResult.Received) _world.OnMoment(this, Moment.Received);
        if (result is not SnapshotResult.Saved saved) return;
        IncarnationOfLastSave = IncarnationNumber;
        Home.Checker.OnSnapshot(Position, Id, saved.Snapshot, isOwn: true);
        _world.Contents.OnSaved(Disk, saved.Snapshot);
        bool hasOlder = !Running.Raft.Snapshot.IsNone && Running.Raft.Snapshot.Last != saved.Snapshot.Last;
        if (saved.IsCheckpoint) _world.Contents.OnCheckpoint(Pages!.Store.Engine.Keys.Rows);
        if (IsDiskHealthy && hasOlder && !saved.IsCheckpoint && _plan.Disk.SnapshotsRetained > 1
            && Disk.Shown().Count(name => name.EndsWith(".snap", StringComparison.Ordinal)) < 2)
            throw new ViolationException($"SNAP {Id} has free space, but keeps no older snapshot to fall back on");
        _world.OnMoment(this, Moment.Saved);
        if (saved.Snapshot.Last.Index > Running.Raft.DurableIndex) _world.OnMoment(this, Moment.Outrun);
    }

    /// <summary>Records that a save has cleaned a page: it moved the page's live values to other pages, and removed the page from the state.</summary>
    private void OnCleaning()
    {
        _world.Contents.Add(Quantity.Cleanings);
        _world.OnMoment(this, Moment.Cleaning);
    }

    public void OnSnapshotResult()
    {
        long applied = Running.AppliedIndex;
        bool wasCorrupted = Pages?.Store.Corruption is not null;
        SnapshotResult result = _snapshots.TakeResult();
        _isDropDue |= result is SnapshotResult.Saved or SnapshotResult.Received;
        if (result is SnapshotResult.Received) SnapshotsReceived++;
        if (result is SnapshotResult.Reloaded) _world.Contents.Add(Quantity.ReloadedStores);
        _behavior!.OnResult(result, Now);
        if (!IsCorrupted && !Faults.HasFailedRead) _resume!.OnResult(result, _world.Nodes.ToArray().Select(node => node.Disk));
        if (result is SnapshotResult.BytesRead read) Resources.OnLent(read.Bytes);
        Running.OnSnapshot(result, Now);
        if (_snapshots.IsIdle && Running.Raft.Effects.Snapshots.Count == 0) Resources.OnIdle();

        // The node has promised nothing about a snapshot that it does not install.
        if (result is SnapshotResult.Received received
            && Running.Raft.Snapshot == (received.Restore.KeptAs.IsNone ? received.Snapshot : received.Restore.KeptAs))
            Home.Checker.OnSnapshot(Position, Id, received.Snapshot, isOwn: false);
        if (result is SnapshotResult.Received { Restore.KeptAs.IsNone: false }) _world.Contents.Add(Quantity.StatesKeptAsPages);
        bool wasRepaired = wasCorrupted && Pages!.Store.Corruption is null && result is SnapshotResult.Received;
        if (wasRepaired) _world.Contents.Add(Quantity.MendedStates);
        if ((Running.AppliedIndex != applied || wasRepaired) && !HasDiverged && !LacksData) CheckRestored();
        if (result is SnapshotResult.Reloaded && MustMatchModel) new QueryChecker(Branch, $"{Id}, after a reload,").CheckFullState(_store!.Inner.NewestRoot());
        if (Running.AppliedIndex != applied && !IsWitness) _world.Archive?.Checker.Forfeit(Running.AppliedIndex);
        if (Running.AppliedIndex != applied && !IsWitness) _world.Contents.Add(Quantity.Transfers);
        if (Running.AppliedIndex != applied) _world.OnMoment(this, Moment.Restored);
        OnInput();
    }

    /// <summary>
    /// Delivers the result of an archive job. As in production, a backup that failed because of a state machine is followed by a snapshot, which halts that
    /// state machine. A backup that found a corrupted store stops the node.
    /// </summary>
    public void OnArchiveResponse(SimulatedArchiveTask task)
    {
        if (task.Divergence is { } divergence) throw divergence;
        _behavior!.Begin(Now);
        _world.Archive!.Checker.OnJobResult(this, task.Job);
        Running.Archive!.OnDone(task.Job, Now);
        if (task.HasCaptureFailed) Running.SaveSnapshot();
        OnInput();
    }

    public void OnLogScrub()
    {
        BeforeScrub();
        Syncs.BeginScrub();
        ScrubStep step = _worker.Scrub();
        if (step.EndsPass) _world.Contents.Add(Quantity.Scrubs);
        OnScrubbed(step, isLog: true);
        if (!IsCorrupted) _world.Limits.OnLogScrubbed(Id, step.Bytes);
        if (step.DropThrough == 0) return;
        Running.OnLogDamaged(step.DropThrough, Now);
        OnInput();
    }

    public void OnSnapshotScrub()
    {
        IReadOnlyList<string> before = IsCorrupted ? Disk.Shown() : [];
        Syncs.BeginScrub();
        OnScrubbed(_snapshots.Scrub(), isLog: false);
        if (IsCorrupted) CorruptedSnapshotChecker.CheckAfterScrub(Id, before, Disk.Shown());
    }

    /// <summary>Returns the current value of a key in the node's store, or null if the key is absent.</summary>
    public string? ValueOf(string key) =>
        View().TryGet(Encoding.UTF8.GetBytes(key), out KeyValueRecord? record) ? Encoding.UTF8.GetString(record.Value.Span) : null;

    void IPersistence.Submit(PersistBatch batch)
    {
        CountEffect();
        WitnessChecker.OnAppended(this, batch);
        Home.Checker.OnAppended(Running, batch);
        Home.Levels.OnAppended(Id, batch);
        Home.Memberships.OnAppended(Position, Running, batch);
        Home.Recoveries.OnSubmitted(Position, Id, batch);
        DurableShadow disk = Home.Checker.DiskOf(Position);
        RaftLog log = Running.Raft.Log;
        if (disk.FindDropped(batch, log) is { } dropped)
            throw new ViolationException($"PRM {Id} restarts its log after {log.Base}, which it has, and drops the following entries up to {dropped}");
        if (batch.TruncateFrom <= log.Base.Index && batch.RestartsAfter == 0)
            throw new ViolationException($"DUR {Id} empties its log for the snapshot up to {log.Base}, but does not record that the log depends on a snapshot");
        disk.OnSubmitted(batch, log);
        _retainedLog?.OnSubmitted(batch, () => Branch);
        if (batch.DropBefore is not null) _dropTicket = batch.Ticket;
        _behavior!.OnSubmitted(batch.Ticket);
        _worker.Submit(batch);
    }

    void ISnapshotPort.Submit(SnapshotRequest request)
    {
        CountEffect();
        _behavior!.OnSubmitted(request, _isInPass);
        if (request is SaveRequest save) Home.Levels.OnSaving(Id, save.Capture);
        if (request is SnapshotRequest.Build && Running.IsStoreReleased) _world.Contents.Add(Quantity.ReleasedStores);
        if (request is SnapshotRequest.Store store) Resources.OnLent(store.Bytes);
        if (request is SnapshotRequest.Read read) _world.Limits.OnChunkRequested(Running, Position, read.Length, Now);
        OnSnapshotRequest(request);
        _snapshots.Submit(request);
    }

    void INetwork.SetDirectory(in DirectoryStamp stamp) => _sendsFrom = new SenderDirectory(stamp, _truth.Past);

    void INetwork.SetRoutes(IReadOnlyList<PeerRoute> routes) => _world.Addresses.SetRoutes(Position, routes);

    string? INetwork.ConnectedAt(NodeId peer) => _world.Addresses.Reaches(Position, (int)peer.Value - 1) ? _world.Addresses.Of((int)peer.Value - 1) : null;

    /// <summary>
    /// Returns whether the node is connected to a peer. In a run without addresses, a node goes down like a machine that loses power, so no connection ever
    /// ends.
    /// </summary>
    bool INetwork.IsConnected(NodeId peer) =>
        !_plan.HasAddresses || (_world.Addresses.Reaches(Position, (int)peer.Value - 1) && _world.Nodes[(int)peer.Value - 1].Node is not null);

    void INetwork.Send(NodeId target, ReadOnlySpan<byte> frame)
    {
        if (FrameFormat.KindOf(frame) == MessageKind.HeartbeatResponse)
            throw new ViolationException($"LIM {Id} queues a heartbeat response after its other messages");
        Send(target, frame, isAhead: false);
    }

    void INetwork.SendAhead(NodeId target, ReadOnlySpan<byte> frame) => Send(target, frame, isAhead: true);

    private void Send(NodeId target, ReadOnlySpan<byte> frame, bool isAhead)
    {
        CountEffect();
        Home.Promises.OnSend(Running, Position, target, frame);
        _behavior!.OnSent(target, frame);
        _administration!.OnSent(target, frame);
        if (FrameFormat.KindOf(frame) == MessageKind.VoteResponse) Home.Times.OnVote(this, target, ReceivedFrame.Read<VoteResponse>(frame));
        if (FrameFormat.KindOf(frame) == MessageKind.IdentityNotice)
            ClaimChecker.OnNotice(Running.Raft, _world.Nodes[(int)target.Value - 1], ReceivedFrame.Read<IdentityNotice>(frame));
        if (_world.Addresses.Reaches(Position, (int)target.Value - 1)) _world.Network.Send(Position, (int)target.Value - 1, _sendsFrom!, frame, isAhead);
        _world.Passes.OnFrame(Position);
        if (MomentOf((MessageKind)frame[FrameFormat.HeaderBytes]) is { } moment) _world.OnMoment(this, moment);
        Reach(PassPoint.Send);
    }

    void IReplySink.OnCommandResult(ulong token, CommandStatus status, NodeId leader, ReadOnlySpan<byte> reply)
    {
        CountEffect();
        _pendingHostTokens.Remove(token);
        if (token == NoClientToken && status is CommandStatus.NoLeader or CommandStatus.Unknown) OwnRequestsFailed++;
        if (token == NoClientToken && status == CommandStatus.Unknown) OwnWritesUnknown++;

        // Evicted keys expire by the leader's time, so this replica's count does not show whether they were too many.
        bool areKeysFull = OwnReplica?.Code?.Service is { Applied.Keys: var keys, KeyBounds: var bounds }
            && (keys.Bytes > bounds.BytesMax
                || (bounds.EvictedMax < IdempotencyBounds.Default.EvictedMax && RejectionCodec.CauseIn(status, reply) == RejectionCause.IdempotencyKeys));
        bool isOfQuota = RejectionCodec.CauseIn(status, reply) == RejectionCause.QuotaUndecided;
        bool isOfSlowCode = RejectionCodec.CauseIn(status, reply) == RejectionCause.SlowMachine
            && (_applicationClock is { HasBeenSlow: true } || HasFullBacklog);
        if (isOfSlowCode) _world.Contents.Add(Quantity.SlowMachineRefusals);
        _behavior!.Deadlines.OnResponded(token, isOverloaded: status == CommandStatus.Overloaded && !areKeysFull && !isOfQuota && !isOfSlowCode);
        if (status == CommandStatus.Applied && IsLeader) DivergenceChecker.OnServed(this, Running);
        _world.Respond(this, (long)token, new NodeResponse { Status = status, Leader = leader, Reply = reply.ToArray() });
        if (status == CommandStatus.Applied) _world.OnMoment(this, Moment.Answer);
    }

    void IReplySink.OnOperationResult(ulong token, OperationOutcome outcome, ReadOnlySpan<byte> reply)
    {
        CountEffect();
        if (RejectionCodec.Read(outcome, reply) is { Cause: RejectionCause.SlowMachine }) _world.Contents.Add(Quantity.SlowMachineRefusals);
        _operations!.OnResult(token, outcome, reply);
        if (outcome == OperationOutcome.Applied) _world.OnMoment(this, Moment.Answer);
    }

    private void RespondToOperation(long number, OperationOutcome outcome, byte[] reply)
    {
        _behavior!.Deadlines.OnResponded((ulong)number);
        if (outcome == OperationOutcome.Applied && _world.RequestOf(number).Fence != 0) _world.Contents.Add(Quantity.FencedOperations);
        _world.Respond(this, number, new NodeResponse { Outcome = outcome, Reply = reply });
    }

    void IReplySink.OnReadResult(ulong token, ReadStatus status, long appliedIndex)
    {
        CountEffect();
        _behavior!.Deadlines.OnResponded(token, isServed: status == ReadStatus.Ready, isOverloaded: status == ReadStatus.Overloaded);
        if (token == NoClientToken && status == ReadStatus.Ready) OwnReadsServed++;
        if (token == NoClientToken && status == ReadStatus.NoLeader) OwnRequestsFailed++;
        if (_hostReads.Remove(token, out Action<bool>? onResult)) onResult(status == ReadStatus.Ready);
        if (token >= NoClientToken) return;
        if (status == ReadStatus.Ready) DivergenceChecker.OnServed(this, Running);

        // If the node's state has diverged and that is not detected yet, the response is dropped, so that the checkers do not report its wrong value.
        if (status != ReadStatus.Ready) _world.Respond(this, (long)token, new NodeResponse { ReadStatus = status });
        else if (HasDiverged || !ReadsFromPages(Encoding.UTF8.GetBytes(_world.RequestOf((long)token).Key))) _world.LoseResponse((long)token);
        else RespondToRead((long)token, appliedIndex);
    }

    private void RespondToRead(long number, long appliedIndex)
    {
        Request request = _world.RequestOf(number);
        if (request.Consistency != ReadConsistency.Eventual) _world.Directories.OnServed(this);

        // A lease that was last valid before the read arrived does not cover the read. A lease may begin within a pass, when a leadership transfer is
        // abandoned.
        if (Running.Raft.HoldsLeaseAt(Now)) _leasedAt = _world.Queue.Now;
        if (request.Consistency == ReadConsistency.Linearizable || (request.Consistency == ReadConsistency.Lease && _leasedAt < _world.AskedAt(number)))
            Home.Rounds.OnResponded(Position, Running, _world.AskedAt(number));
        NodeResponse shown = Show(request, appliedIndex);

        // An eventual read on this node returns the data of another cluster, which cannot be checked against this one.
        if (HasForeignDirectory) _world.LoseResponse(number);
        else _world.Respond(this, number, shown);
    }

    void INodeObserver.OnEvent(NodeEvent happened)
    {
        // A startup applies the committed entries before the conduct checkers exist, and may fail to read a value for one of them.
        if (_behavior is null && happened is PageUnreadable) return;
        _behavior!.OnEvent(happened);
        _administration!.OnEvent(happened);
        if (happened is MembershipEvent claim) ClaimChecker.OnEvent(_world, this, claim);
        switch (happened)
        {
            case RoleChange change:
                ReportedTerm = change.Term;
                _world.OnRoleChange(this, change);
                break;
            case RecoveryEvent recovery:
                if (recovery.Stage == RecoveryStage.MembersMissing) _reportsMissingMembers = recovery.Missing is [_, ..];
                else _isMajorityLost = recovery.Stage is RecoveryStage.MajorityLost or RecoveryStage.HeldByLearner;
                if (recovery.Stage is RecoveryStage.LossAccepted or RecoveryStage.LossOrdered) _world.Contents.Add(Quantity.AcceptedLosses);
                if (recovery.Stage == RecoveryStage.Abandoned) _world.Contents.Add(Quantity.Abandonments);
                Home.Recoveries.OnRecovery(Position, Id, _truth.IsStaleCopy ? null : Running.Raft.Identity, Running.Raft.Log, recovery);
                break;
            case MembershipEvent { Stage: MembershipStage.InEffect } when IsLeader:
                _world.OnMoment(this, Moment.Change);
                break;
            case MovingToPreferredLeader:
                _world.Contents.Add(Quantity.PreferredTransfers);
                break;
            case ChangeProposed { IsReplacement: true } replacement:
                if (replacement.Changes[0].NewDirectory is not null) _world.Contents.Add(Quantity.ReplacedEmpties);
                if (!HasForeignDirectory) EmptyMemberChecker.OnProposed(_world, _plan, this, replacement);
                Home.Memberships.OnAsked(Position, [.. replacement.Changes]);
                break;
            case ChangeProposed proposed:
                if (!HasForeignDirectory) _world.AdminRequests.OnProposed(this, ReportedTerm, proposed);
                Home.Memberships.OnAsked(Position, [.. proposed.Changes]);
                break;
            case WitnessEvent { Stage: WitnessStage.NotAgreed, Peer: var peer } when !IsWitness:
                throw new ViolationException($"WIT {peer} sends entries without data to {Id}, which is not a witness");
            case WitnessEvent { Stage: WitnessStage.Ahead }:
                _reportedWitnessAheadAt = _world.Queue.Now;
                break;
            case OutdatedProgram outdated when !HasForeignDirectory:
                _world.Levels.OnOutdated(Id, outdated, Node?.Raft.Membership.Level ?? FeatureLevel.None);
                _world.Contents.Add(Quantity.OutdatedMessages);
                break;
            case MachineHalted halted:
                OnHalted(halted);
                break;
            case PagesCorrupted { Corruption: { } corruption } when !MayEncounterCorruption:
                throw new ViolationException($"PAGE {Id} reports corruption where there is none: {corruption}");
            case MachineResumed:
                _world.Contents.Add(Quantity.ResumedMachines);
                break;
            case RejectedMessage rejected:
                _world.OnRejected(this, rejected);
                break;
            case StateDiffers { Other: var other } when !_world.IsForger(other):
                // A node that received a forged digest may suspect its own state until it has asked the other nodes.
                _world.Divergence.OnDigestMismatch(this);
                break;
            case UndecodableFrame { From: var from, Reason: var reason }:
                if (!_currentFrame!.IsForged) throw new ViolationException($"WIRE {Id} cannot decode a frame of {from}: {reason}");
                Rejected++;
                break;
        }
    }

    /// <summary>Builds the response to a read from the newest published state.</summary>
    private NodeResponse Show(Request request, long appliedIndex)
    {
        KeyValueView view = View();

        // The checker must learn what this pass has committed before the read is checked.
        Home.Checker.Check(Position, Running);
        Home.Reads.OnShown(Branch, Running, Position, appliedIndex, view);
        if (request.Kind == RequestKind.Scan)
        {
            var page = new List<KeyValueRecord>();
            bool hasMore = view.Scan(Encoding.UTF8.GetBytes(request.Key), default, FirstPageMax, page);
            (Node node, PublishedRoot root, TimeSpan now) = (Running, Root, Now);
            return new NodeResponse
            {
                ReadStatus = ReadStatus.Ready,
                View = view,
                Root = root,
                Access = node.Access.State,
                QueryTimes = query => node.Times.Query(root, query, now),
                Branch = Branch,
                FirstPage = page,
                HasMore = hasMore,
            };
        }

        ReadConsistencyChecker.CheckValue(Branch, Id, request.Key, view);
        return new NodeResponse { ReadStatus = ReadStatus.Ready, View = view, Branch = Branch, Value = ValueOf(request.Key) };
    }

    private static Moment? MomentOf(MessageKind sent) => sent switch
    {
        MessageKind.VoteResponse => Moment.Vote,
        MessageKind.AppendRejected => Moment.Conflict,
        MessageKind.ReadIndexRequest or MessageKind.ReadIndexResponse => Moment.ReadIndex,
        MessageKind.TimeoutNow => Moment.HandOver,
        MessageKind.SnapshotChunk => Moment.Sending,
        MessageKind.PreVoteRequest or MessageKind.VoteRequest => Moment.Campaign,
        _ => null,
    };

    /// <summary>Checks that a node does not sleep while it has work that depends on no other node. Only chance would wake it.</summary>
    private void CheckWakefulness()
    {
        if (_pumpScheduled) return;
        if (Running.AppliedIndex < Running.Raft.CommitIndex && !Running.WaitsForValues)
            throw new ViolationException($"LIVE {Id} sleeps at applied index {Running.AppliedIndex}, with {Running.Raft.CommitIndex} entries committed");
        if (!Running.Raft.Effects.IsEmpty) throw new ViolationException($"LIVE {Id} sleeps with pending effects that have not been executed");
    }

    private void CountEffect()
    {
        _world.Passes.OnEffect(Position);
        if (--_effectsUntilCrash != 0) return;
        IncarnationsEndedInPass.Add(IncarnationNumber);
        throw new SimulatedCrashException($"{Id} ends between two effects of a pass");
    }
}
