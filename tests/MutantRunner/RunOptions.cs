namespace DEngine.Mutants;

/// <summary>How much one mutant may cost.</summary>
/// <param name="Seeds">From seed 1 on; a mutant that passes all of them has survived.</param>
/// <param name="Jobs">Mutants at the same time.</param>
/// <param name="Limit">Wall clock for one sweep or test.</param>
internal sealed record RunOptions(int Seeds, int Jobs, TimeSpan Limit)
{
    /// <summary>Where a scenario is put for each mutant that a seed finds; null: nowhere.</summary>
    public string? ScenarioDirectory { get; init; }
}
