using DEngine.Simulation.Contents;
using DEngine.Simulation.Runs;

namespace DEngine.Simulation.Tests.Runs;

public sealed class ContentsTests
{
    [Fact]
    public void In_three_hundred_seeds_every_pair_happens_and_is_judged_and_thresholds_are_passed()
    {
        var contents = new SweepContents();
        Assert.Equal(66, contents.MissingPairs.Count());
        for (ulong seed = 1; seed <= 300; seed++) contents.Add(Simulator.Run(seed));
        Assert.Empty(contents.MissingPairs);
        Assert.NotEqual(0, contents.Percentile(Quantity.Damages, 75));
        Assert.InRange(contents.Percentile(Quantity.Segments, 75), 3, long.MaxValue);
        Assert.InRange(contents.Percentile(Quantity.Keys, 100), 200, long.MaxValue);
        Assert.InRange(contents.Percentile(Quantity.Entries, 100), 2048, long.MaxValue);
        Assert.InRange(contents.Percentile(Quantity.EntryBytes, 100), 512 << 10, long.MaxValue);
        Assert.InRange(contents.Percentile(Quantity.TreeLevels, 95), 3, long.MaxValue);
        Assert.All(Enum.GetValues<Quantity>(), quantity => Assert.NotEqual(0, contents.Percentile(quantity, 100)));
    }
}
