using DEngine.Simulation.Runs;

namespace DEngine.Simulation.Tests.Runs;

/// <summary>
/// Runs a few simulator seeds as part of the quickest test suite. <see cref="RunCoverageTests"/> runs lower seeds, so no seed runs twice.
/// </summary>
public sealed class SeedTests
{
    private const int First = 1001, Count = 16;

    [Fact]
    public void Clusters_under_random_faults_pass_every_checker() =>
        Assert.All(
            ParallelEnumerable.Range(First, Count).Select(seed => Simulator.Run((ulong)seed))
                .Select(result => (result.IsFailure, Text: result.ToString())).ToArray(),
            run => Assert.False(run.IsFailure, run.Text));
}
