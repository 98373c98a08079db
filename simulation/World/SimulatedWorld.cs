using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Archives;
using DEngine.Simulation.Backups;
using DEngine.Simulation.Checking.Histories;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Exemptions;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.LastingFaults;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Machines.Threads;
using DEngine.Simulation.Machines.Transactions;
using DEngine.Simulation.Nemesis;
using DEngine.Simulation.Operators;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.Scenarios;
using DEngine.Simulation.Workload;
using DEngine.Simulation.World.Network;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.World;

/// <summary>
/// The simulated world of one run: nodes, clients, network, disks and clocks, all driven by one event queue. Its behavior is a pure function of the plan and
/// the steps that are applied to it.
/// </summary>
internal sealed partial class SimulatedWorld
{
    /// <summary>The event limit, which is ten times what the longest runs need. A run that reaches it is in an endless loop.</summary>
    private const long EventsMax = 3_000_000;

    private readonly RunPlan _plan;
    private readonly RandomStreams _streams;
    private readonly Membership _configuredMembers;
    private readonly Membership _formed;
    private readonly SimulatedNode[] _nodes;
    private readonly SimulatedClient[] _clients;
    private readonly INemesis _nemesis;
    private readonly Dictionary<long, Request> _requests = [];
    private readonly Dictionary<long, NodeResponse> _responses = [];
    private readonly Dictionary<long, (int Node, int Life, TimeSpan Since)> _pending = [];
    private TraceHash _trace;
    private long _nextRequest;
    private long _events;
    private long _pacedEvents;
    private TimeSpan _lastEventAt;

    /// <param name="plan">The plan of the run.</param>
    /// <param name="script">The steps to apply, or null to generate them at random according to the plan.</param>
    public SimulatedWorld(RunPlan plan, RunScript? script = null)
    {
        _plan = plan;
        _streams = new RandomStreams(plan.Seed);
        _plannedAftermaths = [.. plan.FinalState];
        _nemesis = script is null ? new SwarmNemesis(plan, this) : new ScriptedNemesis(script);
        Network = new SimulatedNetwork(plan, Queue, _nemesis);
        Wires = new SimulatedWires(this, plan, breaks: script is null);
        Dials = new PeerDials(this, plan);
        Addresses = new SimulatedAddresses(plan);
        AdminRequests = new AdminRequestChecker(this, plan);
        Administrators = new AdministratorChecker(this, plan);
        Exemptions = new ExemptionTracker(this, plan);
        Branches = new CommittedBranches(plan, Contents) { Forked = OnForked };
        Histories = new BranchHistories(History, Branches);
        Commands = new CommandOutcomeChecker(Branches);
        Machine = StateMachineChecker.Of(plan, Branches);
        Transactions = TransactionWorkload.Of(this, plan);
        CommandDurations = new CommandDurations(this, plan);
        (Backups, Restores) = (new BackupCollection(this, plan), new RestoreChecker(this, plan));
        Archive = plan.Archive.IsOn ? new SimulatedArchive(this, plan) : null;
        NodeId[] ids = [.. Enumerable.Range(1, plan.NodeCount).Select(id => new NodeId((uint)id))];
        Member[] members =
        [
            .. ids.SkipLast(plan.Spares).Select((id, i) =>
                new Member(
                    id, MembershipRole.Voter, IdentityOf(i, 0), new(1, NonceOf(i, 0), plan.FirstReleaseOf(i).Level), plan.AttributesOf(i), Addresses.Of(i))),
        ];
        _formed = new Membership(members, history: FormedHistory(), level: plan.InitialLevel);
        _configuredMembers = new Membership(members.Select(member => member with { Identity = default, Incarnation = default }), isInitial: true);
        Checker = new SafetyChecker(plan.NodeCount, Branches, Commands, Exemptions, Preformed);
        Levels = new LevelChecker(Checker);
        WallClocks = new WallClocks(plan);
        Times = new TimeChecker(this, plan);
        ReplicationProgress = new ReplicationProgressChecker(Checker);
        Limits = new LimitsChecker(plan);
        Passes = new PassChecker(plan);
        BackgroundFaults = new BackgroundFaults(this, plan);
        Rounds = new RoundChecker(plan.NodeCount);
        Directories = new DirectoryChecker(Checker, plan.NodeCount);
        Checker.HasBeenNotified = Directories.HasBeenNotified;
        Checker.HasLongBeenEmpty = HasLongBeenEmpty;
        Checker.IsGivenUp = id => Nodes[(int)id.Value - 1].IsGivenUp;
        Promises = new PromiseChecker(Checker, Directories, CorruptedSnapshots, Limits);
        Memberships = new MembershipChecker(Checker, plan.NodeCount, plan.Node.Raft.LearnerLagMax);
        Replacements = new ReplacementChecker(Checker);
        Operator = new ScriptedOperator(this, plan);
        Model = new FaultModel(this, plan);
        KeyLeases = new KeyLeaseChecker(this);
        Holders = new LockHolders(this, plan);
        Reads = new ReadConsistencyChecker(plan.NodeCount);
        Divergence = new DivergenceChecker(this, plan.NodeCount);
        Recoveries = new RecoveryChecker(Checker, Exemptions, plan.NodeCount);
        _nodes = new SimulatedNode[plan.NodeCount];
        for (int i = 0; i < _nodes.Length; i++) _nodes[i] = new SimulatedNode(this, plan, i);
        _clients = new SimulatedClient[plan.Workload.ClientCount];
        for (int i = 0; i < _clients.Length; i++)
            _clients[i] = new SimulatedClient(this, plan, i, decides: script is null, before: i > 0 ? _clients[i - 1] : null);
    }

    public EventQueue Queue { get; } = new();

    public SimulatedNetwork Network { get; }

    public SimulatedWires Wires { get; }

    public PeerDials Dials { get; }

    public WallClocks WallClocks { get; }

    public TimeChecker Times { get; }

    public SimulatedAddresses Addresses { get; }

    public AdminRequestChecker AdminRequests { get; }

    public AdministratorChecker Administrators { get; }

    public SafetyChecker Checker { get; }

    public ReplicationProgressChecker ReplicationProgress { get; }

    public PromiseChecker Promises { get; }

    public LimitsChecker Limits { get; }

    public BackgroundFaults BackgroundFaults { get; }

    public MembershipChecker Memberships { get; }

    public ReplacementChecker Replacements { get; }

    public ScriptedOperator Operator { get; }

    public FaultModel Model { get; }

    /// <summary>Whether the faults come from a script and not from the seed.</summary>
    public bool IsScripted => _nemesis is ScriptedNemesis;

    public ReadConsistencyChecker Reads { get; }

    public KeyLeaseChecker KeyLeases { get; }

    public LockHolders Holders { get; }

    public CorruptedSnapshotChecker CorruptedSnapshots { get; } = new();

    public DivergenceChecker Divergence { get; }

    public RecoveryChecker Recoveries { get; }

    public StateMachineChecker? Machine { get; }

    /// <summary>The applications that run transactions, or null if the run has none.</summary>
    public TransactionWorkload? Transactions { get; }

    public CommandDurations CommandDurations { get; }

    /// <summary>The archive, or null if the run has none.</summary>
    public SimulatedArchive? Archive { get; }

    public TenureChecker Tenures { get; } = new();

    public CounterChecker Counters { get; } = new();

    public CommandOutcomeChecker Commands { get; }

    public HistoryRecorder History { get; } = new();

    /// <summary>The observer that is notified of all events, or null if there is none.</summary>
    public IWorldWatcher? Watcher
    {
        get;
        set
        {
            field = value;
            Network.Watcher = value;
        }
    }

    /// <summary>The script in which all applied steps are recorded, or null if they are not recorded.</summary>
    public RunScript? Recording
    {
        get;
        set
        {
            field = value;
            Network.Recording = value;
        }
    }

    /// <summary>Client operations completed.</summary>
    public long Operations { get; set; }

    public long Events => _events;

    /// <summary>The number of faults that were injected in the safety phase.</summary>
    public long FaultCount => _faultsWhenSettled ?? _faults + Network.FaultCount;

    /// <summary>A hash of every event, frame and response so far, and of each node's current state.</summary>
    public ulong TraceHash
    {
        get
        {
            TraceHash trace = _trace;
            foreach (SimulatedNode node in _nodes) trace.Add(node.StateDigest);
            return trace.Value;
        }
    }

    public RunCoverage Contents { get; } = new();

    public ExemptionTracker Exemptions { get; }

    public CommittedBranches Branches { get; }

    public CommittedStates States => Branches.Current;

    public BranchHistories Histories { get; }

    public ReadOnlySpan<SimulatedNode> Nodes => _nodes;

    public ReadOnlySpan<SimulatedClient> Clients => _clients;

    public NodeId IdOf(int position) => _nodes[position].Id;

    public Request RequestOf(long number) => _requests[number];

    /// <summary>Returns the time at which an unanswered request reached its node.</summary>
    public TimeSpan AskedAt(long number) => _pending[number].Since;

    /// <summary>Starts all nodes.</summary>
    /// <param name="but">The positions of the nodes that are not started automatically.</param>
    public void Begin(IReadOnlySet<int>? but = null)
    {
        foreach (SimulatedNode node in _nodes)
        {
            if (but is not null && but.Contains(node.Position)) continue;
            DeterministicRandom random = _streams.Of(Concern.FirstStart, node.Position);
            Queue.After(random.Between(TimeSpan.Zero, _plan.FirstStartMax), new SimulationEvent(EventKind.Restart, node.Position));
        }

        foreach (SimulatedClient client in _clients) client.Begin();
        Holders.Begin();
        (_nemesis as SwarmNemesis)?.Begin();
    }

    /// <summary>Runs the world until <paramref name="end"/>, or until <paramref name="isDone"/> returns true after an event.</summary>
    public bool RunUntil(TimeSpan end, Func<bool>? isDone = null)
    {
        _end = end;
        while (Queue.TryNext(end, out SimulationEvent happened))
        {
            if (happened.IsDecision)
            {
                // Do not evaluate the condition after a decision, which is an event that randomly chooses the next fault or operation. A replay has no such
                // events, so it would evaluate the condition at different times.
                Decide(happened);
                continue;
            }

            Process(happened);
            if (isDone is not null && isDone()) return true;
        }

        return false;
    }

    public void RunFor(TimeSpan time)
    {
        TimeSpan end = Queue.Now + time;
        RunUntil(end);
        AdvanceTo(end);
    }

    /// <summary>Advances the time to an instant before which no event is scheduled.</summary>
    public void AdvanceTo(TimeSpan instant) => Queue.AdvanceTo(instant);

    /// <summary>
    /// Returns whether no correct clock can have measured the given wait since an instant. After a clock fault it returns false, because a node may then
    /// consider any wait to have elapsed.
    /// </summary>
    public bool IsSooner(TimeSpan wait, TimeSpan since) => !HasClockFault && (Queue.Now - since) * (1 + _plan.Clocks.Drift) < wait;

    /// <summary>Returns the highest term among the healthy members.</summary>
    public long HighestTerm()
    {
        long term = 0;
        foreach (SimulatedNode node in _nodes)
        {
            if (node.Node is { } running && TakesPart(node)) term = Math.Max(term, running.Raft.Term);
        }

        return term;
    }

    /// <summary>Returns whether a request that reached the given incarnation of a node is still unanswered.</summary>
    public bool HasPendingRequest(int position, int incarnation)
    {
        foreach ((int node, int asked, _) in _pending.Values)
        {
            if (node == position && asked == incarnation) return true;
        }

        return false;
    }

    /// <summary>
    /// Finds a node without a lasting fault that has not responded to a request since its last restart, or has not stopped although it was asked to, or a
    /// member that is still out of space for its log.
    /// </summary>
    public string? FindUnanswered()
    {
        foreach (SimulatedNode node in _nodes)
        {
            if (node.IsStopping && node.FinalState == FinalState.Whole) return $"STOP {node.Id} was asked to stop, but does not finish stopping";

            // Only members are checked. A node whose data directory is not recognized learns of no commits, so it has nothing to snapshot, and waits to be
            // replaced.
            if (node.Node is { IsStorageFull: true } && TakesPart(node))
                return $"ROOM {node.Id} has no space for its log, and has not freed any: {node.Disk.UsedBytes} bytes are used";
        }

        foreach ((long number, (int position, int incarnation, _)) in _pending.OrderBy(asked => asked.Key))
        {
            SimulatedNode node = _nodes[position];
            if (node.FinalState == FinalState.Whole && node.IncarnationNumber == incarnation)
                return $"ANS {node.Id} has never responded to request {number} of client {_requests[number].Client}: {_requests[number].Kind}";
        }

        return null;
    }

    /// <summary>Registers a request, and returns its number.</summary>
    public long Register(Request request)
    {
        _requests.Add(++_nextRequest, request);
        return _nextRequest;
    }

    public long SendRequest(int node, Request request)
    {
        long number = Register(request);
        if (Network.Carry(_plan.NodeCount + request.Client, node) is { } delay)
            Queue.After(delay, new SimulationEvent(EventKind.RequestArrives, node, Number: number));
        return number;
    }

    public void Respond(SimulatedNode node, long number, NodeResponse response)
    {
        // No client sent this request.
        if (!_requests.TryGetValue(number, out Request? request)) return;
        _pending.Remove(number);
        _trace.Add(response);
        Commands.Rejections.OnResponded(number, response.Status);

        // A request may get only one response. This detects a node that responds twice.
        if (!_responses.TryAdd(number, response)) throw new ViolationException($"ANS request {number} of client {request.Client} got two responses");
        if (request.Wire > 0)
        {
            if (Wires.ResponseArrivalTime(request.Wire) is { } arrival) Queue.At(arrival, new SimulationEvent(EventKind.ResponseArrives, Number: number));
            return;
        }

        if (Network.Carry(node.Position, _plan.NodeCount + request.Client) is { } delay)
            Queue.After(delay, new SimulationEvent(EventKind.ResponseArrives, Number: number));
    }

    public MachineOperator? OperatorOf(string machine) => Operator.Machines.FirstOrDefault(each => each.MachineName == machine);

    /// <summary>Records that a response was lost in transit.</summary>
    public void LoseResponse(long number) => _pending.Remove(number);

    public void OnMoment(SimulatedNode node, Moment moment) => _nemesis.OnMoment(moment, node.Position);

    /// <summary>
    /// Tells the nemesis that a client gives up or restarts, so that it can inject a fault into the node that the client contacted last. The node itself
    /// is not notified.
    /// </summary>
    public void OnClientMoment(int node, Moment moment) => _nemesis.OnMoment(moment, node);

    public void OnRoleChange(SimulatedNode node, RoleChange change)
    {
        node.Truth.Home.Checker.OnRoleChange(node.Node!, change);
        if (change.To != Role.Leader) return;
        node.ElectedAt = Queue.Now;
        if (node.LacksData) throw new ViolationException($"WIT {node.Id} leads term {change.Term}, but is a witness");
        node.Truth.Home.Promises.OnElected(node.Node!, change.Term);
        if (_plan.Clocks.IsBounded) CheckLeases(node, change.Term);
        OnMoment(node, Moment.Elected);
        if (_nemesis.OnNewLeader(node.Position, change.Term) is not { } mishap) return;
        Recording?.NewLeaders.Add(mishap);
        Watcher?.OnStep(Queue.Now, mishap);
        node.CrashAtEffect(mishap.Effects, mishap.Down);
    }

    /// <summary>
    /// Checks that no node is elected while another node still serves lease reads, measured in true time. This holds only while clocks stay within their drift
    /// bound.
    /// </summary>
    private void CheckLeases(SimulatedNode elected, long term)
    {
        foreach (SimulatedNode other in _nodes)
        {
            if (other != elected && other.HoldsLease() && other.Node!.Raft.Term < term)
                throw new ViolationException($"LEASE {elected.Id} leads term {term} while {other.Id} holds the lease of term {other.Node.Raft.Term}");
        }
    }

    private void Process(in SimulationEvent happened)
    {
        // Scrubbing a long log one record at a time takes arbitrarily many steps, so they do not count toward the limit as long as time advances.
        if (happened.Kind is EventKind.LogScrub or EventKind.SnapshotScrub && Queue.Now > _lastEventAt) _pacedEvents++;
        _lastEventAt = Queue.Now;
        if (++_events - _pacedEvents > EventsMax)
            throw new ViolationException($"LIVE {EventsMax} events have occurred, and the run has not ended: {Runs.Phases.Describe(this)}");
        _trace.Add(happened, Queue.Now);
        Dispatch(happened);
    }
}
