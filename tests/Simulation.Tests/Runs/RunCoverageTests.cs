using DEngine.Protocol.Messages;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Runs;
using DEngine.Simulation.Scenarios;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Tests.Shared;
using Step = DEngine.Simulation.Scenarios.Steps.Step;

namespace DEngine.Simulation.Tests.Runs;

[Trait("Size", "Medium")]
public sealed class RunCoverageTests
{
    private const int SeedsForAll = 360, RunsOfAPathMin = 3;

    private static readonly Type[] OfScenariosOnly =
    [
        typeof(RuleStep), typeof(PassStep), typeof(ReleaseStep), typeof(SendStep), typeof(ResumeStep), typeof(RestartStep),
        typeof(NamedDamageStep), typeof(DiskResumeStep), typeof(DiskAdvanceStep), typeof(SaveSnapshotStep),
    ];

    private static readonly Quantity[] OfSlowReaders = [Quantity.ReadsAcrossCompactions, Quantity.ReadsAfterRevocations, Quantity.CompactedReaders];

    private static readonly Quantity[] OfApplications = [Quantity.SlowMachineCalls, Quantity.HostRestartsInTerm, Quantity.VariedRestores];

    /// <summary>Rare faults, pairs of features and size thresholds need more seeds, so they are checked only with DENGINE_SEEDS=360 or more.</summary>
    [Fact]
    public void A_sweep_passes_and_covers_every_operation_fault_and_pair_of_features()
    {
        var contents = new SweepCoverage();
        Assert.Equal(66 + 78, contents.MissingPairs.Count());
        var happened = new HashSet<Type>();
        var traces = new HashSet<ulong>();
        var operations = new HashSet<(ClientFunction, ReadConsistency, bool FromFollower)>();
        int count = Seeds.AtLeast(40);
        foreach ((ulong seed, RunScript recording, RunResult result) in ParallelEnumerable.Range(1, count)
            .WithMergeOptions(ParallelMergeOptions.NotBuffered).Select(Run))
        {
            Assert.False(result.IsFailure, result.ToString());
            Assert.True(traces.Add(result.TraceHash), $"seed {seed} repeats an earlier trace");
            contents.Add(result);
            operations.UnionWith(
                recording.Steps.Select(timed => timed.Step).OfType<OperationStep>().Select(op => (op.Function, op.Consistency, op.FromFollower)));
            happened.UnionWith(recording.Steps.Select(timed => timed.Step).Concat(recording.NewLeaders).Select(step => step.GetType()));
        }

        AssertEveryKind(operations);
        Assert.All(OfSlowReaders.Concat(OfApplications), quantity => Assert.NotEqual(0, contents.Percentile(quantity, 100)));
        Assert.NotEqual(0, contents.RunsWith(Quantity.UnattendedFaultPairs));
        if (count < SeedsForAll) return;

        // A fault's weight in a plan does not prove that the fault ever occurs.
        IEnumerable<Type> kinds = typeof(Step).Assembly.GetTypes().Where(type => type.IsSubclassOf(typeof(Step)) && !type.IsAbstract);
        Assert.Empty(kinds.Except(happened).Except(OfScenariosOnly));
        Assert.Empty(contents.MissingPairs);
        Assert.NotEqual(0, contents.Percentile(Quantity.Damages, 75));
        Assert.InRange(contents.Percentile(Quantity.Segments, 75), 3, long.MaxValue);
        Assert.InRange(contents.Percentile(Quantity.Keys, 100), 200, long.MaxValue);
        Assert.InRange(contents.Percentile(Quantity.Entries, 100), 2048, long.MaxValue);
        Assert.InRange(contents.Percentile(Quantity.EntryBytes, 100), 256 << 10, long.MaxValue);
        Assert.InRange(contents.Percentile(Quantity.TreeLevels, 95), 3, long.MaxValue);

        // Two quantities are excluded. MendedStates needs a full state to arrive before the lost values are repaired one by one, which only the
        // scenario lost-value-does-not-come-back arranges. ReloadedStores needs a change of leader while a snapshot is being loaded, which the
        // scenario released-store-is-reloaded arranges.
        // Only about 1.4% of all seeds have a message from an outdated release, so one such run is enough. Requiring three would fail by chance
        // after one code change in seven.
        Assert.Empty(Enum.GetValues<Quantity>().Except([Quantity.MendedStates, Quantity.ReloadedStores])
            .Where(quantity => contents.RunsWith(quantity) < (quantity == Quantity.OutdatedMessages ? 1 : RunsOfAPathMin))
            .Select(quantity => $"{quantity}: {contents.RunsWith(quantity)} runs").ToList());
    }

    private static (ulong Seed, RunScript Recording, RunResult Result) Run(int seed)
    {
        var recording = new RunScript();
        return ((ulong)seed, recording, Simulator.Run(RunPlan.Draw((ulong)seed), new RunOptions { Recording = recording }));
    }

    private static void AssertEveryKind(HashSet<(ClientFunction, ReadConsistency, bool FromFollower)> met)
    {
        foreach (ClientFunction function in Enum.GetValues<ClientFunction>())
        {
            Assert.Contains((function, ReadConsistency.Linearizable, false), met);
            if (function is not (ClientFunction.Read or ClientFunction.Scan)) continue;
            foreach (ReadConsistency promise in Enum.GetValues<ReadConsistency>())
            {
                Assert.Contains((function, promise, false), met);
                Assert.Contains((function, promise, true), met);
            }
        }
    }
}
