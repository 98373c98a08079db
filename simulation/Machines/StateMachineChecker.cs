using System.Text;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.Machines.Catalog;
using DEngine.Simulation.Machines.Outages;
using DEngine.Simulation.Machines.Services;
using DEngine.Simulation.Machines.Threads;
using DEngine.Simulation.Machines.Transactions;
using DEngine.Simulation.Model;
using DEngine.Simulation.Plans;

namespace DEngine.Simulation.Machines;

/// <summary>
/// Checks an application state machine. Every node must return the same replies as a <see cref="ReferenceReplica"/>, and hold the same state at the same index.
/// </summary>
internal sealed class StateMachineChecker(MachineDefinition own, CommittedBranches branches, StepLimits limits = default, MachineForms forms = default)
{
    /// <summary>
    /// The limit on fired timers and call results while clients are working, beyond which timers and calls are held back. Otherwise, one that immediately
    /// triggers the next would fill the run.
    /// </summary>
    private const int FiresAtFirst = 200, FiresPerCommand = 4;

    private readonly Dictionary<LogPosition, MachineStep> _steps = [];
    private readonly Dictionary<CommittedStates, ReferenceReplica> _replicas = [];
    private readonly Dictionary<int, MachineClient> _clients = [];
    private readonly HashSet<long> _poisoned = [];
    private readonly Dictionary<LogPosition, ReadOnlyMemory<byte>> _firstReplies = [];

    /// <summary>
    /// The commands that are "aimed" at a deadline, keyed by their body. The simulator advances the service's clock so that each is applied just before,
    /// at or just after the deadline of a timer or an external call.
    /// </summary>
    private readonly Dictionary<string, DeadlineAim> _aims = [];
    private EventKeyChecker _keys = new();
    private int _commands;
    private int _results;
    private bool? _mayRunTimersAndCallsOverride;

    /// <summary>The number of entries that a leader has proposed for a timer.</summary>
    public int Fires { get; private set; }

    public int JsonCommands => own == Warehouse.Own ? _commands : 0;

    public MachineDefinition Own => own;

    public string Name { get; init; } = MachineDefinition.Name;

    /// <summary>The first version that keeps its state in its own files, or 0 if none does.</summary>
    public int DurableFrom { get; init; }

    /// <summary>The checker of the run's second custom state machine, or null if there is none.</summary>
    public StateMachineChecker? Second { get; init; }

    /// <summary>This checker, followed by <see cref="Second"/> if there is one.</summary>
    public IEnumerable<StateMachineChecker> All => Second is null ? [this] : [this, Second];

    /// <summary>Whether a replica of this state machine or of the second one can halt in a correct run.</summary>
    public bool MayHalt => own.CreateOld is not null || DurableFrom > 0 || Second?.MayHalt == true;

    public bool HasVariedForms => forms.PieceBytes is not null;

    /// <summary>Whether two nodes have kept different replies for one entry, because a replica was halted or its state was wrong.</summary>
    public bool HaveRepliesDiffered { get; set; }

    public ProposalChecker Proposals => field ??= new(branches, LateResults);

    /// <summary>Whether the state machine is a database with a thread of its own.</summary>
    public bool HasThread { private get; init; }

    /// <summary>Null unless the state machine is a database with a thread of its own.</summary>
    public LateResultChecker? LateResults => HasThread ? field ??= new(branches, () => ReplicaOf(branches.Current)) : null;

    /// <summary>Whether the releases of a hand-written state machine announce their builds.</summary>
    public bool AnnouncesBuilds => forms.AnnouncesBuilds && (own == Meter.Releases || own == Meter.Faults);

    /// <summary>The rolling update between the builds of the <see cref="CatalogService"/>, or null if the run has none.</summary>
    public CatalogRollout? Rollout { get; } = own == CatalogService.Builds ? new(forms) : null;

    public MachineClock Clock { get; private set; } = new();

    public DeliveryChecker Deliveries { get; } = new();

    public BacklogChecker Backlog { get; private set; } = new();

    public SimulatedEventReader Reader { get; } = new();

    /// <summary>Whether the cluster was started from a backup of another cluster.</summary>
    public bool IsRestored { get; private set; }

    public ExternalSystem ExternalSystem { get; private set; } = new(own);

    /// <summary>The timers and calls that are pending on the current branch.</summary>
    public ServiceData Data => _replicas.GetValueOrDefault(branches.Current)?.Data ?? ServiceData.Blank;

    /// <summary>A lower bound on the time that the state machine will see for the next entry.</summary>
    public TimeSpan Time => branches.Current.LastIndex is > 0 and var last ? Clock.TimeOf(last + 1, branches.Current.EntryAt(last).Stamp.Time) : TimeSpan.Zero;

    /// <summary>
    /// Whether leaders may fire timers, and make or time out external calls. By default, it is true while they have done so less often than a limit that
    /// grows with the number of commands. The final phase of the run overrides it.
    /// </summary>
    public bool MayRunTimersAndCalls
    {
        get =>
        _mayRunTimersAndCallsOverride ?? Fires + _results < FiresAtFirst + (FiresPerCommand * _commands); set => _mayRunTimersAndCallsOverride = value;
    }

    /// <summary>The steps that the model has seen on the current branch, in order.</summary>
    public IReadOnlyList<Applied<IStateMachine, byte[], byte[]>> Committed => _replicas.GetValueOrDefault(branches.Current)?.Applied ?? [];

    /// <summary>The highest version under which a command has been written.</summary>
    public int Version { get; private set; }

    /// <summary>Creates the checkers for a run's state machines, or returns null if it has none.</summary>
    public static StateMachineChecker? Of(RunPlan plan, CommittedBranches branches)
    {
        if (plan.Machine is not { } own) return null;
        ApplicationPlan application = plan.Application;
        bool isSecondDurable = application.SecondMachine == SecondMachine.Durable;
        return new StateMachineChecker(own, branches, plan.Node.Limits, MachineForms.Of(plan, application.DurableFrom > 0))
        {
            DurableFrom = application.DurableFrom,
            HasThread = application.HasDatabaseThread,
            Second = application.SecondMachine == SecondMachine.No || own.IsService ? null
                : new StateMachineChecker(Ledger.Own, branches, plan.Node.Limits, MachineForms.Of(plan, isSecondDurable))
                {
                    Name = MachineDefinition.PartnerName,
                    DurableFrom = isSecondDurable ? 1 : 0,
                },
        };
    }

    /// <summary>
    /// Creates an empty state machine. Only the simulator's built-in service gets the run's limits, because an application's model does not know them.
    /// </summary>
    public IStateMachine Create(bool isOld = false)
    {
        IStateMachine machine = isOld ? own.CreateOld!() : own.Create();
        if (forms != default && machine is IVariedMachine varied) machine = varied.With(forms);
        if (machine is AlarmService and IServiceHolder holder) holder.Service.KeyBounds = IdempotencyBounds.Within(limits);
        return machine;
    }

    /// <summary>Whether the command at an index fails on every node.</summary>
    public bool IsPoison(long index) => _poisoned.Contains(index);

    public EventHistory EventsOf(CommittedStates branch) =>
        _replicas.GetValueOrDefault(branch)?.Events ?? (own.IsService ? ReplicaOf(branch).Events : new EventHistory());

    /// <summary>
    /// Takes over the state of the cluster from whose backup this one is restored. Entries keep their times, and the handlers, the event reader and the
    /// external system remember everything.
    /// </summary>
    public void Inherit(StateMachineChecker old)
    {
        (Clock, _keys, Backlog, ExternalSystem) = (old.Clock, old._keys, old.Backlog, old.ExternalSystem.Copy());
        IsRestored = true;
        Deliveries.Inherit(old.Deliveries);
        Reader.Inherit(old.Reader);
    }

    /// <summary>Generates a client's next command, or returns null for no command.</summary>
    public byte[]? GenerateCommand(int client, Dice dice)
    {
        if (_commands >= own.FrequentCommandsMax && dice.Next(8) != 0) return null;
        return ClientOf(client)?.Generate(dice, ReplicaOf(branches.Current).Machine) ?? own.MakeCommand(dice);
    }

    /// <summary>
    /// Builds the command for a service call. It is marked as coming from the network if the service exposes the message, and otherwise from the embedding
    /// application.
    /// </summary>
    /// <param name="text">See <see cref="CallText"/>.</param>
    /// <param name="number">A number that is unique for each call of the run.</param>
    /// <param name="aim">When the call should be applied, relative to a deadline.</param>
    public ServiceCommand.Call CallOf(byte[] text, ulong number, DeadlineAim aim = DeadlineAim.None)
    {
        ServiceCommand.Call call = CallText.Numbered(CallText.Read(text), number);
        call = call with { IsRemote = ServiceOf(branches.Current).Messages.Find(call.Message)?.IsExposed == true };
        if (aim != DeadlineAim.None) _aims[Encoding.Latin1.GetString(call.EncodeBody())] = aim;
        return call;
    }

    /// <summary>
    /// Skips time so that an aimed call meets its deadline, just before a node applies the entry. The entry's time is known only now, so only now can a skip
    /// hit the deadline exactly.
    /// </summary>
    public void Aim(in ApplyContext context, byte[] body)
    {
        if (_aims.Count == 0 || !_aims.Remove(Encoding.Latin1.GetString(body), out DeadlineAim aim)) return;
        (ServiceCore service, var call) = (ServiceOf(branches.Of(PositionOf(context))), (ServiceCommand.Call)ServiceCommand.TryRead(body)!);
        Clock.SkipBefore(context, unaimed => Deadlines.SkipFor(service, ServiceTime.Of(unaimed), call.Json.Span, aim, own.TimeSkipMax));
    }

    /// <param name="text">See <see cref="CallText"/>.</param>
    public bool IsQuery(byte[] text) => ServiceOf(branches.Current).Messages.Find(CallText.Read(text).Message) is QueryType;

    /// <summary>Runs a client's query on the reference replica, unless the service has had no entry yet.</summary>
    public void Query(int client, byte[] text, DeadlineAim aim)
    {
        ReferenceReplica replica = ReplicaOf(branches.Current);
        if (replica.LastUpTo(long.MaxValue) is not { } last) return;
        Clock.Skip(
            Deadlines.SkipFor(ServiceOf(branches.Current), ServiceTime.Of(Clock.After(last.Context)), CallText.Read(text).Json.Span, aim, own.TimeSkipMax));
        byte[] reply = replica.Query(text, Clock.After(last.Context));
        ClientOf(client)?.OnReply(text, reply);
    }

    /// <summary>Checks a client's response to a service call. It must be the reference replica's reply, or say that the replica has halted.</summary>
    /// <returns>The position of the entry that applied the call.</returns>
    public LogPosition OnCallResponded(int client, byte[] command, ReadOnlySpan<byte> reply)
    {
        _ = ServiceCommand.TryFind(command, out ReadOnlySpan<byte> named);
        bool isDeferred = own.CreateOld is not null && ServiceReply.TryRead(reply.ToArray()) is { Status: ServiceStatus.Deferred };
        foreach (CommittedStates branch in branches.All)
        {
            if (ReplicaOf(branch).StepOfCall(NamePrefix.After(named)) is not { } step || !(isDeferred || IsServiceReply(reply, step.Reply))) continue;
            if (!isDeferred) ClientOf(client)?.OnReply(step.Command, step.Reply);
            return PositionOf(step.Context);
        }

        string given = ReferenceReplica.ShowReply(StepKind.Service, reply.ToArray());
        throw new ViolationException($"OWN client {client} received the reply {given}, but no log entry with its command produced that reply");
    }

    /// <summary>
    /// Records that a client was told that its command was applied. The client gets the reference replica's reply, because a node with a different reply fails
    /// the run.
    /// </summary>
    public void OnResponded(int client, LogPosition position)
    {
        if (ClientOf(client) is { } machineClient && ReplicaOf(branches.Of(position)).LastUpTo(position.Index) is { } step)
            machineClient.OnReply(step.Command, step.Reply);
    }

    /// <summary>Returns whether a leader has a reason to reject a command or batch as invalid.</summary>
    public bool MayReject(ReadOnlySpan<byte> command, Rejection rejection)
    {
        bool isBatch = ServiceCommand.TryFind(command, out ReadOnlySpan<byte> named);
        return rejection.Cause switch
        {
            RejectionCause.Halted => MayHalt,
            RejectionCause.VersionNotRaised or RejectionCause.LeaderOutdated => own.CreateOld is not null,
            RejectionCause.Unreadable => own.CreateOld is not null || !ReplicaOf(branches.Current).Machine.CanApply(NamePrefix.After(named)),
            RejectionCause.LevelTooLow => isBatch,
            RejectionCause.MemberOutdated => own.CreateOld is not null,
            RejectionCause.VersionNotDeclared => own.CreateOld is not null,
            _ => false,
        };
    }

    /// <summary>Records that a node has reached a command, an entry for a service or a version upgrade, whether or not its replica is running.</summary>
    public void OnApplying(in MachineStep step, ReadOnlyMemory<byte> kept = default)
    {
        if (MayHalt && !_firstReplies.TryAdd(PositionOf(step.Context), kept))
            HaveRepliesDiffered |= !_firstReplies[PositionOf(step.Context)].Span.SequenceEqual(kept.Span);
        ReferenceReplica replica = ReplicaOf(branches.Of(PositionOf(step.Context)));
        if (_steps.TryAdd(PositionOf(step.Context), step)) Count(step);
        if (LateResults is not null && SkipsOn(branches.Of(step.Position)).Select(skip => skip.Index).Contains(step.Index)) return;
        if (replica.LastIndex < step.Index && !replica.ApplyStep(step) && own.MayFail) _poisoned.Add(step.Index);
    }

    /// <summary>Records that a node has reached the decision to skip a step of a database with a thread.</summary>
    public void OnSkipped(long index, LogPosition decision, bool isForced)
    {
        if (LateResults!.Skips.Any(skip => (skip.Index, skip.Decision) == (index, decision))) return;
        ReferenceReplica before = ReplicaOf(branches.Of(decision));
        bool hasExecuted = before.LastUpTo(index)?.Context.Index == index;
        LateResults.OnSkipped(new SkippedStep(index, decision, isForced, hasExecuted ? before : null));
        foreach (CommittedStates branch in branches.All.Where(branch => hasExecuted && branch.Contains(decision)))
        {
            _replicas.Remove(branch);
            _ = ReplicaOf(branch);
        }
    }

    /// <summary>
    /// Checks a node's reply, and returns the events that the node must deliver. <paramref name="failure"/> is the exception that the command threw on that
    /// node, if any.
    /// </summary>
    public IReadOnlyList<StateMachineEvent> OnApplied(NodeId node, in MachineStep step, ReadOnlyMemory<byte> kept, Exception? failure = null)
    {
        ReferenceStep reference = ReplicaOf(branches.Of(PositionOf(step.Context))).LastUpTo(step.Index)!;
        if (reference.Context != step.Context)
            throw new ViolationException($"OWN {node} applies a command with {step.Context}; elsewhere it was {reference.Context}");
        ReadOnlyMemory<byte> reply = kept;
        if (step.IsBatch && kept.IsEmpty && reference.Reply.Length > NamedStateMachine.ReplyBytesMax) return reference.Events;
        if ((step.Kind == StepKind.Command || step.IsBatch) && !NamedStateMachine.TryReadReply(kept, out reply))
            throw new ViolationException($"OWN the reply to log entry {step.Index} is longer than the limit of {NamedStateMachine.ReplyBytesMax} bytes");
        bool isOfService = step is { Kind: StepKind.Service, IsBatch: false };
        if (isOfService ? IsServiceReply(reply.Span, reference.Reply) : reply.Span.SequenceEqual(reference.Reply)) return reference.Events;
        (string given, string right) = (ReferenceReplica.ShowReply(step.Kind, reply), ReferenceReplica.ShowReply(step.Kind, reference.Reply));
        throw new ViolationException(
            $"OWN replicas diverged: {node} replied {given} to log entry {step.Index}, but a replica that was never restored from a snapshot replied {right}",
            failure);
    }

    /// <summary>
    /// Checks a state that a node has published or restored. It may match any branch, because the node's store already shows which branch the node is on.
    /// </summary>
    public void OnPublished(NodeId node, long index, IStateMachine machine)
    {
        if (CustomMachine.In(machine) is { IsTainted: true }) return;
        machine = CustomMachine.In(machine)?.Copy() ?? machine;
        if (branches.All.All(branch => ReplicaOf(branch).LastUpTo(index) is { } last && last.Digest != ReferenceReplica.DigestOf(machine))
            && LateResults?.WasState(index, ReferenceReplica.DigestOf(machine)) != true)
        {
            throw new ViolationException(
                $"OWN replicas diverged: the state of {node} at log entry {index} differs from that of a replica that was never restored from a snapshot");
        }
    }

    /// <summary>
    /// Checks at the end of a run that each command was applied once and received the term and time of its entry, and that a service also received the right
    /// caller.
    /// </summary>
    public void CheckContexts()
    {
        Second?.CheckContexts();
        Proposals.CheckLog();
        foreach (ApplyContext context in _steps.Values.Select(step => step.Context).OrderBy(PositionOf))
        {
            Entry entry = branches.Of(PositionOf(context)).EntryAt(context.Index);
            if (branches.Of(PositionOf(context)).At(context.Index).Outcome is { Status: not ModelOutcome.Applied } outcome)
                throw new ViolationException($"XO {entry} has reached the state machine, although its session must respond with {outcome.Status}");
            if ((context.Term, context.Time) != (entry.Term, Clock.TimeOf(entry.Index, entry.Stamp.Time)))
                throw new ViolationException($"OWN {entry} of {entry.Stamp} was applied with {context}");
            if (_steps[PositionOf(context)] is { Kind: StepKind.Service, IsBatch: false })
                CallerChecker.Check(context, branches.Of(PositionOf(context)).At(context.Index));
        }
    }

    private static LogPosition PositionOf(ApplyContext context) => new(context.Term, context.Index);

    /// <summary>
    /// Returns true if a node's reply matches the expected one. For a failure only the prefix is compared, because a node appends the exception's message to
    /// its name.
    /// </summary>
    private static bool IsServiceReply(ReadOnlySpan<byte> given, byte[] expected) =>
        ServiceReply.TryRead(expected) is { Status: ServiceStatus.Failed } ? given.StartsWith(expected) : given.SequenceEqual(expected);

    private void Count(in MachineStep step)
    {
        if (step.Kind == StepKind.Command || step.IsBatch || (step.Kind == StepKind.Service && ServiceCommand.IsCall(step.Bytes.Span)))
            (_commands, Version) = (_commands + 1, Math.Max(Version, step.Context.Version));
        else if (step.Bytes.Span is [(byte)ServiceCommandKind.Fire]) Fires++;
        else if (step.Bytes.Span is [(byte)ServiceCommandKind.EndCall, ..]) _results++;
    }

    /// <summary>Returns the state of a client, or null if the workload does not depend on the run's state or replies.</summary>
    private MachineClient? ClientOf(int client)
    {
        if (own.CreateClient is null) return null;
        if (!_clients.TryGetValue(client, out MachineClient? known)) _clients.Add(client, known = own.CreateClient());
        return known;
    }

    private ServiceCore ServiceOf(CommittedStates branch) => ((IServiceHolder)ReplicaOf(branch).Machine).Service;

    /// <summary>Returns the reference replica of a branch. The replica of a new branch starts with the commands that survived.</summary>
    private ReferenceReplica ReplicaOf(CommittedStates branch)
    {
        if (_replicas.TryGetValue(branch, out ReferenceReplica? replica)) return replica;
        SkippedStep[] skips = [.. SkipsOn(branch)];
        ILookup<bool, MachineStep> byIsSkipped = branch.Positions.Where(_steps.ContainsKey).Select(position => _steps[position])
            .ToLookup(step => Array.Exists(skips, skip => skip.Index == step.Index));
        Action<Applied<IStateMachine, byte[], byte[]>> model = skips.Length == 0 ? own.CreateModel()
            : new SerialModel { Skips = skips, IsMigrationSkipped = byIsSkipped[true].Any(SerialModel.IsMigration) }.Check;
        _replicas.Add(branch, replica = new ReferenceReplica(Create(), model, _keys, ExternalSystem));
        foreach (MachineStep step in byIsSkipped[false]) _ = replica.ApplyStep(step);
        return replica;
    }

    private IEnumerable<SkippedStep> SkipsOn(CommittedStates branch) => LateResults?.Skips.Where(skip => branch.Contains(skip.Decision)) ?? [];
}
