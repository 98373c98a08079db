using System.Runtime.CompilerServices;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Identity;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Machines.Services;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.FaultProfiles;
using DEngine.Simulation.Reporting;
using DEngine.Simulation.Runs;
using DEngine.Simulation.Scenarios;
using DEngine.Simulation.Scenarios.Language;
using DEngine.Simulation.Shrinking;

namespace DEngine.Simulation.Machines;

/// <summary>
/// Tests a service, a database or a custom state machine by deterministic simulation. It runs your code in a simulated cluster under crashes, network
/// partitions, disk faults and clock skew, and every failure can be reproduced from its seed. See docs/guides/simulation.md.
/// </summary>
/// <example>
/// <code>
/// using DEngine;
/// using DEngine.Simulation.Machines;
///
/// var simulation = MachineSimulation.OfService(
///     () => new Account(),
///     workload: (dice, client) => new Change(dice.Next(200) - 100),
///     model: () => step =>
///     {
///         if (step.State &lt; 0) throw new InvalidOperationException("The account is overdrawn.");
///     });
/// simulation.Sweep(seeds: 10); // Throws SimulationFailedException if a run fails.
/// Console.WriteLine(simulation.Coverage);
///
/// sealed record Change(long Amount) : ICommand&lt;bool&gt;;
/// sealed class Account : ReplicatedService&lt;long&gt;
/// {
///     public Account() : base(initial: 0) =>
///         AddCommand&lt;Change, bool&gt;((balance, change, context) =>
///             balance + change.Amount &lt; 0 ? (balance, false) : (balance + change.Amount, true));
/// }
/// </code>
/// </example>
public sealed class MachineSimulation
{
    private const string WorkloadFailure = "CRASH the workload threw";

    /// <summary>
    /// In half of the runs, the probability that a fault is injected when an external call has had its effect, or its outcome is on its way to the log.
    /// </summary>
    private const double CallStrikeChance = 0.05;

    private static readonly TimeSpan TimeSkipLimit = TimeSpan.FromDays(1000);

    private readonly Func<Applied<IStateMachine, byte[], byte[]>, MachineCoverage.Decoded> _decode;
    private MachineDefinition _own;

    private MachineSimulation(MachineDefinition own, Func<Applied<IStateMachine, byte[], byte[]>, MachineCoverage.Decoded> decode) =>
        (_own, _decode) = (own, decode);

    /// <summary>
    /// Gets or sets approximately how many runs the simulator tries when it searches for a shorter run that reproduces a failure. It must be 0 or more. The
    /// default is 2,000.
    /// </summary>
    public int ShrinkEffort { get; set; } = 2_000;

    /// <summary>
    /// Gets or sets the longest jump by which the simulator advances <see cref="ApplyContext.Time"/>. It makes jumps of every order of magnitude up to this
    /// limit, so that timeouts expire and timers fire. The default is one day, and the maximum is 1,000 days. Zero disables the jumps, so that a run covers
    /// only seconds of simulated time.
    /// </summary>
    public TimeSpan TimeSkipMax
    {
        get;
        set
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(value, TimeSpan.Zero);
            ArgumentOutOfRangeException.ThrowIfGreaterThan(value, TimeSkipLimit);
            field = value;
        }
    } = TimeSpan.FromDays(1);

    /// <summary>
    /// Gets or sets a function that returns the label (kind) under which <see cref="Coverage"/> counts a command, reply or event. If the function is null or
    /// returns null, a Boolean or an enum is labeled with its value, a string with its first 60 characters (with # for each number), and anything else with its
    /// type name.
    /// </summary>
    public Func<object, string?>? KindOf { get; set; }

    /// <summary>
    /// Gets how often each kind of command, query, reply, event, timer and external call occurred in the latest <see cref="Sweep"/>, even if that sweep failed.
    /// </summary>
    public MachineCoverage Coverage { get; private set; } = new(kindOf: null);

    /// <summary>
    /// Creates a simulation of a <see cref="ReplicatedService{TState}"/>. The service's timers fire, and its external calls go to a simulated external system.
    /// Your <c>IEventHandler</c> and <c>ICallHandler</c> implementations do not run.
    /// </summary>
    /// <param name="create">Creates the service in its initial state.</param>
    /// <param name="workload">
    /// Generates a client's next command or query. It can see the state and the replies that this client has received, and must depend only on its arguments.
    /// </param>
    /// <param name="model">
    /// Creates the model for one run. The model receives each <see cref="ServiceStep{TState}"/>, and throws an exception if a result is wrong. If null, the
    /// nodes are only compared with each other.
    /// </param>
    /// <param name="mayThrow">
    /// If false, a step that throws an exception fails the run. If true, the exception counts as a rejection, and the model does not receive that step.
    /// </param>
    public static MachineSimulation OfService<TState>(
        Func<ReplicatedService<TState>> create, Func<Dice, ClientView<TState, object, object?>, object> workload,
        Func<Action<ServiceStep<TState>>>? model = null,
        bool mayThrow = false)
    {
        ArgumentNullException.ThrowIfNull(create);
        ArgumentNullException.ThrowIfNull(workload);
        ReplicatedService<TState> empty = create();
        var codec = new ServiceCodec(empty);
        var own = new MachineDefinition(create, dice => GenerateCall(dice, empty, []), CreateModel) { IsService = true, CreateClient = CreateClient };
        return new(own, applied => codec.Decode(applied.Command, applied.Reply));

        byte[] GenerateCall(Dice dice, IStateMachine service, List<(object, object?)> replies) =>
            Generate(() => codec.Encode(workload(dice, new(((ReplicatedService<TState>)service).State, replies))));

        MachineClient CreateClient()
        {
            List<(object, object?)> replies = [];
            return new MachineClient((dice, service) => GenerateCall(dice, service, replies), (command, reply) =>
            {
                if (codec.Decode(command, reply) is { Failure: null } successful) replies.Add((successful.Command!, successful.Reply));
            });
        }

        Action<Applied<IStateMachine, byte[], byte[]>> CreateModel()
        {
            Action<ServiceStep<TState>>? check = model?.Invoke();
            return applied =>
            {
                (object? command, object? reply, string? failure) = codec.Decode(applied.Command, applied.Reply);
                if (failure is null) check?.Invoke(StepOf(applied, command!, reply));
                else if (!mayThrow) throw new InvalidOperationException($"The handler threw {failure}. If that is intended, pass mayThrow: true.");
            };
        }

        ServiceStep<TState> StepOf(Applied<IStateMachine, byte[], byte[]> applied, object command, object? reply) =>
            new(applied.Context, command, reply ?? codec.ResponseIn(applied.Kept), ((ReplicatedService<TState>)applied.State).State)
            {
                Events = applied.StoredEvents,
                Timers = applied.Timers,
                TimerKey = applied.TimerKey,
                CallKey = applied.Kept is { IsTimer: false } result ? result.Key : null,
                Outcome = applied.Kept?.Outcome,
                PendingCalls = [.. ((IServiceHolder)applied.State).Service.Applied.PendingCalls.All.Select(call => call.Id.Key)],
                Effects = applied.ExternalSystem!.Effects,
            };
    }

    /// <summary>
    /// Creates a simulation of a <c>ReplicatedDatabase</c>, which is in the DEngine.Sqlite package. Each run begins with the database's migrations, and fails
    /// if one of them fails.
    /// </summary>
    /// <param name="database">The database, as in <c>new SimulatedDatabase(() => new TodoList())</c>.</param>
    /// <param name="workload">
    /// Generates a client's next command. It can query the database and see the replies that this client has received, and must depend only on its arguments.
    /// </param>
    /// <param name="model">
    /// Creates the model for one run. The model receives each committed command, and throws an exception if a result is wrong. If null, the nodes are only
    /// compared with each other.
    /// </param>
    /// <param name="mayThrow">
    /// If false, a command that is rolled back fails the run, even if it has only violated a constraint. If true, that counts as a rejection, and the model
    /// does not receive that command.
    /// </param>
    public static MachineSimulation OfDatabase<TState>(
        SimulationAdapter<TState> database, Func<Dice, ClientView<TState, object, object?>, object> workload,
        Func<Action<Applied<TState, object, object?>>>? model = null, bool mayThrow = false)
    {
        ArgumentNullException.ThrowIfNull(database);
        ArgumentNullException.ThrowIfNull(workload);
        return new(new MachineDefinition(database.Create, _ => database.InitialCommand, CreateModel) { CreateClient = CreateClient }, Count);

        MachineClient CreateClient()
        {
            List<(object, object?)> replies = [];
            IStateMachine? seen = null;
            return new MachineClient(
                (dice, machine) => database.IsInitialized(seen = machine)
                    ? Generate(() => database.Encode(workload(dice, new(database.StateOf(machine), replies))))
                    : database.InitialCommand,
                (command, reply) =>
                {
                    if (seen is not null && database.Decode(seen, command, reply) is { Command: { } sent, Failure: null } done) replies.Add((sent, done.Reply));
                });
        }

        Action<Applied<IStateMachine, byte[], byte[]>> CreateModel()
        {
            Action<Applied<TState, object, object?>>? check = model?.Invoke();
            return applied =>
            {
                (object? command, object? reply, Exception? failure, bool reachedHandler) = database.Decode(applied.State, applied.Command, applied.Reply);
                if (failure is not null && (command is null || (reachedHandler && !mayThrow)))
                {
                    string advice = command is null ? "" : " If that is intended, pass mayThrow: true.";
                    throw new InvalidOperationException($"{failure.Message} {failure.InnerException?.Message}".TrimEnd() + advice, failure);
                }

                database.Verify(applied.State, applied.Context);
                if (command is not null && failure is null) check?.Invoke(applied.As(command, reply, database.StateOf(applied.State)));
            };
        }

        MachineCoverage.Decoded Count(Applied<IStateMachine, byte[], byte[]> applied)
        {
            DecodedCommand decoded = database.Decode(applied.State, applied.Command, applied.Reply);
            return new(decoded.Command, decoded.Reply, decoded.Failure?.GetType().Name)
            {
                ReachedHandler = decoded.ReachedHandler,
                IsBuiltIn = decoded.Command is null,
            };
        }
    }

    /// <summary>Creates a simulation of a <see cref="JsonStateMachine{TState, TCommand, TReply}"/>.</summary>
    /// <param name="create">Creates a state machine in its initial state.</param>
    /// <param name="workload">Generates the next command. It must depend only on its argument, so that a run can be reproduced.</param>
    /// <param name="model">
    /// Creates the model for one run. The model receives each committed command, and throws an exception if a result is wrong. If null, the nodes are only
    /// compared with each other.
    /// </param>
    /// <param name="mayThrow">
    /// If false, a command that throws an exception fails the run. If true, the exception counts as a rejection, and the model does not receive that command.
    /// </param>
    public static MachineSimulation Of<TState, TCommand, TReply>(
        Func<JsonStateMachine<TState, TCommand, TReply>> create, Func<Dice, TCommand> workload, Func<Action<Applied<TState, TCommand, TReply>>>? model = null,
        bool mayThrow = false)
    {
        ArgumentNullException.ThrowIfNull(create);
        JsonStateMachine<TState, TCommand, TReply> codec = create();
        MachineSimulation ofBytes = OfBytes(create, dice => codec.Encode(workload(dice)), () =>
        {
            Action<Applied<TState, TCommand, TReply>>? check = model?.Invoke();
            return applied =>
            {
                TReply? reply = codec.DecodeReply(applied.Reply, out string? failure);
                if (failure is null)
                    check?.Invoke(applied.As(codec.Decode(applied.Command), reply!, applied.State.State));
                else if (!mayThrow)
                    throw new InvalidOperationException($"Apply threw {failure}. If that is intended, pass mayThrow: true.");
            };
        });
        return new(ofBytes._own, applied => new(codec.Decode(applied.Command), codec.DecodeReply(applied.Reply, out string? failure), failure));
    }

    /// <summary>
    /// Creates a simulation of a <see cref="JsonStateMachine{TState, TCommand, TReply}"/>. The workload (the function that generates commands) can see the
    /// state, and the replies that the simulated client has received.
    /// </summary>
    /// <param name="create">Creates a state machine in its initial state.</param>
    /// <param name="workload">Generates a client's next command. It must depend only on its arguments, so that a run can be reproduced.</param>
    /// <param name="model">
    /// Creates the model for one run. The model receives each committed command, and throws an exception if a result is wrong. If null, the nodes are only
    /// compared with each other.
    /// </param>
    /// <param name="mayThrow">
    /// If false, a command that throws an exception fails the run. If true, the exception counts as a rejection, and the model does not receive that command.
    /// </param>
    [OverloadResolutionPriority(-1)]
    public static MachineSimulation Of<TState, TCommand, TReply>(
        Func<JsonStateMachine<TState, TCommand, TReply>> create, Func<Dice, ClientView<TState, TCommand, TReply>, TCommand> workload,
        Func<Action<Applied<TState, TCommand, TReply>>>? model = null, bool mayThrow = false)
    {
        ArgumentNullException.ThrowIfNull(create);
        ArgumentNullException.ThrowIfNull(workload);
        JsonStateMachine<TState, TCommand, TReply> codec = create();
        MachineSimulation blind = Of(create, dice => workload(dice, new(codec.State, [])), model, mayThrow);
        return new(blind._own with { CreateClient = CreateClient }, blind._decode);

        MachineClient CreateClient()
        {
            List<(TCommand, TReply)> replies = [];
            return new MachineClient(
                (dice, machine) => Generate(() => codec.Encode(workload(dice, new(((JsonStateMachine<TState, TCommand, TReply>)machine).State, replies)))),
                (command, bytes) =>
                {
                    TReply? reply = codec.DecodeReply(bytes, out string? failure);
                    if (failure is null) replies.Add((codec.Decode(command), reply!));
                });
        }
    }

    /// <summary>
    /// Creates a simulation of any <see cref="IStateMachine"/> that keeps its state in memory or in scratch files. The simulator creates many instances, and
    /// disposes of those that implement <see cref="IDisposable"/> after their run.
    /// </summary>
    /// <param name="create">Creates a state machine in its initial state.</param>
    /// <param name="workload">Generates the next command. It must depend only on its argument, so that a run can be reproduced.</param>
    /// <param name="model">
    /// Creates the model for one run. The model receives each committed command, and throws an exception if a result is wrong. If null, the nodes are only
    /// compared with each other.
    /// </param>
    public static MachineSimulation OfBytes<TMachine>(
        Func<TMachine> create, Func<Dice, byte[]> workload, Func<Action<Applied<TMachine, byte[], byte[]>>>? model = null)
        where TMachine : class, IStateMachine
    {
        var own = new MachineDefinition(create, dice => Generate(() => workload(dice)), () =>
        {
            Action<Applied<TMachine, byte[], byte[]>>? check = model?.Invoke();
            return applied => check?.Invoke(applied.As(applied.Command, applied.Reply, (TMachine)applied.State));
        });
        return new(own, applied => new(applied.Command, applied.Reply, Failure: null));
    }

    /// <summary>
    /// Creates a simulation of any <see cref="IStateMachine"/> that keeps its state in memory or in scratch files. The workload (the function that generates
    /// commands) can see the state machine and the replies that the simulated client has received, and must not modify either. The simulator creates many
    /// instances, and disposes of those that implement <see cref="IDisposable"/> after their run.
    /// </summary>
    /// <param name="create">Creates a state machine in its initial state.</param>
    /// <param name="workload">Generates a client's next command. It must depend only on its arguments, so that a run can be reproduced.</param>
    /// <param name="model">
    /// Creates the model for one run. The model receives each committed command, and throws an exception if a result is wrong. If null, the nodes are only
    /// compared with each other.
    /// </param>
    [OverloadResolutionPriority(-1)]
    public static MachineSimulation OfBytes<TMachine>(
        Func<TMachine> create, Func<Dice, ClientView<TMachine, byte[], byte[]>, byte[]> workload, Func<Action<Applied<TMachine, byte[], byte[]>>>? model = null)
        where TMachine : class, IStateMachine
    {
        ArgumentNullException.ThrowIfNull(workload);
        MachineSimulation blind = OfBytes(create, GenerateForEmptyState, model);
        return new(blind._own with { CreateClient = CreateClient }, blind._decode);

        byte[] GenerateForEmptyState(Dice dice)
        {
            TMachine empty = create();
            using (empty as IDisposable) return workload(dice, new(empty, []));
        }

        MachineClient CreateClient()
        {
            List<(byte[], byte[])> replies = [];
            return new MachineClient(
                (dice, machine) => Generate(() => workload(dice, new((TMachine)machine, replies))),
                (command, reply) => replies.Add((command, reply)));
        }
    }

    /// <summary>
    /// Creates a copy of this simulation that tests a rolling upgrade from the state machine's previously deployed code to its current code. See
    /// docs/guides/releases.md.
    /// </summary>
    /// <param name="createOld">Creates a state machine of the previous release in its initial state.</param>
    /// <returns>A new simulation. This simulation is unchanged.</returns>
    /// <remarks>
    /// Nodes start with the previous release, and each restart may upgrade a node or roll it back. A simulated operator raises the version once all nodes run
    /// the new release. Until then, both releases must produce the same replies and snapshots. Commands that some member could not apply are rejected.
    /// </remarks>
    public MachineSimulation UpdatedFrom(Func<IStateMachine> createOld)
    {
        ArgumentNullException.ThrowIfNull(createOld);
        return new MachineSimulation(_own with { CreateOld = createOld }, _decode) { ShrinkEffort = ShrinkEffort, TimeSkipMax = TimeSkipMax, KindOf = KindOf };
    }

    /// <summary>
    /// Defines how the simulated external system responds to one type of the service's external calls. The function runs once for each idempotency key, and
    /// every retry with that key gets the same outcome, even in a cluster that was restored from a backup. The simulator delays, duplicates and drops requests
    /// and responses.
    /// </summary>
    /// <param name="answer">
    /// Returns the response, or throws a <see cref="CallFailedException"/> to fail the call permanently. It must depend only on its arguments.
    /// </param>
    /// <returns>This simulation.</returns>
    /// <exception cref="InvalidOperationException">The service has not registered an external call of this type.</exception>
    public MachineSimulation Answer<TRequest, TAnswer>(Func<Dice, TRequest, TAnswer> answer)
        where TRequest : ICall<TAnswer>
    {
        ArgumentNullException.ThrowIfNull(answer);
        CallType type = CallTypes().FirstOrDefault(type => type.Format.Type == typeof(TRequest))
            ?? throw new InvalidOperationException(
                $"The service has no external call of type {typeof(TRequest).Name}. Register it with AddCall in the service's constructor.");
        _own = _own with { Responders = _own.Responders.SetItem(type.Name, new CallResponder((dice, request) => answer(dice, (TRequest)request))) };
        return this;
    }

    /// <summary>
    /// Runs one simulation for each of a range of seeds, sequentially on the calling thread, and stops at the first failure. Afterward, <see cref="Coverage"/>
    /// shows what occurred in the runs.
    /// </summary>
    /// <param name="seeds">The number of seeds to run. It must be at least 1.</param>
    /// <param name="first">The first seed.</param>
    /// <exception cref="SimulationFailedException">A run failed. The exception contains the seed, and the run shrunk to a short scenario.</exception>
    /// <exception cref="InvalidOperationException">
    /// No response has been defined with <see cref="Answer"/> for one of the service's external call types, or no command of any run has reached a handler.
    /// </exception>
    public void Sweep(int seeds, ulong first = 1)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(seeds, 1);
        CheckResponders();
        Coverage = new MachineCoverage(KindOf);
        var counting = new RunOptions { OnEnd = world => Coverage.AddRun(world.Machine!.Committed, _decode) };
        for (ulong seed = first; seed - first < (ulong)seeds; seed++)
        {
            using var instances = new MachineInstances();
            RunPlan plan = PlanOf(seed, instances);
            if (Simulator.Run(plan, counting) is not { IsFailure: true } failure) continue;
            long looks = 0;

            // A scenario contains the commands but not the workload that generated them, so it cannot reproduce a failure of the workload itself.
            bool isOfWorkload = failure.Reason.StartsWith(WorkloadFailure, StringComparison.Ordinal);
            string scenario = isOfWorkload ? "" : Shrinker.Shrink(plan, () => ++looks > 4L * ShrinkEffort, null).Scenario;
            using var page = new StringWriter();
            if (scenario.Length > 0) Report.Write(Parse(scenario, instances), page);
            else Report.Write(plan, page);
            throw new SimulationFailedException(failure, scenario, page.ToString());
        }

        if (Coverage.HasReachedHandler) return;
        throw new InvalidOperationException(
            "The sweep has tested nothing, because no command reached a handler. Check that the workload returns commands that the state machine accepts "
            + $"(CanApply), or run more seeds. For a ReplicatedDatabase, use {nameof(OfDatabase)}.\n{Coverage}");
    }

    /// <summary>Replays a failed run from its text form (<see cref="SimulationFailedException.Scenario"/>), as a regression test.</summary>
    /// <param name="scenario">The text of the scenario, from <see cref="SimulationFailedException.Scenario"/>.</param>
    /// <exception cref="FormatException">The text is not a valid scenario.</exception>
    /// <exception cref="SimulationFailedException">The scenario still fails.</exception>
    /// <exception cref="InvalidOperationException">
    /// No response has been defined with <see cref="Answer"/> for one of the service's external call types.
    /// </exception>
    public void Replay(string scenario)
    {
        CheckResponders();
        using var page = new StringWriter();
        using var instances = new MachineInstances();
        ScenarioResult result = Report.Write(Parse(scenario, instances), page);
        if (result.IsAsExpected) return;
        throw new SimulationFailedException(result.Run, scenario, page.ToString(), result.Run.IsFailure ? null : result.ToString());
    }

    private static byte[] Generate(Func<byte[]> workload)
    {
        try
        {
            return workload();
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            throw new ViolationException($"{WorkloadFailure} {failure.GetType().Name}: {failure.Message}", failure);
        }
    }

    private IEnumerable<CallType> CallTypes() => _own.IsService ? ((IServiceHolder)_own.Create()).Service.Messages.All.OfType<CallType>() : [];

    private void CheckResponders()
    {
        if (CallTypes().FirstOrDefault(type => !_own.Responders.ContainsKey(type.Name)) is not { } unhandled) return;
        (string request, string response) = (unhandled.Format.Type.Name, unhandled.ReplyFormat!.Type.Name);
        throw new InvalidOperationException(
            $"No simulated response is defined for the service's external call {request}. "
            + $"Define one with Answer<{request}, {response}>((dice, request) => ...).");
    }

    private Scenario Parse(string text, MachineInstances instances)
    {
        try
        {
            return ScenarioParser.Read("scenario", text).With(MachineOwnedBy(instances));
        }
        catch (ScenarioSyntaxException wrong)
        {
            throw new FormatException(wrong.Message, wrong);
        }
    }

    /// <summary>
    /// Returns the seed's plan, adjusted so that most operations are proposals. A disk can still become full, but has no fixed capacity, because the state may
    /// have any size.
    /// </summary>
    private RunPlan PlanOf(ulong seed, MachineInstances instances)
    {
        RunPlan plan = Swarm.Generate(seed, profile: default);
        // A leader cannot determine the size of counter updates, which are simulator-specific commands.
        plan = plan with { Node = plan.Node with { Memory = null } };
        WorkloadPlan load = plan.Workload.With(ClientFunction.Add, 2 * plan.Workload.TotalWeight) with { CounterCount = 1 };

        // The cluster is at the newest feature level from its first command.
        plan = plan with { IsForming = true, FormedLevel = FeatureLevel.Newest, OldNodes = 0, Faults = plan.Faults with { Updates = Updates.None } };

        // A diverged store can exceed the fault model, and says nothing about the application's code.
        plan = plan with { Faults = plan.Faults.With(FaultKind.WrongEffect, 0) };
        if (!_own.Responders.IsEmpty && seed % 2 == 0) plan = plan with { Faults = plan.Faults.With(Moment.Call, CallStrikeChance) };
        return plan with { Machine = MachineOwnedBy(instances), Workload = load, Disk = plan.Disk with { CapacityBytes = long.MaxValue } };
    }

    private MachineDefinition MachineOwnedBy(MachineInstances instances) => instances.Track(_own with { TimeSkipMax = TimeSkipMax });
}
