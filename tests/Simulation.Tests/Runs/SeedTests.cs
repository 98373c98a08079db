using DEngine.Simulation.Runs;

namespace DEngine.Simulation.Tests.Runs;

/// <summary>The first tier's share of the simulator's seeds. <see cref="RunCoverageTests"/> runs lower ones, so no seed runs twice.</summary>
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
