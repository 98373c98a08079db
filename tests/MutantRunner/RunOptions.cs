namespace DEngine.Mutants;

/// <summary>How much one mutant may cost.</summary>
/// <param name="Seeds">The number of seeds, starting at 1. A mutant that passes all of them has survived.</param>
/// <param name="Jobs">The number of mutants that run in parallel.</param>
/// <param name="Limit">The wall-clock limit for one sweep or test.</param>
internal sealed record RunOptions(int Seeds, int Jobs, TimeSpan Limit)
{
    /// <summary>The directory that receives a scenario for each mutant that a seed finds, or null to write none.</summary>
    public string? ScenarioDirectory { get; init; }
}
