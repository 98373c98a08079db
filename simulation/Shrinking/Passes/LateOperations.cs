using DEngine.Simulation.Runs;
using DEngine.Simulation.Scenarios;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;

namespace DEngine.Simulation.Shrinking.Passes;

/// <summary>
/// Turns the operations that clients generate after <c>finish</c> into explicit steps. No line lists those operations, so if one of them violates a guarantee,
/// everything else could be removed and the scenario would not show the cause.
/// </summary>
internal sealed class LateOperations : IWorldWatcher
{
    private readonly List<Decision> _operations = [];
    private bool _isSettled;

    /// <summary>Returns a run that fails in the same way before <c>finish</c>, or null if the failure depends on what happens there.</summary>
    public static (Candidate Candidate, RunResult Failure)? WriteDown(Candidate candidate, RunResult failure)
    {
        if (failure.Verdict != RunVerdict.Violation) return null;
        var late = new LateOperations();
        RunResult ended = Run(candidate, late);
        if (late._operations.Count == 0) return null;

        // Steps and generated operations are timed slightly differently, so the same failure may occur a little later.
        Candidate written = candidate with
        {
            Plan = candidate.Plan with { SafetyPhase = ended.SimulatedTime + (candidate.Plan.Node.Raft.ElectionTimeoutMax * 5) },
            Decisions = [.. candidate.Decisions, .. late._operations],
        };
        var check = new LateOperations();
        RunResult result = Run(written, check);
        return !check._isSettled && FailureKind.Of(result) == FailureKind.Of(failure) ? (written, result) : null;
    }

    public void OnSettled(TimeSpan now) => _isSettled = true;

    public void OnBegun(TimeSpan now, OperationStep operation)
    {
        if (_isSettled) _operations.Add(new Decision { Timed = new TimedStep(now, operation) });
    }

    private static RunResult Run(Candidate candidate, LateOperations watcher) =>
        Simulator.Run(candidate.Plan, new RunOptions { Presets = [.. candidate.PresetsNotEmpty], Script = candidate.Script, Watcher = watcher });
}
