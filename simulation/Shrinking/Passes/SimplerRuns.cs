using DEngine.Simulation.Plans;
using DEngine.Simulation.Runs;
using DEngine.Simulation.Scenarios;
using DEngine.Simulation.Scenarios.Language;

namespace DEngine.Simulation.Shrinking.Passes;

/// <summary>
/// Searches for the same failure in simpler runs. A run that fails after a few decisions (faults and client operations) is a better starting point for
/// shrinking than one that fails after hundreds.
/// </summary>
internal sealed class SimplerRuns(Attempts attempts)
{
    private const int SeedsPerWorld = 150;

    /// <summary>The event budget of one search. A rare failure would not be found anyway, and the time is needed for removing decisions.</summary>
    private const long EventsPerSearchMax = 1_500_000;

    private const int SeedsPerStep = 40;
    private const int FewEnoughDecisions = 40;

    private long _eventsMax;

    private bool IsOver => attempts.Events > _eventsMax || attempts.IsTimeUp;

    /// <summary>Round-trips a plan through the scenario language, so that the candidate has only what a scenario can express.</summary>
    public static Candidate AsScenario(RunPlan plan, IReadOnlyList<Preset> presets, RunScript recording)
    {
        Scenario parsed = ScenarioParser.Read("recording", ScenarioWriter.Write(plan, presets, recording, [])).With(plan.Machine);
        return new Candidate(parsed.Plan with { SafetyPhase = plan.SafetyPhase, FinalState = plan.FinalState }, presets, Decision.Of(recording));
    }

    /// <summary>
    /// Searches simpler worlds, which start either from empty disks or from disk samples of the failing run. It tries one seed of each world in turn.
    /// </summary>
    public bool FindInSimplerWorlds(RunPlan plan, IEnumerable<IReadOnlyList<Preset>> samples)
    {
        List<(RunPlan Plan, IReadOnlyList<Preset> Presets)> worlds = [.. SimplerWorlds.Of(plan).Select(w => (w, (IReadOnlyList<Preset>)[]))];
        worlds.AddRange(samples.SelectMany(s => SimplerWorlds.From(plan).Select(w => (w, s))));
        _eventsMax = attempts.Events + EventsPerSearchMax;
        for (int i = 0; i < worlds.Count * SeedsPerWorld && !IsOver; i++)
        {
            (RunPlan world, IReadOnlyList<Preset> presets) = worlds[i % worlds.Count];
            if (Try(world with { Seed = (ulong)(1 + (i / worlds.Count)) }, presets)) return true;
        }

        return false;
    }

    /// <summary>
    /// Starts from the failing plan, and removes one fault or activity at a time, for as long as some seed still fails and many decisions remain.
    /// </summary>
    public void FindStepByStep(RunPlan plan)
    {
        _eventsMax = attempts.Events + EventsPerSearchMax;
        bool isQuieter = true;
        while (isQuieter)
        {
            isQuieter = false;
            foreach (RunPlan quieter in QuieterPlans.Of(plan))
            {
                if (attempts.Best.Decisions.Count <= FewEnoughDecisions || IsOver) return;
                if (!TrySeeds(quieter)) continue;
                plan = quieter;
                isQuieter = true;
                break;
            }
        }
    }

    private bool TrySeeds(RunPlan plan)
    {
        for (ulong seed = 1; seed <= SeedsPerStep; seed++)
        {
            if (Try(plan with { Seed = seed }, [])) return true;
        }

        return false;
    }

    private bool Try(RunPlan plan, IReadOnlyList<Preset> presets)
    {
        if (IsOver) return false;
        var recording = new RunScript();
        bool fails = attempts.Fails(plan, new RunOptions { Presets = presets, Recording = recording });
        return fails && recording.Count < attempts.Best.Decisions.Count && attempts.Try(AsScenario(plan, presets, recording));
    }
}
