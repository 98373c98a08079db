using System.Globalization;
using DEngine.Simulation.Runs;

namespace DEngine.Simulation.Shrinking;

/// <summary>The result of shrinking a failing run.</summary>
/// <param name="Seed">The seed of the failing run.</param>
/// <param name="Failure">The failing run itself.</param>
/// <param name="Scenario">The reduced run, as a scenario that fails in the same way. It is empty if the seed does not fail.</param>
/// <param name="Before">The number of decisions in the failing run.</param>
/// <param name="After">The number of decisions in the scenario.</param>
/// <param name="Runs">The number of runs that were tried.</param>
internal sealed record ShrinkResult(ulong Seed, RunResult Failure, string Scenario, int Before, int After, int Runs)
{
    /// <summary>The number of lines in the scenario, excluding comments.</summary>
    public int Lines => Scenario.Split('\n').Count(line => line.Length > 0 && line[0] != '#');

    /// <summary>Returns the text that the <c>shrink</c> command prints.</summary>
    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture, $"seed {Seed}: shrunk from {Before} random decisions to {After}, in {Lines} lines; {Runs} runs tried");
}
