using DEngine.Core.Log;
using DEngine.Core.Nodes.Machines;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Durable;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.Machines;
using DEngine.Simulation.Machines.Catalog;
using DEngine.Simulation.Machines.Durable;
using DEngine.Simulation.Machines.Outages;
using DEngine.Simulation.Machines.Services;
using DEngine.Simulation.Machines.Threads;
using DEngine.Simulation.Machines.Transactions;
using DEngine.Simulation.Operators;
using DEngine.Simulation.Plans;

namespace DEngine.Simulation.World.Nodes;

/// <summary>The state machine that runs next to the store, and the release of it that the node runs.</summary>
internal sealed partial class SimulatedNode
{
    private const double NewCodeChance = 0.8, HoldChance = 0.1;

    /// <summary>The service of the current incarnation, and the host code that the application runs next to it before each pass.</summary>
    private (ServiceCore? Service, SimulatedCaller? Caller, Action? Run) _host;

    /// <summary>The tokens of the application's submitted commands that the node has not responded to yet.</summary>
    private readonly HashSet<ulong> _pendingHostTokens = [];

    /// <summary>The application's reads that the node has not confirmed or rejected yet, by their tokens.</summary>
    private readonly Dictionary<ulong, Action<bool>> _hostReads = [];
    private ulong _lastHostToken = NoClientToken;

    /// <summary>The operations of the embedding application, or null while the process is down.</summary>
    private HostOperations? _operations;

    /// <summary>
    /// Whether the node was restarted with <c>handlers.hold</c>, which suspends a service's timers and calls. The hold ends when the faults end.
    /// </summary>
    private bool _beganHeld;

    /// <summary>The clock that times the application's code, or null if that code takes no time in this run.</summary>
    private ApplicationClock? _applicationClock;

    /// <summary>Tracks the period in which the host may run leader services. Null if hosts in this run work for an entire term.</summary>
    private HostTenure? _tenure;

    /// <summary>The true time until which a slow state machine blocks the event loop.</summary>
    public TimeSpan BusyUntil { get; private set; }

    /// <summary>The host of the durable state machine, or null if the state machine in this run is not durable.</summary>
    public DurableHost? Durability { get; }

    /// <summary>The database's thread in the current or last incarnation, or null if the run has none.</summary>
    public SimulatedDatabaseThread? DatabaseThread { get; private set; }

    /// <summary>Whether this incarnation runs the application's previous release or a defective build, which a rollout replaces.</summary>
    public bool RunsOldCode { get; private set; }

    /// <summary>The replica of the run's state machine, or null if the process is down or the run has no custom state machine.</summary>
    public Replica? OwnReplica => Node?.Machines?.Set.Find(MachineDefinition.Name);

    /// <summary>The replicas that are compared with a reference: <see cref="OwnReplica"/>, and that of a second custom state machine.</summary>
    public IEnumerable<Replica> CheckedReplicas =>
        (Home.Machine?.All ?? []).Select(machineChecker => Node?.Machines?.Set.Find(machineChecker.Name)).OfType<Replica>();

    /// <summary>
    /// Whether the application's new release may run. Releases are safe only from feature level 0.2, so an application's release does not begin before that.
    /// </summary>
    public bool MayRunNewCode =>
        Home.Machine?.Own is var own && (own == Meter.Releases || own == Meter.Faults || (own == CatalogService.Builds && _world.IsSettled)
            || Home.Checker.CommittedMembership?.Level >= FeatureLevel.Second);

    /// <summary>How many other nodes have reported that their replica is halted, as far as this node has applied the log.</summary>
    private int FollowerHalts => OwnReplica?.Record.Halts is { Count: > 0 } halts ? halts.Count - (halts.ContainsKey(Id.Value) ? 1 : 0) : 0;

    /// <summary>Whether the database's backlog is full on this node, or on another as far as this node has applied the log.</summary>
    private bool HasFullBacklog =>
        OwnReplica is { Backlog: { } backlog } replica && (BacklogWatch.IsFull(backlog, _plan.Node) || replica.Record.FullBacklogs.Count > 0);

    private bool IsHeld => _beganHeld && !_world.IsSettled;

    /// <summary>Sends a command from the embedding application to the service, without waiting for a response.</summary>
    public void Call(ServiceCommand.Call call)
    {
        Submit(OwnReplica!, call);
        OnInput();
    }

    /// <summary>Proposes an entry for a service, without a session.</summary>
    /// <param name="service">The service's replica on this node.</param>
    /// <param name="command">The entry.</param>
    /// <param name="sender">The service whose event handler sends the command, or null if no handler does.</param>
    /// <returns>A token for <see cref="IsInProgress"/>.</returns>
    public ulong Submit(Replica service, ServiceCommand command, string? sender = null)
    {
        ReadOnlyMemory<byte> payload = command.Encode(service.Prefix).Fill(0, 0, 0);
        if (sender is not null) Running.Machines!.Feeds.Mark(payload, sender);
        _behavior!.Begin(Now);
        _pendingHostTokens.Add(++_lastHostToken);
        Running.SubmitCommand(_lastHostToken, EntryKind.Command, payload, Now);
        return _lastHostToken;
    }

    /// <summary>The embedding application sends a command through the node's own session.</summary>
    public void SubmitOperation(HostOperation operation)
    {
        _behavior!.Begin(Now);
        _operations!.Submit(operation);
        OnInput();
    }

    /// <summary>The embedding application asks the node to confirm a read, and learns whether it has.</summary>
    public void SubmitRead(ReadConsistency consistency, Action<bool> onResult)
    {
        _behavior!.Begin(Now);
        _hostReads.Add(++_lastHostToken, onResult);
        _behavior.Deadlines.OnRead(_lastHostToken, consistency);
        Running.SubmitRead(_lastHostToken, consistency);
        OnInput();
    }

    public void OnDatabaseDue()
    {
        if (!DatabaseThread!.OnDue()) return;
        _behavior!.Begin(Now);
        OnInput();
    }

    /// <summary>Delays the next pass, because the event loop has waited for another thread. A wait during startup is part of the node's downtime.</summary>
    public void BlockLoop(TimeSpan until)
    {
        if (Node is not null && until > BusyUntil) BusyUntil = until;
    }

    /// <summary>
    /// Returns whether a submitted command has no response yet. The end of the log does not show this, because a command may be queued before it is proposed.
    /// </summary>
    public bool IsInProgress(ulong token) => _pendingHostTokens.Contains(token);

    private void BeginApplication()
    {
        _applicationClock = _plan.Application.SlowCallMax > TimeSpan.Zero ? new ApplicationClock(_world, _plan, this) : null;
        _tenure = _plan.Application.HostsFollowTenure ? new HostTenure(_world, _plan, this) : null;
        (_host, BusyUntil) = (default, TimeSpan.Zero);
        DatabaseThread = _plan.Application.HasDatabaseThread ? new SimulatedDatabaseThread(_world, _plan, this) : null;
        _hostReads.Clear();
    }

    /// <summary>
    /// Creates the node's state machines around its store. Until the faults end, each startup may be an upgrade or a rollback of the application.
    /// </summary>
    /// <param name="store">The node's store.</param>
    /// <param name="durability">
    /// The host of the durable files, or null if the state machine gets no files because it is not durable or the startup is only a trial on a copy of the
    /// disk.
    /// </param>
    private IStateMachine MachineOver(OnceOnlyStore store, DurableHost? durability = null)
    {
        if (Home.Machine is not { } machineChecker) return store;
        DeterministicRandom random = _streams.Of(Concern.Releases, Position, IncarnationNumber);
        RunsOldCode = machineChecker.Own.CreateOld is not null && !(MayRunNewCode && (_world.IsSettled || random.Chance(NewCodeChance)));
        IStateMachine? defective = RunsOldCode || _world.IsSettled ? null : machineChecker.Rollout?.PickDefective(ref random, _plan.ExceedsFaultModel);
        IStateMachine own = defective ?? machineChecker.Create(RunsOldCode);
        RunsOldCode |= defective is not null;
        _beganHeld = own is AlarmService && IncarnationNumber > 1 && !machineChecker.IsRestored
            && _streams.Of(Concern.Outside, -1 - Position, IncarnationNumber).Chance(HoldChance);
        if (machineChecker.Own.MayFail && !_world.IsSettled)
        {
            (own as Meter)?.Arm(ref random, allDiffer: _streams.Of(Concern.Releases, -2).Chance(0.6));
            (own as AlarmService)?.Arm(ref random);
            (own as RowDatabase)?.Arm(ref random);
        }

        durability?.OnStarting();
        WatchedReplica first = Watch(machineChecker, own, RunsOldCode, durability);
        return new WatchedMachine(Id, store, machineChecker, machineChecker.Second is { } second
            ? [first, Watch(second, second.Create(), false, durability)]
            : [first]);
    }

    private WatchedReplica Watch(StateMachineChecker machineChecker, IStateMachine machine, bool isOldCode, DurableHost? durability)
    {
        (machine, IStateDirectories? directories) = durability?.Wrap(machineChecker, machine) ?? (machine, null);
        var watched = new WatchedReplica(Id, machineChecker, machine, isOldCode)
        {
            IsWitness = IsWitness,
            Leads = term => IsLeader && Running.Raft.Term == term,
            Count = quantity => _world.Contents.Add(quantity),
            Applied = step =>
            {
                if (machineChecker.Name == MachineDefinition.PartnerName) _world.Contents.Add(Quantity.SecondMachineCommands);
                if (_world.CommandTime is { } time) _applicationClock?.Spend(time * step.CommandCount);
            },
        };
        if (directories is not null) _ = watched.Code.WithDirectories(directories);
        return watched;
    }

    private void OperateMachine()
    {
        OwnReplica?.Code?.Service?.IsHeld = IsHeld;
        bool mayRunHost = !IsHeld && !IsStopping && Home == _world && !LacksData && !Running.Raft.IsAbandoned;
        _tenure?.Update(mayRunHost, isIdle: _host.Caller?.IsIdle ?? true);
        if (mayRunHost) RunHost();
        if (!IsLeader || Home != _world) return;
        foreach (MachineOperator each in _world.Operator.Machines)
        {
            if (each.Decide(this) is { } order) SubmitControl(order);
        }
    }

    private void SubmitControl(MachineControl order)
    {
        if (order is MachineControl.Adopt) _world.Contents.Add(Quantity.AdoptedStates);
        if (order is MachineControl.Skip) _world.Contents.Add(Quantity.SkippedCommands);
        _behavior!.Begin(Now);
        Running.SubmitCommand(NoClientToken, EntryKind.Command, CommandBuffer.Copy(order.ToBytes()).Fill(0, 0, 0), Now);
    }

    /// <summary>Checks the entries that this leader proposed in a pass because a deadline passed: fired timers, and outside calls that it gave up.</summary>
    /// <param name="logged">The end of the log before the pass.</param>
    private void NoticeDeadlines(long logged)
    {
        if (_plan.Machine is not { IsService: true } || !IsLeader || OwnReplica is not { Code.Service: { } service } replica) return;
        if (IsHeld && service.Applied.Timers.NextAt(Running.ServiceTimeAt(Now))?.IsDueAt(Running.ServiceTimeAt(Now)) == true)
            _world.Contents.Add(Quantity.HeldTimers);
        RaftLog log = Running.Raft.Log;
        bool hasFired = false;
        for (long index = Math.Max(logged, log.Base.Index) + 1; index <= log.LastIndex; index++)
        {
            ServiceCommand? command = log[index].Term == Running.Raft.Term ? CommandIn(log[index], replica) : null;
            if (command is not (ServiceCommand.Fire or ServiceCommand.EndCall { Outcome: CallOutcome.Unknown })) continue;
            if (IsHeld) throw new ViolationException($"OWN {Id} is on hold, but fires a timer or gives up a call with entry {index} (U10)");
            hasFired |= command is ServiceCommand.Fire;
            if (command is not ServiceCommand.EndCall { Id: var id }) continue;
            new CallTimeChecker(service, Running.Raft.TermStartIndex).OnGivenUp(id);
            _host.Caller?.OnGivenUp(id);
        }

        if (!hasFired) return;
        _world.Contents.Add(Quantity.ProposedTimers);
        _world.OnMoment(this, Moment.Timer);
    }

    /// <summary>Returns the service command in an entry, or null if the entry is not for that service.</summary>
    private static ServiceCommand? CommandIn(in Entry entry, Replica service) =>
        entry.Kind == EntryKind.Command && SessionEnvelope.TryRead(entry.Payload.Span, out SessionEnvelope envelope)
        && ServiceCommand.TryFind(envelope.Command, out ReadOnlySpan<byte> named) && named.StartsWith(service.Prefix)
            ? ServiceCommand.TryRead(named[service.Prefix.Length..].ToArray()) : null;

    private void RunHost()
    {
        if (_plan.Machine is not { IsService: true }) return;
        if (OwnReplica is not { Outage: null, Record.IsUsed: true, Code: { Service: { } service } code }) return;
        if (_host.Service != service)
        {
            DeterministicRandom random = _streams.Of(Concern.Deployment, 2 + Position, IncarnationNumber);
            var caller = new SimulatedCaller(_world, _plan, this, service, _tenure, _streams.Of(Concern.Outside, 1 + Position, IncarnationNumber));
            _host = (service, caller, caller.Run);
            if (code.Machine is AlarmService) _host.Run += new SimulatedHost(_world, this, service, _tenure, random).Run;
            if (code.Machine is RelayService) _host.Run += new RelayHost(_world, _plan, this, _tenure, random).Run;
        }

        _host.Run!();
    }

    private void OnHalted(MachineHalted halted)
    {
        _world.Contents.Add(Quantity.HaltedMachines);
        _world.Passes.OnEffect(Position);

        // A replica catches every exception around the application's code, including those of the engine's own checks.
        if (halted.Failure is InvariantViolationException broken) throw new ViolationException($"INV {Id}: {broken.Message}", broken);

        // An adoption halts the other replicas until they have copied the adopted state, and a skip halts those whose files contain the command.
        Replica? replica = Running.Machines!.Set.Find(halted.Name);
        if (replica?.Fault?.Kind == HaltKind.Overruled && Home.OperatorOf(halted.Name)?.HasOverruled == true) return;
        if (halted.Fault?.Kind == HaltKind.Canceled && DatabaseThread is not null) return;
        bool isOwn = halted.Name == MachineDefinition.Name;
        if (replica?.Code?.Machine is ICatalogService catalog && Home.Machine!.Rollout?.Explains(halted.Fault, catalog) == true) return;
        if (isOwn && Home.Machine!.AnnouncesBuilds && halted.Fault?.Kind == HaltKind.Unconfirmed) return;
        bool isOutdated = isOwn && RunsOldCode && replica?.Fault?.Kind is HaltKind.Outdated or null && halted.Failure is null;
        if (Durability is not null && DurableHost.IsFileFault(replica?.Fault)) Durability.CheckHalt(replica!);
        else if (!(isOwn && Home.Machine!.Own.MayFail) && !isOutdated)
            throw new ViolationException($"OWN {halted.Reason.ReplaceLineEndings(" ")}", halted.Failure);
    }
}
