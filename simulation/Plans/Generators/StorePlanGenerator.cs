using DEngine.Core.Memory;
using DEngine.Core.Nodes;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Plans.Generators;

/// <summary>Selects how much history the store keeps, and in which runs clients use transactions, watches, leases and locks.</summary>
internal static class StorePlanGenerator
{
    private const double Share = 0.5;

    private const int HistoryBytesOnSmallDisk = 4 << 10;

    /// <summary>The space for the transactions' keys and their history, leases, users, and the replies that sessions remember.</summary>
    private const long StateBytes = 12 << 10;

    public static RunPlan Generate(RunPlan plan)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.StorePlan);
        TimeSpan timeout = plan.Node.Raft.ElectionTimeoutMin;

        var bounds = new StoreBounds { HistoryAgeMin = timeout * (0.1 + (2 * random.NextDouble())), HistoryBytesMax = 256 << (int)random.Next(8) };
        bool hasTransactions = plan.Profile.Picks(Feature.Transactions, Share, ref random);

        // A small disk was sized for the live data only.
        if (plan.Disk.CapacityBytes != long.MaxValue)
            bounds = new StoreBounds { HistoryAgeMin = timeout / 100, HistoryBytesMax = hasTransactions ? HistoryBytesOnSmallDisk : 1 };
        bounds = bounds with { YieldsToBudget = new RandomStreams(plan.Seed).Of(Concern.StorePlan, 4).Chance(0.5) };
        if (!hasTransactions) return plan.Profile.Has(Feature.MemoryBudget) ? WithMemory(With(plan, bounds)) : With(plan, bounds);
        plan = WithQuotas(DiskSpaceGenerator.WithSpaceFor(plan, StateBytes));
        if (random.Chance(0.3)) bounds = bounds with { HistoryRevisionsMax = random.Between(1, 40) };
        if (random.Chance(0.3)) bounds = bounds with { HistoryAgeMax = timeout * random.Between(2, 10) };

        // A diverged state has a different size, so it would reject different puts.
        if (random.Chance(0.25) && plan.Faults.WeightOf(FaultKind.WrongEffect) == 0) bounds = bounds with { QuotaBytes = 32 << (int)random.Next(6) };
        return WithMemory(With(plan, bounds) with
        {
            Workload = WithBrokenLocks(
                plan.Workload with { StoreShare = random.Between(4, 9) / 10.0, LockHolders = random.Chance(0.5) ? (int)random.Between(2, 3) : 0 }, plan.Seed),
            Faults = plan is { IsForming: false, Faults.Updates: Updates.None } ? plan.Faults with { Updates = Updates.Upgrade } : plan.Faults,
        });
    }

    /// <summary>
    /// Adds quotas to some runs. Runs in which a node's state is made to diverge get none, because a leader with a diverged state would check quotas
    /// against different sizes.
    /// </summary>
    private static RunPlan WithQuotas(RunPlan plan)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.StorePlan, 3);
        if (!plan.Profile.Picks(Feature.Quotas, 0.15, ref random) || plan.Faults.WeightOf(FaultKind.WrongEffect) > 0) return plan;
        return plan with { Workload = plan.Workload with { QuotaShare = random.Between(1, 3) / 10.0 } };
    }

    private static WorkloadPlan WithBrokenLocks(WorkloadPlan workload, ulong seed)
    {
        DeterministicRandom random = new RandomStreams(seed).Of(Concern.BrokenLocks);
        if (workload.LockHolders == 0 || !random.Chance(0.5)) return workload;
        return workload with { BrokenLocks = random.Between(1, 4) / 10.0, RejectedWatches = random.Between(3, 9) / 10.0 };
    }

    /// <summary>Gives some runs a memory budget that is large enough for a few keys, and for a burst of a few entries.</summary>
    private static RunPlan WithMemory(RunPlan plan)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.StorePlan, 2);
        bool isAboutSize = plan.Workload is { KeyCount: > 50 } or { ValueLengthMax: > 100_000 };
        if (!plan.Profile.Picks(Feature.MemoryBudget, 0.2, ref random) || isAboutSize || plan.Faults.WeightOf(FaultKind.WrongEffect) > 0) return plan;
        return plan with
        {
            Node = plan.Node with { Memory = new MemoryBudget(2048 << (int)random.Next(6)) { DataBytes = random.Between(400, 3000) } },

            // Appends and increments are simulator-specific commands, whose size a leader cannot determine.
            Workload = plan.Workload.With(ClientFunction.Write, 8).With(ClientFunction.Append, 0).With(ClientFunction.Add, 0) with { CounterCount = 0 },
        };
    }

    private static RunPlan With(RunPlan plan, StoreBounds bounds) => plan with { Node = plan.Node with { Store = bounds } };
}
