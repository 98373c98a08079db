using DEngine.Core.StateMachine;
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
    private readonly OwnMachine _own;

    private MachineSimulation(OwnMachine own) => _own = own;

    /// <summary>How long a failure is shrunk: about so many runs are tried. 0 and up; default 2,000.</summary>
    public int ShrinkEffort { get; set; } = 2_000;

    /// <summary>A simulation of a <see cref="JsonStateMachine{TState, TCommand, TReply}"/>.</summary>
    /// <param name="create">Makes an empty state machine.</param>
    /// <param name="workload">Draws a command, from the dice alone.</param>
    /// <param name="model">Makes the judge of one run; null: the nodes are only compared with each other.</param>
    /// <param name="mayThrow">False: a command that throws fails the run. True: it is a refusal, which the model does not see.</param>
    public static MachineSimulation Of<TState, TCommand, TReply>(
        Func<JsonStateMachine<TState, TCommand, TReply>> create, Func<Dice, TCommand> workload, Func<Action<Applied<TState, TCommand, TReply>>>? model = null,
        bool mayThrow = false)
    {
        ArgumentNullException.ThrowIfNull(create);
        JsonStateMachine<TState, TCommand, TReply> codec = create();
        return OfBytes(create, dice => codec.Encode(workload(dice)), () =>
        {
            Action<Applied<TState, TCommand, TReply>>? judge = model?.Invoke();
            return applied =>
            {
                TReply? reply = codec.DecodeReply(applied.Reply, out string? failure);
                if (failure is null) judge?.Invoke(new(applied.Context, codec.Decode(applied.Command), reply!, applied.State.State));
                else if (!mayThrow) throw new InvalidOperationException($"Apply has thrown {failure}; if it is meant to, say mayThrow: true");
            };
        });
    }

    /// <summary>A simulation of any state machine that keeps its state in memory. Instances are not disposed of.</summary>
    /// <inheritdoc cref="Of"/>
    public static MachineSimulation OfBytes<TMachine>(
        Func<TMachine> create, Func<Dice, byte[]> workload, Func<Action<Applied<TMachine, byte[], byte[]>>>? model = null)
        where TMachine : class, IStateMachine => new(new OwnMachine(create, workload, () =>
        {
            Action<Applied<TMachine, byte[], byte[]>>? judge = model?.Invoke();
            return applied => judge?.Invoke(new(applied.Context, applied.Command, applied.Reply, (TMachine)applied.State));
        }));

    /// <summary>
    /// The same simulation as a release. Nodes begin with the code before, and each restart may update one or put it back; an operator raises the version when all
    /// have the new code. Both must give the same replies and snapshots until then. Commands that some member could not apply are refused. See docs/guides/releases.md.
    /// </summary>
    /// <param name="createOld">Makes an empty state machine of the release before.</param>
    public MachineSimulation UpdatedFrom(Func<IStateMachine> createOld)
    {
        ArgumentNullException.ThrowIfNull(createOld);
        return new MachineSimulation(_own with { CreateOld = createOld }) { ShrinkEffort = ShrinkEffort };
    }

    /// <summary>Runs seeds one after the other, on the calling thread.</summary>
    /// <param name="seeds">How many; 1 and up.</param>
    /// <param name="first">The first of them.</param>
    /// <exception cref="SimulationFailedException">A seed has failed. It has been shrunk.</exception>
    public void Sweep(int seeds, ulong first = 1)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(seeds, 1);
        for (ulong seed = first; seed - first < (ulong)seeds; seed++)
        {
            RunPlan plan = PlanOf(seed);
            if (Simulator.Run(plan) is not { IsFailure: true } failure) continue;
            long looks = 0;
            string scenario = Shrinker.Shrink(plan, () => ++looks > 4L * ShrinkEffort, null).Scenario;
            using var page = new StringWriter();
            if (scenario.Length > 0) Report.Write(Parse(scenario), page);
            else Report.Write(plan, page);
            throw new SimulationFailedException(failure, scenario, page.ToString());
        }
    }

    /// <summary>Runs the scenario of an earlier failure, as a regression test.</summary>
    /// <exception cref="FormatException">The text is no scenario.</exception>
    /// <exception cref="SimulationFailedException">It still fails.</exception>
    public void Replay(string scenario)
    {
        using var page = new StringWriter();
        ScenarioResult result = Report.Write(Parse(scenario), page);
        if (result.IsAsExpected) return;
        throw new SimulationFailedException(result.Run, scenario, page.ToString(), result.Run.IsFailure ? null : result.ToString());
    }

    private Scenario Parse(string text)
    {
        try
        {
            return ScenarioParser.Read("scenario", text).With(_own);
        }
        catch (ScenarioSyntaxException wrong)
        {
            throw new FormatException(wrong.Message, wrong);
        }
    }

    /// <summary>The seed's plan, in which most operations are proposals. A disk still runs full, but has no fixed size: the state may be of any.</summary>
    private RunPlan PlanOf(ulong seed)
    {
        RunPlan plan = Swarm.Draw(seed);
        // A leader cannot size the counts, which are commands of the simulator's own.
        plan = plan with { Node = plan.Node with { Memory = null } };
        WorkloadPlan load = plan.Workload.With(ClientFunction.Add, 2 * plan.Workload.TotalWeight) with { CounterCount = 1 };

        // A cluster that is formed already begins at the first feature level. Applications run at the second, and a release needs it.
        if (plan is { IsForming: false, Faults.Updates: Updates.None })
            plan = plan with { Faults = plan.Faults with { Updates = Updates.Upgrade } };
        return plan with { Machine = _own, Workload = load, Disk = plan.Disk with { CapacityBytes = long.MaxValue } };
    }
}
