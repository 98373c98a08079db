using DEngine.Core.Persistence;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Plans.Generators;

/// <summary>Selects whether nodes acknowledge entries before they sync them, how much may be unsynced, and how often power fails in those runs.</summary>
internal static class PersistenceGenerator
{
    public static RunPlan Generate(RunPlan plan, long scale)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.Persistence);
        if (!plan.Profile.Picks(Feature.MemoryFirst, 0.25, ref random)) return plan;
        int threshold = (int)random.Between(1, random.Chance(0.5) ? 4 : 60);
        var limits = new FlushLimits(
            threshold, TimeSpan.FromMilliseconds(scale) * (0.2 + (20 * random.NextDouble())), threshold + (int)random.Between(0, random.Chance(0.5) ? 4 : 200));
        plan = plan with { Disk = plan.Disk with { Flush = limits } };
        if (plan.Faults.SparesProcesses) return plan;

        // Power fails either on one machine after another, so that each is back before the next one goes down, or on arbitrary machines.
        FaultPlan faults = plan.Faults.With(FaultKind.PowerLoss, (int)random.Between(1, 30));
        if (random.Chance(0.7)) faults = faults.With(FaultKind.PowerLossOfAll, 0);
        if (random.Chance(0.4)) faults = faults with { DurationMax = plan.Node.Raft.ElectionTimeoutMin * (0.1 + random.NextDouble()), QuickRestarts = 0.6 };
        plan = plan with { Faults = faults };
        return plan.NodeCount >= 3 && random.Chance(0.25) ? WithOverwrittenEntries(plan, scale, ref random) : plan;
    }

    /// <summary>
    /// Sets up this scenario: an isolated node reconnects with entries that it has synced in the meantime, acknowledges the entries that replace them, and
    /// loses power before the replacements are synced.
    /// </summary>
    private static RunPlan WithOverwrittenEntries(RunPlan plan, long scale, ref DeterministicRandom random)
    {
        TimeSpan timeout = plan.Node.Raft.ElectionTimeoutMax;
        return plan with
        {
            Disk = plan.Disk with { Flush = new FlushLimits(1000, timeout * (0.1 + (0.9 * random.NextDouble())), 2000) },
            Workload = plan.Workload.With(ClientFunction.Write, 10) with
            {
                ClientCount = 8,
                ThinkTimeMax = TimeSpan.FromMilliseconds(scale * random.Between(1, 4)),
            },
            Faults = plan.Faults.WithFewerFaultKinds(ref random)
                .With(FaultKind.Isolate, (int)random.Between(10, 30))
                .With(Moment.Conflict, 0.3 + (0.7 * random.NextDouble())) with
            {
                Interval = timeout * (0.5 + random.NextDouble()),
                DurationMax = timeout * (1 + (2 * random.NextDouble())),
                LeaderBias = 0.5 + (0.5 * random.NextDouble()),
            },
        };
    }
}
