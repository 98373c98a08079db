using System.Runtime.CompilerServices;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Services;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Machines.Services;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Regimes;
using DEngine.Simulation.Reporting;
using DEngine.Simulation.Runs;
using DEngine.Simulation.Scenarios;
using DEngine.Simulation.Scenarios.Language;
using DEngine.Simulation.Shrinking;

namespace DEngine.Simulation.Machines;

/// <summary>Runs an application's state machine in simulated clusters, under the faults that the engine is tested with. See docs/guides/state-machines.md.</summary>
public sealed class MachineSimulation
{
    private const string WorkloadFailure = "CRASH the workload has thrown";

    /// <summary>In half of the runs a fault strikes so often when a call has had its effect, or its outcome is on its way to the log.</summary>
    private const double CallStrikeChance = 0.05;

    private static readonly TimeSpan TimeSkipLimit = TimeSpan.FromDays(1000);

    private readonly Func<byte[], byte[], MachineCoverage.Decoded> _decode;
    private OwnMachine _own;

    private MachineSimulation(OwnMachine own, Func<byte[], byte[], MachineCoverage.Decoded> decode) =>
        (_own, _decode) = (own with { NeedsNewCluster = true }, decode);

    /// <summary>How long a failure is shrunk: about so many runs are tried. 0 and up; default 2,000.</summary>
    public int ShrinkEffort { get; set; } = 2_000;

    /// <summary>
    /// The most that <see cref="ApplyContext.Time"/> is moved ahead at once, so that timeouts expire and timers fire. Skips of every order of magnitude up to
    /// this one occur. Up to 1,000 days; default one day. Zero: no time is skipped, and a run lasts some seconds.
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
    /// Names the kind of a command, a reply or an event for <see cref="Coverage"/>. Where it is null or gives null, the kind of a
    /// boolean or an enum is its value, that of a text is its first 60 characters with # for each number, and that of anything else is the name of its type.
    /// </summary>
    public Func<object, string?>? KindOf { get; set; }

    /// <summary>What the latest <see cref="Sweep"/> has reached, also if it has failed.</summary>
    public MachineCoverage Coverage { get; private set; } = new(kindOf: null);

    /// <summary>A simulation of a <see cref="ReplicatedService{TState}"/>. Its timers fire, and its calls are made; the host's handlers do not run.</summary>
    /// <param name="create">Makes an empty service.</param>
    /// <param name="workload">Draws a client's next command or query, from its arguments alone. It sees the state, and the replies that this client has received.</param>
    /// <param name="model">Makes the judge of one run, which sees each <see cref="ServiceStep{TState}"/>; null: the nodes are only compared with each other.</param>
    /// <param name="mayThrow">False: a step that throws fails the run. True: it is a refusal, which the model does not see.</param>
    public static MachineSimulation OfService<TState>(
        Func<ReplicatedService<TState>> create, Func<Dice, ClientView<TState, object, object?>, object> workload, Func<Action<ServiceStep<TState>>>? model = null,
        bool mayThrow = false)
    {
        ArgumentNullException.ThrowIfNull(create);
        ArgumentNullException.ThrowIfNull(workload);
        ReplicatedService<TState> empty = create();
        var codec = new ServiceCodec(empty);
        return new(new OwnMachine(create, dice => DrawCall(dice, empty, []), CreateModel) { IsService = true, CreateClient = CreateClient }, codec.Decode);

        byte[] DrawCall(Dice dice, IStateMachine service, List<(object, object?)> replies) =>
            Draw(() => codec.Encode(workload(dice, new(((ReplicatedService<TState>)service).State, replies))));

        MachineClient CreateClient()
        {
            List<(object, object?)> replies = [];
            return new MachineClient((dice, service) => DrawCall(dice, service, replies), (command, reply) =>
            {
                if (codec.Decode(command, reply) is { Failure: null } answered) replies.Add((answered.Command!, answered.Reply));
            });
        }

        Action<Applied<IStateMachine, byte[], byte[]>> CreateModel()
        {
            Action<ServiceStep<TState>>? judge = model?.Invoke();
            return applied =>
            {
                (object? command, object? reply, string? failure) = codec.Decode(applied.Command, applied.Reply);
                if (failure is null) judge?.Invoke(StepOf(applied, command!, reply));
                else if (!mayThrow) throw new InvalidOperationException($"The handler has thrown {failure}; if it is meant to, say mayThrow: true");
            };
        }

        ServiceStep<TState> StepOf(Applied<IStateMachine, byte[], byte[]> applied, object command, object? reply) =>
            new(applied.Context, command, reply ?? codec.AnswerIn(applied.Kept), ((ReplicatedService<TState>)applied.State).State)
            {
                Events = applied.StoredEvents,
                Timers = applied.Timers,
                TimerKey = applied.TimerKey,
                CallKey = applied.Kept is { IsTimer: false } result ? result.Key : null,
                Outcome = applied.Kept?.Outcome,
                PendingCalls = [.. ((IServiceHolder)applied.State).Service.Applied.PendingCalls.All.Select(call => call.Id.Key)],
                Effects = applied.Outside!.Effects,
            };
    }

    /// <summary>A simulation of a <see cref="JsonStateMachine{TState, TCommand, TReply}"/>.</summary>
    /// <param name="create">Makes an empty state machine.</param>
    /// <param name="workload">Draws a command, from its arguments alone.</param>
    /// <param name="model">Makes the judge of one run; null: the nodes are only compared with each other.</param>
    /// <param name="mayThrow">False: a command that throws fails the run. True: it is a refusal, which the model does not see.</param>
    public static MachineSimulation Of<TState, TCommand, TReply>(
        Func<JsonStateMachine<TState, TCommand, TReply>> create, Func<Dice, TCommand> workload, Func<Action<Applied<TState, TCommand, TReply>>>? model = null,
        bool mayThrow = false)
    {
        ArgumentNullException.ThrowIfNull(create);
        JsonStateMachine<TState, TCommand, TReply> codec = create();
        MachineSimulation ofBytes = OfBytes(create, dice => codec.Encode(workload(dice)), () =>
        {
            Action<Applied<TState, TCommand, TReply>>? judge = model?.Invoke();
            return applied =>
            {
                TReply? reply = codec.DecodeReply(applied.Reply, out string? failure);
                if (failure is null)
                    judge?.Invoke(applied.As(codec.Decode(applied.Command), reply!, applied.State.State));
                else if (!mayThrow)
                    throw new InvalidOperationException($"Apply has thrown {failure}; if it is meant to, say mayThrow: true");
            };
        });
        return new(ofBytes._own, (command, reply) => new(codec.Decode(command), codec.DecodeReply(reply, out string? failure), failure));
    }

    /// <summary>A simulation of a JSON state machine, with a workload that sees the state and the replies that its client has received.</summary>
    /// <param name="create">Makes an empty state machine.</param>
    /// <param name="workload">Draws a command, from its arguments alone.</param>
    /// <param name="model">Makes the judge of one run; null: the nodes are only compared with each other.</param>
    /// <param name="mayThrow">False: a command that throws fails the run. True: it is a refusal, which the model does not see.</param>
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
                (dice, machine) => Draw(() => codec.Encode(workload(dice, new(((JsonStateMachine<TState, TCommand, TReply>)machine).State, replies)))),
                (command, bytes) =>
                {
                    TReply? reply = codec.DecodeReply(bytes, out string? failure);
                    if (failure is null) replies.Add((codec.Decode(command), reply!));
                });
        }
    }

    /// <summary>A simulation of any state machine that keeps its state in memory. Instances are not disposed of.</summary>
    /// <param name="create">Makes an empty state machine.</param>
    /// <param name="workload">Draws a command, from its arguments alone.</param>
    /// <param name="model">Makes the judge of one run; null: the nodes are only compared with each other.</param>
    public static MachineSimulation OfBytes<TMachine>(
        Func<TMachine> create, Func<Dice, byte[]> workload, Func<Action<Applied<TMachine, byte[], byte[]>>>? model = null)
        where TMachine : class, IStateMachine
    {
        var own = new OwnMachine(create, dice => Draw(() => workload(dice)), () =>
        {
            Action<Applied<TMachine, byte[], byte[]>>? judge = model?.Invoke();
            return applied => judge?.Invoke(applied.As(applied.Command, applied.Reply, (TMachine)applied.State));
        });
        return new(own, (command, reply) => new(command, reply, Failure: null));
    }

    /// <summary>A simulation of any state machine, with a workload that sees it and the replies that its client has received. It must change neither.</summary>
    /// <param name="create">Makes an empty state machine.</param>
    /// <param name="workload">Draws a command, from its arguments alone.</param>
    /// <param name="model">Makes the judge of one run; null: the nodes are only compared with each other.</param>
    [OverloadResolutionPriority(-1)]
    public static MachineSimulation OfBytes<TMachine>(
        Func<TMachine> create, Func<Dice, ClientView<TMachine, byte[], byte[]>, byte[]> workload, Func<Action<Applied<TMachine, byte[], byte[]>>>? model = null)
        where TMachine : class, IStateMachine
    {
        ArgumentNullException.ThrowIfNull(workload);
        MachineSimulation blind = OfBytes(create, dice => workload(dice, new(create(), [])), model);
        return new(blind._own with { CreateClient = CreateClient }, blind._decode);

        MachineClient CreateClient()
        {
            List<(byte[], byte[])> replies = [];
            return new MachineClient(
                (dice, machine) => Draw(() => workload(dice, new((TMachine)machine, replies))),
                (command, reply) => replies.Add((command, reply)));
        }
    }

    /// <summary>
    /// The same simulation as a release. Nodes begin with the code before, and each restart may update one or put it back; an operator raises the version when all
    /// have the new code. Both must give the same replies and snapshots until then. Commands that some member could not apply are refused. See docs/guides/releases.md.
    /// </summary>
    /// <param name="createOld">Makes an empty state machine of the release before.</param>
    public MachineSimulation UpdatedFrom(Func<IStateMachine> createOld)
    {
        ArgumentNullException.ThrowIfNull(createOld);
        return new MachineSimulation(_own with { CreateOld = createOld }, _decode) { ShrinkEffort = ShrinkEffort, TimeSkipMax = TimeSkipMax, KindOf = KindOf };
    }

    /// <summary>
    /// Says how the outside world answers one type of the service's calls. It is asked once for each key, and a repeat of the key gets the same outcome, also in a
    /// cluster that is restored from a backup. The simulator delays, repeats and loses requests and answers.
    /// </summary>
    /// <param name="answer">Gives the answer from its arguments alone, or throws a <see cref="CallFailedException"/> to fail the call for good.</param>
    /// <returns>This simulation.</returns>
    /// <exception cref="InvalidOperationException">The service has no such call.</exception>
    public MachineSimulation Answer<TRequest, TAnswer>(Func<Dice, TRequest, TAnswer> answer)
        where TRequest : ICall<TAnswer>
    {
        ArgumentNullException.ThrowIfNull(answer);
        CallType type = CallTypes().FirstOrDefault(type => type.Format.Type == typeof(TRequest))
            ?? throw new InvalidOperationException($"The service has no call {typeof(TRequest).Name}. Add it with AddCall in the service's constructor.");
        _own = _own with { Answerers = _own.Answerers.SetItem(type.Name, new Answerer((dice, request) => answer(dice, (TRequest)request))) };
        return this;
    }

    /// <summary>Runs seeds one after the other, on the calling thread. <see cref="Coverage"/> then says what they have reached.</summary>
    /// <param name="seeds">How many; 1 and up.</param>
    /// <param name="first">The first of them.</param>
    /// <exception cref="SimulationFailedException">A seed has failed. It has been shrunk.</exception>
    /// <exception cref="InvalidOperationException">A type of call has no <see cref="Answer"/>.</exception>
    public void Sweep(int seeds, ulong first = 1)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(seeds, 1);
        CheckAnswers();
        Coverage = new MachineCoverage(KindOf);
        var counting = new RunOptions { OnEnd = world => Coverage.AddRun(world.Machine!.Committed, _decode) };
        for (ulong seed = first; seed - first < (ulong)seeds; seed++)
        {
            RunPlan plan = PlanOf(seed);
            if (Simulator.Run(plan, counting) is not { IsFailure: true } failure) continue;
            long looks = 0;

            // A scenario has the commands and not the workload that drew them, so it cannot show the workload's own failure.
            bool isOfWorkload = failure.Reason.StartsWith(WorkloadFailure, StringComparison.Ordinal);
            string scenario = isOfWorkload ? "" : Shrinker.Shrink(plan, () => ++looks > 4L * ShrinkEffort, null).Scenario;
            using var page = new StringWriter();
            if (scenario.Length > 0) Report.Write(Parse(scenario), page);
            else Report.Write(plan, page);
            throw new SimulationFailedException(failure, scenario, page.ToString());
        }
    }

    /// <summary>Runs the scenario of an earlier failure, as a regression test.</summary>
    /// <exception cref="FormatException">The text is no scenario.</exception>
    /// <exception cref="SimulationFailedException">It still fails.</exception>
    /// <exception cref="InvalidOperationException">A type of call has no <see cref="Answer"/>.</exception>
    public void Replay(string scenario)
    {
        CheckAnswers();
        using var page = new StringWriter();
        ScenarioResult result = Report.Write(Parse(scenario), page);
        if (result.IsAsExpected) return;
        throw new SimulationFailedException(result.Run, scenario, page.ToString(), result.Run.IsFailure ? null : result.ToString());
    }

    private static byte[] Draw(Func<byte[]> workload)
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

    private void CheckAnswers()
    {
        if (CallTypes().FirstOrDefault(type => !_own.Answerers.ContainsKey(type.Name)) is not { } unanswered) return;
        (string request, string answer) = (unanswered.Format.Type.Name, unanswered.Answer!.Type.Name);
        throw new InvalidOperationException(
            $"The service can call {request}, and nothing says how the outside world answers. Say so with Answer<{request}, {answer}>((dice, request) => ...).");
    }

    private Scenario Parse(string text)
    {
        try
        {
            Scenario scenario = ScenarioParser.Read("scenario", text).With(_own with { TimeSkipMax = TimeSkipMax });

            // A cluster that is formed already begins at the first feature level, which refuses every call.
            if (_own.IsService) scenario.Plan = scenario.Plan with { IsForming = true };
            return scenario;
        }
        catch (ScenarioSyntaxException wrong)
        {
            throw new FormatException(wrong.Message, wrong);
        }
    }

    /// <summary>The seed's plan, in which most operations are proposals. A disk still runs full, but has no fixed size: the state may be of any.</summary>
    private RunPlan PlanOf(ulong seed)
    {
        RunPlan plan = Swarm.Draw(seed, profile: default);
        // A leader cannot size the counts, which are commands of the simulator's own.
        plan = plan with { Node = plan.Node with { Memory = null } };
        WorkloadPlan load = plan.Workload.With(ClientFunction.Add, 2 * plan.Workload.TotalWeight) with { CounterCount = 1 };

        // Only a new cluster of new programs is at the newest feature level from its first command on.
        plan = plan with { IsForming = true, OldNodes = 0, Faults = plan.Faults with { Updates = Updates.None } };
        if (!_own.Answerers.IsEmpty && seed % 2 == 0) plan = plan with { Faults = plan.Faults.With(Moment.Call, CallStrikeChance) };
        return plan with { Machine = _own with { TimeSkipMax = TimeSkipMax }, Workload = load, Disk = plan.Disk with { CapacityBytes = long.MaxValue } };
    }
}
