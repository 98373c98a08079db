using DEngine.Simulation.Runs;

namespace DEngine.Simulation.Tests.Invariants;

public sealed class SettledClusterTests
{
    [Theory]
    [InlineData("", "")]
    [InlineData("drop n1>n2 TimeoutNow; transfer n1 to n2", "REST a request fails at n1")]
    [InlineData("propose n1 x30", "REST the log of a settled cluster has grown by 30 entries")]
    public void A_settled_cluster_fails_no_request_and_adds_few_entries(string lines, string failure)
    {
        var stage = new Stage(lines);
        string found = SettledClusterChecker.FindFailure(stage.World, stage.Plan);
        Assert.Equal(failure.Length == 0, found.Length == 0);
        Assert.StartsWith(failure, found, StringComparison.Ordinal);
    }
}
