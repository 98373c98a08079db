namespace DEngine.Simulation.Runs;

/// <summary>The result of a run with one flipped bit.</summary>
/// <param name="Run">The result of all the checkers.</param>
/// <param name="Outcome">What a startup immediately after the flip would have done about the bit.</param>
/// <param name="File">The file that contained the bit.</param>
internal sealed record BitFlipResult(RunResult Run, BitFlipOutcome Outcome, string File);
