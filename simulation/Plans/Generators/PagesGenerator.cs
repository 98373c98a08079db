using DEngine.Core.Scrub;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Plans.Generators;

/// <summary>Selects the runs in which the store has pages. These runs raise the feature level, because checkpoints need level 0.3.</summary>
internal static class PagesGenerator
{
    private const double Share = 0.5, CorruptionShare = 0.3, PrefersPagesShare = 0.4;

    public static RunPlan Generate(RunPlan plan)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.Pages);

        // Runs in which a node's state is made to diverge get no pages, because that fault is injected by a restore on the event loop.
        if (!plan.Profile.Picks(Feature.Pages, Share, ref random) || !plan.Node.Snapshots.IsEnabled || plan.Faults.WeightOf(FaultKind.WrongEffect) > 0)
            return plan;
        int pageBytes = (plan.Workload is { KeyCount: > 50 } or { ValueLengthMax: > 100_000 } ? 4096 : 128) << (int)random.Next(6);

        if (plan.NodeCount > 1 && !plan.Faults.SparesProcesses && random.Chance(CorruptionShare)) plan = WithCorruption(plan, ref random);
        return plan with
        {
            Pages = new PagePlan(pageBytes, CacheBytes: random.Chance(0.5) ? 0 : 256 << (int)random.Next(6), InMemory: random.Chance(0.25) ? 0.3 : 0)
            {
                PrefersPages = random.Chance(PrefersPagesShare),
            },
            Faults = plan is { IsForming: false, Faults.Updates: Updates.None } ? plan.Faults with { Updates = Updates.Upgrade } : plan.Faults,
        };
    }

    /// <summary>Adds bit flips. Readers and the scrubber find corruption only if the node keeps running with it, and has values in pages.</summary>
    private static RunPlan WithCorruption(RunPlan plan, ref DeterministicRandom random) => plan with
    {
        Node = plan.Node with { Snapshots = plan.Node.Snapshots with { EntriesMax = Math.Min(plan.Node.Snapshots.EntriesMax, 30) } },
        Disk = plan.Disk with { Scrub = plan.Disk.Scrub ?? new ScrubLimits(200_000, plan.Node.Raft.ElectionTimeoutMin, 2000) },
        Faults = plan.Faults.With(FaultKind.BitRot, (int)random.Between(5, 30)) with { RotsAgain = false },
    };
}
