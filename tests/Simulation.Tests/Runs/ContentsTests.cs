using DEngine.Simulation.Contents;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Runs;
using DEngine.Simulation.Scenarios;
using DEngine.Simulation.Scenarios.Steps;
using Step = DEngine.Simulation.Scenarios.Steps.Step;

namespace DEngine.Simulation.Tests.Runs;

public sealed class ContentsTests
{
    private static readonly Type[] OfScenariosOnly =
    [
        typeof(RuleStep), typeof(PassStep), typeof(ReleaseStep), typeof(SendStep), typeof(ResumeStep), typeof(RestartStep),
        typeof(NamedDamageStep), typeof(DiskResumeStep), typeof(DiskAdvanceStep), typeof(SaveSnapshotStep),
    ];

    [Fact]
    public void In_three_hundred_seeds_every_fault_and_every_pair_happens_and_is_judged_and_thresholds_are_passed()
    {
        var contents = new SweepContents();
        Assert.Equal(66, contents.MissingPairs.Count());
        var happened = new HashSet<Type>();
        for (ulong seed = 1; seed <= 300; seed++)
        {
            var recording = new RunScript();
            contents.Add(Simulator.Run(RunPlan.Draw(seed), new RunOptions { Recording = recording }));
            happened.UnionWith(recording.Steps.Select(timed => timed.Step).Concat(recording.NewLeaders).Select(step => step.GetType()));
        }

        // That a plan gives a fault a weight does not show that it ever comes.
        IEnumerable<Type> kinds = typeof(Step).Assembly.GetTypes().Where(type => type.IsSubclassOf(typeof(Step)) && !type.IsAbstract);
        Assert.Empty(kinds.Except(happened).Except(OfScenariosOnly));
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
