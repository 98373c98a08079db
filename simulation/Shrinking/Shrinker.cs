using DEngine.Simulation.Plans;
using DEngine.Simulation.Runs;
using DEngine.Simulation.Scenarios;
using DEngine.Simulation.Shrinking.Passes;

namespace DEngine.Simulation.Shrinking;

/// <summary>
/// Minimizes a failing run. It removes faults, operations, nodes and clients, resets settings to their defaults, and shortens and rounds times, for as long as
/// the run still fails in the same way. The result is written as a scenario.
/// </summary>
internal sealed class Shrinker
{
    private const int RoundsMax = 12;

    private readonly Attempts _attempts;
    private readonly Omissions _omissions;
    private readonly PlainSettings _settings;
    private readonly Timing _timing;
    private readonly Naming _naming;
    private readonly LaterBegin _laterBegin;

    private Shrinker(Attempts attempts)
    {
        _attempts = attempts;
        _omissions = new Omissions(attempts);
        _settings = new PlainSettings(attempts);
        _timing = new Timing(attempts);
        _naming = new Naming(attempts);
        _laterBegin = new LaterBegin(attempts);
    }

    /// <summary>Shrinks the run of a seed.</summary>
    /// <param name="seed">A failing seed. A seed that passes produces an empty scenario.</param>
    /// <param name="isTimeUp">Called before and during every run. When it returns true, the best result so far is returned.</param>
    /// <param name="onProgress">Called after each successful reduction, with the number of remaining decisions and the number of runs so far.</param>
    public static ShrinkResult Shrink(ulong seed, Func<bool> isTimeUp, Action<int, int>? onProgress = null) =>
        Shrink(RunPlan.Draw(seed), isTimeUp, onProgress);

    internal static ShrinkResult Shrink(RunPlan plan, Func<bool> isTimeUp, Action<int, int>? onProgress)
    {
        var recording = new RunScript();
        var sampler = new StateSampler();
        RunResult failure = Simulator.Run(plan, new RunOptions { Recording = recording, Watcher = sampler });
        if (!failure.IsFailure) return new ShrinkResult(plan.Seed, failure, "", recording.Count, recording.Count, 1);

        var attempts = new Attempts(failure, SimplerRuns.AsScenario(plan, [], recording), isTimeUp, onProgress);
        var shrinker = new Shrinker(attempts);
        var simpler = new SimplerRuns(attempts);
        if (!simpler.FindInSimplerWorlds(plan, sampler.Samples.ToList())) simpler.FindStepByStep(plan);
        shrinker.Run();
        if (attempts.FailsInSafetyPhase || LateOperations.WriteDown(attempts.Best, failure) is not var (written, earlier))
            return shrinker.Result(failure, recording.Count, 0);

        var again = new Shrinker(new Attempts(earlier, written, isTimeUp, onProgress));
        again.Run();
        return again.Result(failure, recording.Count, attempts.Runs);
    }

    /// <summary>Repeats the shrinking passes until the scenario stops getting easier to read.</summary>
    private void Run()
    {
        int before;
        int rounds = 0;
        do
        {
            before = _attempts.Best.Cost();
            Reduce();
            _omissions.AtRandom();
            _naming.Run();
            _timing.Round();
        }
        while (_attempts.Best.Cost() < before && ++rounds < RoundsMax && !_attempts.IsTimeUp);
    }

    private void Reduce()
    {
        int before;
        int rounds = 0;
        do
        {
            before = _attempts.Best.Cost();
            _omissions.Systematic();
            _laterBegin.Run();
            _timing.ShortenGaps();
            Simplify();
            _settings.Run();
        }
        while (_attempts.Best.Cost() < before && ++rounds < RoundsMax && !_attempts.IsTimeUp);
    }

    private void Simplify()
    {
        for (int i = 0; i < _attempts.Best.Decisions.Count && !_attempts.IsTimeUp; i++)
        {
            Decision old = _attempts.Best.Decisions[i];
            List<Candidate> simpler = [.. Simplifications.Of(old, _attempts.Best.Plan.NodeCount).Select(plain => _attempts.Best.Replace(old, plain))];
            if (!simpler.Exists(_attempts.TryCheaper)) simpler.Exists(_attempts.TryCheaperUnderAnySeed);
        }
    }

    private ShrinkResult Result(RunResult failure, int before, int earlierRuns)
    {
        Candidate best = _attempts.FailsInSafetyPhase ? _timing.WithRoundEnd() : _attempts.Best;
        string scenario =
            AnnotatedScenarioWriter.Annotate(best, $"Seed {failure.Seed}, shrunk from {before} random decisions to {best.Decisions.Count}.", out _);
        return new ShrinkResult(failure.Seed, failure, scenario, before, best.Decisions.Count, earlierRuns + _attempts.Runs);
    }
}
