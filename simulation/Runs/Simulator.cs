using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;

namespace DEngine.Simulation.Runs;

/// <summary>
/// Runs one seed. A run has a safety phase with faults, a liveness phase in which a quorum is up and no further faults occur, and a quiet phase in which
/// everything must settle. Then the history is checked. The result is a pure function of the seed and the code.
/// </summary>
internal static class Simulator
{
    /// <summary>Runs the plan that the seed generates.</summary>
    public static RunResult Run(ulong seed) => Run(RunPlan.Draw(seed));

    /// <summary>Runs a plan with randomly generated faults.</summary>
    public static RunResult Run(RunPlan plan) => Run(plan, new RunOptions());

    internal static RunResult Run(RunPlan plan, RunOptions options)
    {
        using IDisposable? instances = plan.Machine?.Instances;
        var world = new SimulatedWorld(plan, options.Script) { Recording = options.Recording, Watcher = options.Watcher };
        RunResult result = RunAndCheck(world, plan, () => RunPhases(world, plan, options));
        options.OnEnd?.Invoke(world);
        return result;
    }

    /// <summary>Executes a run and returns its result, whether it ends normally or with an exception.</summary>
    internal static RunResult RunAndCheck(SimulatedWorld world, RunPlan plan, Func<Ending> run)
    {
        Ending ending;
        Exception? cause = null;
        try
        {
            ending = run();
        }
        catch (StuckException stuck)
        {
            ending = Ending.StuckIf(stuck.Message);
        }
        catch (ViolationException violation)
        {
            ending = new Ending(RunVerdict.Violation, violation.Message);
            cause = violation.InnerException;
        }
        catch (InvariantViolationException broken)
        {
            ending = new Ending(RunVerdict.Violation, $"INV {broken.Message}");
            cause = broken;
        }
        catch (Exception unforeseen) when (unforeseen is not OutOfMemoryException)
        {
            // Catch everything else too, because a sweep of thousands of seeds must report which seed failed.
            string where = unforeseen.TargetSite is { } method ? $"{method.DeclaringType?.Name}.{method.Name}" : "an unknown place";
            ending = new Ending(RunVerdict.Violation, $"CRASH {unforeseen.GetType().Name} in {where}: {unforeseen.Message}");
            cause = unforeseen;
        }

        return new RunResult(
            plan.Seed, ending.Verdict, ending.Reason, world.TraceHash, world.Queue.Now, world.Events, world.Operations, world.FaultCount, world.History)
        {
            NeededOperator = world.HasAcceptedLoss,
            Cause = cause,

            // Pages that are missing on most nodes exceed the model, although such a run has to recover with the operator's help.
            IsWithinModel = !plan.ExceedsFaultModel && !plan.LastingFault.HasFlag(LastingFault.MissingPages),
            Exemptions = world.Exemptions.Taken,
            Contents = world.Contents.Finish(world),
        };
    }

    private static Ending RunPhases(SimulatedWorld world, RunPlan plan, RunOptions options)
    {
        foreach (Preset preset in options.Presets) world.Nodes[preset.Node].Preset(preset.Terms, preset.HardState);
        world.Begin();

        // As in a scenario, the events that occur by themselves at time zero come before the first step.
        if (options.Script is not null) world.RunUntil(TimeSpan.Zero);
        foreach ((TimeSpan at, Step step) in options.Script?.Steps ?? [])
        {
            world.RunUntil(at - new TimeSpan(1));
            world.AdvanceTo(at);
            world.Perform(step);
        }

        world.RunUntil(plan.SafetyPhase);
        return Phases.Finish(world, plan);
    }
}
