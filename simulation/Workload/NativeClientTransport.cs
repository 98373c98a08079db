using DEngine.Core.Members;
using DEngine.Protocol.Client;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Network;

namespace DEngine.Simulation.Workload;

/// <summary>
/// Connects native clients to the cluster, by running the real client's router over simulated connections. Several clients may share one instance, as callers
/// in one process do. It also checks the router: every operation must complete by its deadline, and an operation that was definitely rejected must not be
/// reported as unknown.
/// </summary>
internal sealed class NativeClientTransport : IClientPort, IWireUser
{
    private readonly SimulatedWorld _world;
    private readonly int _index;
    private readonly ClientRouterOptions _options;
    private readonly SimulatedCredentials? _credentials;
    private readonly bool _isInterrupted;
    private readonly Dictionary<long, SimulatedWire> _wires = [];
    private readonly SortedDictionary<ulong, Asked> _asked = [];
    private readonly Dictionary<ulong, Asked> _attempts = [];
    private readonly TimeSpan _leaderlessMax;
    private readonly EndpointList<int> _endpoints;
    private readonly bool _discoversEndpoints;
    private ClientRouter _router;
    private DeterministicRandom _interruptions;
    private TimeSpan _wakeAt = TimeSpan.MaxValue;
    private bool _isStopped;
    private bool _isStopping;
    private ulong _nextId;
    private long _respondingConnection;
    private Membership? _reportedMembers;
    private TimeSpan? _leaderlessSince;

    /// <param name="world">The simulated world.</param>
    /// <param name="plan">The plan of the run.</param>
    /// <param name="index">The index of the client that owns the instance, which is the first one if several share it.</param>
    public NativeClientTransport(SimulatedWorld world, RunPlan plan, int index)
    {
        _world = world;
        _index = index;
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.NativeClients, index + 1, 1);

        // If nodes have addresses, a client is given only the first one.
        int endpoints = plan.HasAddresses ? 1 : plan.NodeCount + plan.Workload.Native.DeadEndpoints;
        _endpoints = new EndpointList<int>([.. Enumerable.Range(0, endpoints)], static (one, other) => one == other);
        _discoversEndpoints = plan.HasAddresses;
        _options = NativeClientPlan.RouterOf(plan);
        _leaderlessMax = endpoints > 1 ? _options.LeaderlessMax : TimeSpan.MaxValue;
        _router = new ClientRouter(endpoints, _options, this, random);
        _credentials = SimulatedCredentials.Of(plan, index);
        (_isInterrupted, _interruptions) = (plan.Workload.Inputs.UsesAllOptions, new RandomStreams(plan.Seed).Of(Concern.Interruptions, index));
    }

    /// <summary>The newest connection that has completed its handshake.</summary>
    public SimulatedWire? Wire { get; private set; }

    private TimeSpan Now => _world.Queue.Now;

    /// <summary>Starts the router when the run begins.</summary>
    public void Begin()
    {
        _router.Tick(Now);
        ScheduleNext();
    }

    public void Write(SimulatedClient client, ClientOperation operation)
    {
        Start(client, operation, id =>
        {
            _router.Submit(id, CommandBuffer.Copy(operation.Command), operation.GiveUpAt, Now);
            if (_asked.ContainsKey(id) && Interrupts(0.05)) _router.Cancel(id);
        });
    }

    public void Read(SimulatedClient client, ClientOperation operation) =>
        Start(client, operation, id => _router.Read(id, operation.Step.Consistency, operation.GiveUpAt, Now));

    public void OnWake()
    {
        if (Now >= _wakeAt) _wakeAt = TimeSpan.MaxValue;
        if (!_isStopped && Interrupts(0.03)) Stop();
        _router.Tick(Now);
        ScheduleNext();
    }

    public void OnConnected(SimulatedWire wire, NodeId node)
    {
        Wire = wire;
        _reportedMembers = null;
        if (_discoversEndpoints && _world.Nodes[wire.Endpoint].Node is { Raft: var raft })
            _router.OnGreeted(wire.Connection, node, raft.Identity, raft.History, Now);
        else _router.OnConnected(wire.Connection, node, Now);
        ScheduleNext();
    }

    public void OnClosed(SimulatedWire wire)
    {
        ForgetWire(wire.Connection);
        _router.OnClosed(wire.Connection, Now);
        ScheduleNext();
    }

    public void OnResponse(Request request, SimulatedWire wire, NodeResponse response)
    {
        // The node has ended a watch just before this response, which the client has already received when it disconnects.
        bool endsWatch = Interrupts(0.03);
        if (endsWatch) _router.OnWatchEndedByNode(wire.Connection, Now);
        bool isCurrent = !endsWatch || _router.Uses(wire.Connection), isThrottled = request.Kind != RequestKind.Command && Interrupts(0.15);
        if (isCurrent && !isThrottled) NoteLeader(request, wire, response);
        if (isThrottled)
        {
            // This stands for a front end that has rejected the read because of a rate quota.
            _router.OnReadThrottled(wire.Connection, request.Attempt, Now);
        }
        else if (request.Kind == RequestKind.Command)
        {
            bool isRejected = response.Status is CommandStatus.NoLeader or CommandStatus.Overloaded or CommandStatus.StorageFull
                or CommandStatus.SessionExpired or CommandStatus.SessionWindowExceeded;
            if (isCurrent && isRejected && _attempts.Remove(request.Attempt, out Asked? rejected)) rejected.Open--;
            _router.OnResult(wire.Connection, request.Attempt, response.Status, response.Leader, response.Reply, Now);
        }
        else if (_router.OnReadResult(wire.Connection, request.Attempt, response.ReadStatus, Now) && _asked.Remove(request.Attempt, out Asked? asked))
        {
            asked.Client.OnNativeRead(asked.Operation, response);
        }

        ScheduleNext();
    }

    void IClientPort.Dial(long connection, int endpoint) => _wires.Add(connection, _world.Wires.Dial(this, _index, connection, _endpoints[endpoint]));

    void IClientPort.HangUp(long connection)
    {
        if (_wires.TryGetValue(connection, out SimulatedWire? wire)) SimulatedWires.HangUp(wire);
        ForgetWire(connection);
    }

    bool IClientPort.TrySend(long connection, ulong attempt, EntryKind kind, ReadOnlyMemory<byte> payload)
    {
        if (kind == EntryKind.Command) NoteAttempt(attempt, payload.Span);
        return TrySend(connection, new Request(_index, RequestKind.Command) { Attempt = attempt, EntryKind = kind, Payload = payload });
    }

    bool IClientPort.TrySendRead(long connection, ulong read)
    {
        ClientOperation operation = _asked[read].Operation;
        RequestKind kind = operation.Function == ClientFunction.Scan ? RequestKind.Scan : RequestKind.Read;
        return TrySend(connection, new Request(_index, kind) { Attempt = read, Consistency = operation.Step.Consistency, Key = operation.Key });
    }

    void IClientPort.Complete(ulong operation, OperationOutcome outcome, ReadOnlySpan<byte> reply)
    {
        if (!_asked.Remove(operation, out Asked? asked))
            throw new ViolationException($"ANS a native client received the outcome of its operation {operation} twice");
        if (outcome == OperationOutcome.Unknown && asked.Open == 0)
        {
            throw new ViolationException(
                $"ANS client {asked.Client.Index} received an unknown outcome for {asked.Operation.Function} {asked.Operation.Key}, "
                    + "but none of its attempts can have been applied");
        }

        asked.Client.OnNativeWrite(asked.Operation, outcome, reply);
    }

    void IClientPort.FailRead(ulong read, ReadStatus status)
    {
        if (_asked.Remove(read, out Asked? asked)) asked.Client.OnNativeReadFailed(asked.Operation);
    }

    private bool Interrupts(double probability) => _isInterrupted && !_world.IsSettled && _interruptions.Chance(probability);

    private void Stop()
    {
        (_isStopped, _isStopping) = (true, true);
        _router.Stop(Now);
        _isStopping = false;
    }

    /// <summary>Replaces a stopped client, which must have completed every operation and closed every connection.</summary>
    private void Replace()
    {
        if (_asked.Count > 0 || _wires.Count > 0 || _router.NextDeadline is not null)
            throw new ViolationException($"ANS client {_index} has stopped, but still has {_asked.Count} operations and {_wires.Count} connections");
        _attempts.Clear();
        (_router, _isStopped) = (new ClientRouter(_endpoints.Count, _options, this, new DeterministicRandom(_interruptions.NextUInt64())), false);
        _router.Tick(Now);
    }

    /// <summary>Starts an operation. If the client has just stopped, the operation must fail immediately, and a new client takes over.</summary>
    private void Start(SimulatedClient client, ClientOperation operation, Action<ulong> submit)
    {
        var asked = new Asked(++_nextId, client, operation);
        _asked.Add(asked.Id, asked);
        submit(asked.Id);
        if (_isStopped && !_isStopping) Replace();
        ScheduleNext();
    }

    /// <summary>
    /// Records an attempt, which stays open until it is definitely rejected. If two deletions of the same key are in progress, it is unknown which of them an
    /// attempt belongs to.
    /// </summary>
    private void NoteAttempt(ulong attempt, ReadOnlySpan<byte> payload)
    {
        if (!SessionEnvelope.TryRead(payload, out SessionEnvelope envelope)) return;
        int found = 0;
        foreach (Asked asked in _asked.Values)
        {
            if (!envelope.Command.SequenceEqual(asked.Operation.Command)) continue;
            asked.Open++;

            // An attempt that is retried before it gets a response stays open regardless of any late response, because the session ignores that response.
            _attempts.Remove(asked.LastAttempt);
            asked.LastAttempt = attempt;
            if (found++ == 0) _attempts.Add(attempt, asked);
        }

        if (found > 1) _attempts.Remove(attempt);
    }

    private bool TrySend(long connection, Request request)
    {
        if (!_wires.TryGetValue(connection, out SimulatedWire? wire)) return false;
        _world.Wires.Send(wire, _world.Register(request with { Wire = wire.Number, Credentials = _world.IsSettled ? null : _credentials }));
        return true;
    }

    /// <summary>
    /// Updates the endpoints from the membership that the connected node reports. After the faults end, an operator supplies all endpoints, because every node
    /// that the client knows may have left the cluster.
    /// </summary>
    private void LearnMembers()
    {
        if (_world.IsSettled) _endpoints.Learn([.. Enumerable.Range(0, _world.Nodes.Length)], _router);
        if (Wire is not { State: WireState.Open } wire || !_router.Uses(wire.Connection) || _world.Nodes[wire.Endpoint].Node is not { Raft: var raft }) return;
        Membership committed = raft.MembershipAt(raft.CommitIndex);
        if (!_world.IsSettled) _endpoints.Learn([.. committed.Members.ToArray().Select(member => (int)member.Id.Value - 1)], _router);
        if (ReferenceEquals(_reportedMembers, _reportedMembers = committed)) return;
        IEnumerable<Member> serving = committed.Members.ToArray().Where(member => member is { IsWitness: false, Identity.IsNone: false });
        _router.OnMembers(wire.Connection, [.. serving.Select(member => new MemberEndpoint(member.Identity, ""))], Now);
    }

    private void ScheduleNext()
    {
        if (_discoversEndpoints) LearnMembers();
        CheckDeadlines();
        CheckLeader();
        if (_router.NextDeadline is not { } next) return;
        if (next < Now) next = Now;
        if (next >= _wakeAt && _wakeAt > Now) return;
        _wakeAt = next;
        _world.Queue.At(next, new SimulationEvent(EventKind.RouterWakes, Number: _index));
    }

    /// <summary>Checks that no operation is overdue. The router is ticked on time, so it must complete every operation on time.</summary>
    private void CheckDeadlines()
    {
        foreach (Asked asked in _asked.Values)
        {
            if (Now > asked.Operation.GiveUpAt)
            {
                throw new ViolationException(
                    $"ANS client {asked.Client.Index} has not received the outcome of {asked.Operation.Function} {asked.Operation.Key}");
            }
        }
    }

    /// <summary>
    /// Tracks how long the connected node has been without a leader. Only a response that involved a leader shows that the node has one. An eventual read or an
    /// attempt with an unknown outcome does not.
    /// </summary>
    private void NoteLeader(Request request, SimulatedWire wire, NodeResponse response)
    {
        if (_respondingConnection != wire.Connection) (_respondingConnection, _leaderlessSince) = (wire.Connection, null);
        bool isCommand = request.Kind == RequestKind.Command;
        if (isCommand ? response.Status == CommandStatus.Applied : response.ReadStatus == ReadStatus.Ready && request.Consistency != ReadConsistency.Eventual)
            _leaderlessSince = null;
        else if (isCommand ? response.Status is CommandStatus.NoLeader or CommandStatus.Unknown : response.ReadStatus == ReadStatus.NoLeader)
            _leaderlessSince ??= Now;
        else if (isCommand && response.Status is CommandStatus.SessionExpired or CommandStatus.SequenceInvalid or CommandStatus.SessionWindowExceeded)
            _leaderlessSince = null;
    }

    private void ForgetWire(long connection)
    {
        _wires.Remove(connection);
        if (connection == _respondingConnection) _leaderlessSince = null;
    }

    private void CheckLeader()
    {
        if (_leaderlessSince is { } since && Now - since > _leaderlessMax)
            throw new ViolationException($"ANS client {_index} stays with a node that has found no leader since {since.TotalSeconds:0.000000} s");
    }

    /// <summary>An operation that a client is waiting for.</summary>
    private sealed class Asked(ulong id, SimulatedClient client, ClientOperation operation)
    {
        public ulong Id { get; } = id;

        public SimulatedClient Client { get; } = client;

        public ClientOperation Operation { get; } = operation;

        public ulong LastAttempt { get; set; }

        /// <summary>The number of attempts that were sent and not definitely rejected.</summary>
        public int Open { get; set; }
    }
}
