using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Checking.Histories;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Workload;

/// <summary>
/// A simulated client process. It performs one operation at a time against its current node, through its own session or the node's, and records its part of the
/// history. Every value that it writes is unique in the run. It either generates its own operations or is given them.
/// </summary>
internal sealed class SimulatedClient : ISessionPort
{
    /// <summary>The number from which the operations of the liveness phase count, so that they do not depend on how many operations came before.</summary>
    private const long FirstLivenessOperation = 1_000_000;

    private readonly SimulatedWorld _world;
    private readonly RunPlan _plan;
    private readonly RandomStreams _streams;
    private readonly OperationGenerator _operations;
    private readonly OperationTracker _tracker;
    private readonly SequenceNumberReuse _sequenceReuse;
    private readonly SimulatedCredentials? _credentials;
    private readonly TimeSpan _normalTimeout;
    private readonly TimeSpan _hastyTimeout;
    private readonly Queue<OperationStep> _waiting = new();
    private readonly bool _ownsNative;
    private SessionClient _session;
    private DeterministicRandom _routing;
    private ClientOperation? _current;
    private ClientOperation? _operationToCancel;
    private TimeSpan _wakeAt = TimeSpan.MaxValue;
    private bool _generatesOperations;
    private long _generatedCount;
    private int _endpoint;
    private int _generation;
    private bool _readsOnly;
    private bool _owesWrite;
    private long? _goal;
    private int _livenessTimeouts;

    /// <param name="world">The simulated world.</param>
    /// <param name="plan">The plan of the run.</param>
    /// <param name="index">The zero-based index of the client.</param>
    /// <param name="before">The previous client, whose connection this one may share.</param>
    /// <param name="decides">
    /// Whether the client generates its own operations from the start. Otherwise it performs only the operations that it is given, until it gets a goal:
    /// a number of operations that must succeed after the faults have ended.
    /// </param>
    public SimulatedClient(SimulatedWorld world, RunPlan plan, int index, bool decides, SimulatedClient? before)
    {
        _world = world;
        _plan = plan;
        _streams = new RandomStreams(plan.Seed);
        _operations = new OperationGenerator(plan, index, world.Machine);
        _tracker = new OperationTracker(world, plan, index);
        _generatesOperations = decides;
        Index = index;
        DeterministicRandom random = _streams.Of(Concern.Client, index);
        _sequenceReuse = new SequenceNumberReuse(world, plan, index);
        _credentials = SimulatedCredentials.Of(plan, index);
        _normalTimeout = plan.Node.Raft.ElectionTimeoutMax * random.Between(3, 12);
        _hastyTimeout = plan.Workload.IsHasty ? random.Between(plan.Node.Raft.ElectionTimeoutMin / 10, plan.Node.Raft.ElectionTimeoutMin * 2) : _normalTimeout;
        _session = new SessionClient(plan.Node.OwnSession, this, random.NextUInt64());
        _endpoint = (int)random.Next(plan.NodeCount);
        _routing = random;
        (bool isNative, bool joins) = plan.Workload.Native.Of(plan.Seed, index);
        if (!isNative) return;
        Native = joins && before?.Native is { } shared ? shared : new NativeClientTransport(world, plan, index);
        _ownsNative = Native != before?.Native;
    }

    /// <summary>The client's native connection, or null if it is not a native client.</summary>
    public NativeClientTransport? Native { get; }

    public int Index { get; }

    /// <summary>
    /// The timeout for an operation. Once the client has a goal, the timeout doubles, up to a limit, each time that the client waits without success.
    /// Otherwise, clients that give up and send new requests would keep a slow cluster with a backlog busy forever.
    /// </summary>
    public TimeSpan Timeout => _goal is null ? _hastyTimeout : _normalTimeout * (1 << Math.Min(_livenessTimeouts, 4));

    /// <summary>The number of operations that succeeded.</summary>
    public long Succeeded { get; private set; }

    /// <summary>The most recently started operation, or null if none has started.</summary>
    public ClientOperation? Latest { get; private set; }

    /// <summary>The position of the node that the client contacted last.</summary>
    public int AskedNode => (_current is { IsNative: true } ? Native!.Wire?.Endpoint : _current?.Step.Via ?? _current?.Tries?.Endpoint) ?? _endpoint;

    /// <summary>Whether an operation is in progress or queued.</summary>
    public bool IsBusy => _current is not null || _waiting.Count > 0;

    /// <summary>Whether the client has reached its goal and has no operation in progress.</summary>
    public bool IsDone => _goal is { } goal && Succeeded >= goal && !_owesWrite && !IsBusy;

    /// <summary>Starts the client when the run begins.</summary>
    public void Begin()
    {
        if (_ownsNative) Native!.Begin();
        ScheduleBegin(TimeSpan.Zero);
    }

    /// <summary>Makes the client generate operations until the given number of them have succeeded, including a write, and then stop.</summary>
    /// <param name="more">The number of additional successes.</param>
    /// <param name="readsOnly">Whether the client performs only linearizable reads.</param>
    public void SetGoal(long more, bool readsOnly = false)
    {
        (_readsOnly, _owesWrite) = (readsOnly, more > 0 && !readsOnly);
        _waiting.Clear();
        _goal = Succeeded + more;
        _livenessTimeouts = 0;
        _generatedCount = readsOnly ? FirstLivenessOperation * 2 : Math.Max(_generatedCount, FirstLivenessOperation);
        SwitchNode();
        _generatesOperations = true;
        _generation++;
        if (_current is null) ScheduleBegin(TimeSpan.Zero);
    }

    /// <summary>Generates and begins the client's next operation.</summary>
    /// <param name="generation">The generation of the event. An event from before the goal was set is ignored.</param>
    public void BeginNext(int generation)
    {
        if (generation != _generation || _current is not null || !MayBegin()) return;
        OperationStep operation = _operations.Generate(++_generatedCount, isUnderFaults: !_world.IsSettled, _world.Queue.Now);
        if (_goal is null) _world.Perform(_operations.GenerateStoreOperation(_generatedCount) ?? operation);
        else Begin(ForLivenessPhase(operation));
    }

    /// <summary>Begins an operation immediately, or queues it if another one is in progress.</summary>
    public void Begin(OperationStep operation)
    {
        _waiting.Enqueue(operation);
        if (_current is null) BeginWaiting();
        ScheduleNext();
    }

    /// <summary>
    /// Restarts the client, which forgets its session and its operations. This does nothing for a native client, whose session belongs to the connection.
    /// </summary>
    public void Restart()
    {
        if (Native is not null) return;
        _world.Contents.Add(Quantity.ClientRestarts);
        _world.OnClientMoment(AskedNode, Moment.ClientRestarts);
        _waiting.Clear();
        _session = new SessionClient(_plan.Node.OwnSession, this, _routing.NextUInt64());
        if (_current is not { } operation) return;
        _world.Contents.Add(Quantity.LostOperations);
        FinishUnknown(operation);
    }

    public string Describe() =>
        _current is null ? $"client {Index} idle" : $"client {Index} at {_current.Function} {_current.Key} since {_current.StartedAt}";

    public void OnWake()
    {
        TimeSpan now = _world.Queue.Now;
        if (now >= _wakeAt) _wakeAt = TimeSpan.MaxValue;
        ClientOperation? cancelled = _operationToCancel == _current && now >= _operationToCancel?.GiveUpAt ? _operationToCancel : null;
        if (cancelled is not null) _session.Cancel(cancelled.Number);
        _session.Tick(now);
        if (cancelled is not null && cancelled == _current) throw new ViolationException($"ANS client {Index} has canceled a write, but receives no outcome");
        if (_current is { } operation && !operation.IsNative && now >= operation.GiveUpAt) GiveUp(operation);
        if (_current is { Tries: not null } asked && now >= asked.RetryAt) SendOperation(asked);
        if (_current is { IsRead: true, IsNative: false } read && now >= read.RetryAt)
        {
            SwitchNode();
            SendRead(read);
        }

        ScheduleNext();
    }

    public void OnResponse(long number, Request request, NodeResponse response)
    {
        switch (request.Kind)
        {
            case RequestKind.Command:
                if (response.Status != CommandStatus.Applied) SwitchNode();
                else if (request.EntryKind == EntryKind.Command) _sequenceReuse.OnApplied(request, response);
                _session.OnResult(request.Attempt, response.Status, response.Reply, _world.Queue.Now);
                break;
            case RequestKind.Repetition:
                _sequenceReuse.OnResponse(request, response);
                break;
            case RequestKind.Operation:
                if (_current is { } operation && operation.Number == request.Attempt) OnOperationResponse(operation, response);
                break;
            case RequestKind.Read or RequestKind.Scan:
                if (_current is { } read && read.RequestNumber == number) OnReadResponse(read, response);
                break;
            default:
                throw new InvalidOperationException($"unknown request {request.Kind}");
        }

        ScheduleNext();
    }

    /// <summary>Completes a write that was sent over a connection.</summary>
    public void OnNativeWrite(ClientOperation operation, OperationOutcome outcome, ReadOnlySpan<byte> reply)
    {
        Expect(operation);
        Complete(operation, outcome, reply);
        ScheduleNext();
    }

    /// <summary>Completes a read that received a response over a connection.</summary>
    public void OnNativeRead(ClientOperation operation, NodeResponse response)
    {
        Expect(operation);
        operation.ValueRead = response.Value;
        Finish(_tracker.RecordResponse(operation, response, _world.Queue.Now), succeeded: true);
        ScheduleNext();
    }

    /// <summary>Completes a read that was sent over a connection and failed.</summary>
    public void OnNativeReadFailed(ClientOperation operation)
    {
        Expect(operation);
        GiveUp(operation);
        ScheduleNext();
    }

    private void Expect(ClientOperation operation)
    {
        if (_current != operation)
            throw new ViolationException(
                $"ANS client {Index} received the outcome of {operation.Function} {operation.Key}, but is not waiting for that operation");
    }

    void ISessionPort.Send(ulong attempt, EntryKind kind, ReadOnlyMemory<byte> payload, TimeSpan now)
    {
        // An earlier attempt may have been lost, or the node may be down, so try another node occasionally.
        if (_routing.Chance(0.2)) SwitchNode();
        var request = new Request(Index, RequestKind.Command) { Attempt = attempt, EntryKind = kind, Payload = payload };
        _world.SendRequest(_endpoint, _world.IsSettled ? request : request with { Credentials = _credentials });
    }

    void ISessionPort.Complete(ulong operation, OperationOutcome outcome, ReadOnlySpan<byte> reply)
    {
        if (_current is { } current && current.Number == operation) Complete(current, outcome, reply);
    }

    /// <summary>
    /// Adapts an operation for the liveness phase, which begins by lifting the quotas. Success must prove that there is a quorum, which an eventual read does
    /// not.
    /// </summary>
    private OperationStep ForLivenessPhase(OperationStep generated)
    {
        if (_readsOnly)
            return new OperationStep(Index, generated.Number, ClientFunction.Read, generated.Function == ClientFunction.Scan
                ? WorkloadPlan.KeyOf(0)
                : generated.Key);

        if (_world.States.At(_world.States.LastIndex).Store.Limits.Count > 0) return OperationStep.OfStore(Index, generated.Number, StoreAction.Quota);
        if (Succeeded >= _goal) return _operations.GenerateWrite(generated.Number);
        return generated.Consistency == ReadConsistency.Eventual ? generated with { Consistency = ReadConsistency.Linearizable } : generated;
    }

    private TimeSpan TimeoutFor(OperationStep step) => step.Timeout ?? Timeout;

    private bool MayBegin() => _goal is { } goal ? Succeeded < goal || _owesWrite : _generatesOperations && _generatedCount < _plan.Workload.OperationsMax;

    /// <summary>
    /// Switches to another node. It often picks a node that believes that it is the leader (if two do, one is wrong). It never picks a permanently broken node,
    /// because connections to such a node fail. A follower read usually, but not always, picks a follower, because there may be no usable one.
    /// </summary>
    private void SwitchNode()
    {
        if (_current is { Step.Via: not null }) return;
        bool wantsFollower = _current is { Step.FromFollower: true } && _routing.Chance(0.7);
        bool wantsLeader = !wantsFollower && _routing.Chance(0.6);
        long start = _routing.Next(_plan.NodeCount);
        for (int i = 0; i < _plan.NodeCount * 2; i++)
        {
            SimulatedNode node = _world.Nodes[(int)((start + i) % _plan.NodeCount)];
            bool isWanted = (!wantsLeader || node.IsLeader) && !(wantsFollower && node.IsLeader) && !(_world.IsSettled && node.LacksData);

            // A leader's only remaining link may go to a witness, which forwards nothing.
            bool isOnlyWay = _plan.Witnesses > 0 && node is { IsLeader: true, FinalState: FinalState.OneLink };
            if ((!isWanted && i < _plan.NodeCount) || (_world.IsSettled ? !_world.TakesPart(node) && !isOnlyWay : node.FinalState != FinalState.Whole))
                continue;
            _endpoint = node.Position;
            return;
        }
    }

    private void BeginWaiting()
    {
        if (!_waiting.TryDequeue(out OperationStep? step)) return;
        TimeSpan now = _world.Queue.Now;

        // A shrunk scenario may contain operations of the liveness phase, and its own liveness phase must not reuse their numbers.
        if (step.Number > FirstLivenessOperation) _generatedCount = Math.Max(_generatedCount, step.Number);
        _routing = _streams.Of(Concern.Routing, Index, step.Number);
        var operation = new ClientOperation(_tracker.ExecuteQuery(step), now) { GiveUpAt = now + TimeoutFor(step), Acknowledged = _world.Reads.Acknowledged };
        _current = Latest = operation;
        if (step.Via is { } via) _endpoint = via;
        else if (step.FromFollower || _routing.Chance(0.3)) SwitchNode();
        _world.Watcher?.OnBegun(now, step);
        byte[] command = _tracker.Begin(operation, now);
        if (Native is { } native && step.Via is null && !step.ThroughNode)
        {
            operation.IsNative = true;
            if (operation.IsRead) native.Read(this, operation);
            else native.Write(this, operation);
        }
        else if (operation.IsRead)
        {
            SendRead(operation);
        }
        else if (step.ThroughNode)
        {
            operation.Tries = new RequestAttempts(_plan.NodeCount, changes: true, first: _endpoint, deadline: operation.GiveUpAt);
            SendOperation(operation);
            operation.GiveUpAt += TimeoutFor(step);
        }
        else
        {
            // An impatient client occasionally closes its session and starts another, and cancels operations for which it has set no deadline.
            if (_plan.Workload.IsHasty && step.Number % 5 == 0) _session.Close(now);
            _operationToCancel = _plan.Workload.IsHasty && step.Number % 2 == 0 ? operation : null;
            _session.Submit(operation.Number, CommandBuffer.Copy(command), _operationToCancel is null ? operation.GiveUpAt : TimeSpan.MaxValue, now);
        }
    }

    /// <summary>Sends an operation through the node's own session. If the node goes down, there will never be a response.</summary>
    private void SendOperation(ClientOperation operation)
    {
        operation.RetryAt = TimeSpan.MaxValue;
        int endpoint = operation.Step.Via ?? operation.Tries!.Endpoint;
        TimeSpan now = _world.Queue.Now;

        // A node that is waiting for a leader holds a write until the write times out, so the CLI sends no writes to such a node. The simulator does the same
        // only after the faults have ended, and only for a node that will never find the leader: one that is not in the cluster, or has no link from the
        // leader.
        SimulatedNode asked = _world.Nodes[endpoint];
        bool isListed = !(_world.IsSettled && asked.Node is { Raft.Leader.IsNone: true }
            && (!_world.TakesPart(asked) || (_world.LeaderOr(-1) is >= 0 and var leader && _world.Network.IsCut(leader, endpoint))));
        if (operation.Step.Via is null && operation.Tries!.PatienceWith(now) is var timeout && !(isListed && asked.IsResponsiveAt(now + timeout)))
        {
            // The connection fails, or the node does not respond to the liveness probe, so nothing was sent.
            if (!operation.Tries.MayBegin(now)) return;
            operation.RetryAt =
                now + (operation.Tries.After(AttemptEnd.NotSent) == AttemptStep.Again ? timeout : timeout + _plan.Node.OwnSession.RetryInterval);
            return;
        }

        TimeSpan limit = TimeoutFor(operation.Step);
        var request = new Request(Index, RequestKind.Operation) { Attempt = operation.Number, Payload = operation.Command, Timeout = limit };
        if (_plan.Application.HostCallPercent > 0 && !_world.IsSettled) request = AsHostCall(request, asked);
        operation.Proposal?.Record.Fence = request.Fence;
        _world.SendRequest(endpoint, request);
    }

    /// <summary>
    /// Makes a request behave like a host's call. A leader service fences its commands with the term that it has seen, and any caller may cancel.
    /// </summary>
    private Request AsHostCall(Request request, SimulatedNode node)
    {
        double chance = _plan.Application.HostCallPercent / 100.0;
        return request with
        {
            Fence = _routing.Chance(chance) ? node.Node?.Raft.Term ?? 0 : 0,
            CancelAfter = _routing.Chance(chance) ? _plan.Node.Raft.ElectionTimeoutMax / (1 << (int)_routing.Next(12)) : null,
        };
    }

    /// <summary>Handles a response as the CLI does. A rejection that guarantees that nothing was done is retried for as long as there is time.</summary>
    private void OnOperationResponse(ClientOperation operation, NodeResponse response)
    {
        TimeSpan now = _world.Queue.Now;
        bool isRejected = response.Outcome is OperationOutcome.NoLeader or OperationOutcome.Overloaded;
        AttemptStep step = operation.Tries!.After(isRejected ? AttemptEnd.Refused : AttemptEnd.Answered);
        if (step == AttemptStep.Done || !operation.Tries.MayBegin(now)) Complete(operation, response.Outcome, response.Reply);
        else operation.RetryAt = step == AttemptStep.Again ? now : now + _plan.Node.OwnSession.RetryInterval;
    }

    private void SendRead(ClientOperation operation)
    {
        operation.RetryAt = _world.Queue.Now + (_plan.Node.Raft.ElectionTimeoutMax * 2);
        RequestKind kind = operation.Function == ClientFunction.Scan ? RequestKind.Scan : RequestKind.Read;
        var request = new Request(Index, kind) { Consistency = operation.Step.Consistency, Key = operation.Key };
        operation.RequestNumber = _world.SendRequest(_endpoint, request);
    }

    private void OnReadResponse(ClientOperation operation, NodeResponse response)
    {
        if (response.ReadStatus == ReadStatus.Ready)
        {
            operation.ValueRead = response.Value;
            Finish(_tracker.RecordResponse(operation, response, _world.Queue.Now), succeeded: true);
            return;
        }

        SwitchNode();
        operation.RequestNumber = 0;
        operation.RetryAt = _world.Queue.Now + _plan.Node.OwnSession.RetryInterval;
    }

    private void Complete(ClientOperation operation, OperationOutcome outcome, ReadOnlySpan<byte> reply)
    {
        TimeSpan now = _world.Queue.Now;
        operation.Response = outcome;
        _tracker.CheckValidity(operation, outcome, RejectionCodec.Read(outcome, reply));
        if (RejectionCodec.Read(
            outcome, reply) is { Cause: RejectionCause.MemoryBudget or RejectionCause.HeapFull or RejectionCause.EventBound or RejectionCause.FedMachineFull })
        {
            MemoryChecker.OnRejected(operation.Command);
            _world.Contents.Add(Quantity.MemoryRefusals);
        }

        if (RejectionCodec.Read(outcome, reply) is { IsQuotaOrShare: true } ofQuota) _tracker.RejectedByQuota(operation, ofQuota);
        if (RejectionCodec.Read(outcome, reply) is { Status: CommandStatus.StorageFull, Cause: RejectionCause.Unstated })
            throw new ViolationException($"ANS client {Index} was rejected with StorageFull, but without a cause");
        switch (outcome)
        {
            case OperationOutcome.Applied:
                Finish(_tracker.Applied(operation, reply, now), succeeded: true);
                break;
            case OperationOutcome.NoLeader:
            case OperationOutcome.Overloaded:
            case OperationOutcome.StorageFull:
            case OperationOutcome.Malformed when AccessRejection.In(reply) != AccessCheckResult.Allowed || operation.IsInvalid:
            case OperationOutcome.Malformed when _plan.Machine is { IsService: true } && operation.Function == ClientFunction.Add:
            case OperationOutcome.Malformed when operation.Proposal?.Machine.MayReject(operation.Command, RejectionCodec.Read(outcome, reply)!) == true:
            case OperationOutcome.Malformed when operation.Step.Store != StoreAction.None || CallerMark.IsIn(operation.Command):
                SwitchNode();
                Finish(_tracker.Rejected(operation, now), succeeded: false);
                break;
            case OperationOutcome.Unknown:
                GiveUp(operation);
                break;
            case OperationOutcome.Malformed:
            default:
                throw new ViolationException($"ANS client {Index} received {outcome} ({RejectionCodec.Read(outcome, reply)?.Cause}) for a well-formed command");
        }
    }

    private void GiveUp(ClientOperation operation)
    {
        _world.Contents.Add(Quantity.GiveUps);
        _world.OnClientMoment(AskedNode, Moment.ClientGivesUp);
        FinishUnknown(operation);
    }

    private void FinishUnknown(ClientOperation operation)
    {
        SwitchNode();
        Finish(_tracker.Unknown(operation, _world.Queue.Now), succeeded: false);
    }

    private void Finish(string outcome, bool succeeded)
    {
        _world.Watcher?.OnEnded(_world.Queue.Now, _current!.Step, outcome);
        _current!.Outcome = outcome;
        if (outcome == nameof(HistoryEventType.Ok) && _current is { IsRead: false, Step: { Store: StoreAction.None, Number: > FirstLivenessOperation } })
            _owesWrite = false;
        bool hasWaited = _world.Queue.Now - _current.StartedAt >= _normalTimeout / 2;
        _current = null;
        _world.Operations++;
        if (succeeded) Succeeded++;
        else if (_goal is not null && hasWaited) _livenessTimeouts++;
        BeginWaiting();
        if (_current is null) ScheduleBegin(_routing.Between(TimeSpan.Zero, _plan.Workload.ThinkTimeMax));
    }

    private void ScheduleBegin(TimeSpan delay)
    {
        // Wait at least one tick, so that the operation begins between events.
        if (!MayBegin()) return;
        _world.Queue.FirstAfter(delay + new TimeSpan(1), new SimulationEvent(EventKind.ClientBegins, From: _generation, Number: Index));
    }

    private void ScheduleNext()
    {
        TimeSpan next = _session.NextDeadline ?? TimeSpan.MaxValue;
        if (_current is { IsNative: false } operation)
        {
            if (operation.GiveUpAt < next) next = operation.GiveUpAt;
            if ((operation.IsRead || operation.Tries is not null) && operation.RetryAt < next) next = operation.RetryAt;
        }

        if (next != TimeSpan.MaxValue) Schedule(next);
    }

    private void Schedule(TimeSpan at)
    {
        if (at < _world.Queue.Now) at = _world.Queue.Now;
        if (at >= _wakeAt && _wakeAt > _world.Queue.Now) return;
        _wakeAt = at;
        _world.Queue.At(at, new SimulationEvent(EventKind.ClientWake, Number: Index));
    }
}
