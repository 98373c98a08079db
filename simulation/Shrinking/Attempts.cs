using DEngine.Simulation.Plans;
using DEngine.Simulation.Runs;

namespace DEngine.Simulation.Shrinking;

/// <summary>
/// Runs candidates, which are reduced versions of a failing run, and keeps the latest one that failed in the same way as the original. A candidate
/// consists of decisions, which are the faults and client operations that the shrinker can remove.
/// </summary>
internal sealed class Attempts(RunResult failure, Candidate first, Func<bool> isTimeUp, Action<int, int>? onProgress)
{
    /// <summary>The number of alternative seeds that are tried when the remaining failure depends on chance.</summary>
    public const ulong OtherSeeds = 24;

    private const long EventsSpare = 20_000;
    private const int ElectionsSpare = 5;
    private const int DecisionsOfShortRun = 25;

    private readonly string _kind = FailureKind.Of(failure);

    public RunResult Failure => failure;

    public Candidate Best { get; private set; } = first;

    /// <summary>The number of runs so far.</summary>
    public int Runs { get; private set; }

    /// <summary>The total number of node events in those runs, as a measure of their cost.</summary>
    public long Events { get; private set; }

    public bool IsTimeUp => isTimeUp();

    /// <summary>Whether the best candidate is now short enough to be tried with other seeds.</summary>
    public bool IsShort => Best.Decisions.Count <= DecisionsOfShortRun;

    /// <summary>Runs a candidate, and returns whether it fails in the same way. If it does, it becomes the best candidate.</summary>
    public bool Try(Candidate candidate)
    {
        if (isTimeUp()) return false;
        RunPlan plan = candidate.Plan;
        TimeSpan last = candidate.Decisions.Select(d => d.Timed?.At ?? TimeSpan.Zero).Append(plan.SafetyPhase).Max();
        if (FailsInSafetyPhase) last += plan.Node.Raft.ElectionTimeoutMax * ElectionsSpare;
        plan = plan with { SafetyPhase = last };

        // Run the candidate exactly as its scenario will be written. Empty presets are not written, and would count as a startup of their directory.
        var options = new RunOptions { Presets = [.. candidate.PresetsNotEmpty], Script = candidate.Script };
        if (Run(plan, options) is not { } result || !IsSame(result)) return false;
        Best = WithoutTheEnd(candidate with { Plan = plan }, result.SimulatedTime);
        onProgress?.Invoke(Best.Decisions.Count, Runs);
        return true;
    }

    /// <summary>Tries a candidate only if it is easier to read than the best one.</summary>
    public bool TryCheaper(Candidate candidate) => candidate.Cost() < Best.Cost() && Try(candidate);

    /// <summary>Tries a candidate that is easier to read than the best one, first with its own seed and then, if runs are short, with other seeds.</summary>
    public bool TryCheaperUnderAnySeed(Candidate candidate)
    {
        if (TryCheaper(candidate)) return true;
        for (ulong seed = 1; seed <= OtherSeeds && IsShort && !isTimeUp(); seed++)
        {
            if (TryCheaper(candidate.WithSeed(seed))) return true;
        }

        return false;
    }

    /// <summary>Returns whether a run fails in the same way. Its faults may be random or scripted.</summary>
    public bool Fails(RunPlan plan, RunOptions options) => Run(plan, options) is { } result && IsSame(result);

    /// <summary>
    /// Whether the original run failed while faults were being injected. A candidate must then fail in that phase too, because in the final phases everything
    /// heals and clients generate operations that the scenario does not list.
    /// </summary>
    public bool FailsInSafetyPhase { get; } = failure.SimulatedTime < first.Plan.SafetyPhase;

    private bool IsSame(RunResult result) => FailureKind.Of(result) == _kind;

    /// <summary>Runs a plan. Returns null if the run took too long or broke the simulator, neither of which counts as the same failure.</summary>
    private RunResult? Run(RunPlan plan, RunOptions options)
    {
        Runs++;
        var budget = new RunBudget((failure.Events * 2) + EventsSpare, FailsInSafetyPhase, isTimeUp);
        try
        {
            return Simulator.Run(plan, options with { Watcher = budget });
        }
        catch (Exception e) when (e is RunBudgetExceededException or InvalidOperationException or ArgumentException or IndexOutOfRangeException or IOException)
        {
            return null;
        }
        finally
        {
            Events += budget.Events;
        }
    }

    /// <summary>Removes everything after the failure, which cannot have contributed to it.</summary>
    private static Candidate WithoutTheEnd(Candidate candidate, TimeSpan failedAt)
    {
        Candidate cut = candidate.Where(d => d.Timed is not { } timed || timed.At <= failedAt);
        return failedAt < cut.Plan.SafetyPhase ? cut with { Plan = cut.Plan with { SafetyPhase = failedAt } } : cut;
    }
}
