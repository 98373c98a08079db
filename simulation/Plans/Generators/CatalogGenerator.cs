using DEngine.Core.Snapshots;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Machines.Catalog;

namespace DEngine.Simulation.Plans.Generators;

/// <summary>Adds the <see cref="CatalogService"/> to some runs that have no state machine, and enough disk space and memory for its state.</summary>
internal static class CatalogGenerator
{
    private const double Share = 0.2, BuildsShare = 0.75;

    /// <summary>Few runs start at an older feature level, and replicas compare the states of two releases differently there.</summary>
    private const double OlderLevelShare = 0.6;

    /// <summary>Every node stores every member's announcement, so the cost of a run grows with the square of the cluster's size.</summary>
    private const double LargeClusterFactor = 0.25;

    /// <summary>A snapshot has tens of kilobytes, mostly the defaults that each member has announced, so smaller chunks would make a run slow.</summary>
    private const int ChunkBytesMin = 2 << 10;

    public static RunPlan Generate(RunPlan plan)
    {
        if (plan is not { Machine: null, IsForming: true, Disk.CapacityBytes: long.MaxValue, Node.Memory: null }) return plan;
        if (plan.Workload is not { Ebbs: false, ValueLengthMax: < 1 << 20, QuotaShare: 0 } || plan.InitialLevel < FeatureLevel.Fourth) return plan;
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.Rollout, -1);
        if (!random.Chance((plan.OldNodes > 0 ? OlderLevelShare : Share) * (plan.NodeCount > 3 ? LargeClusterFactor : 1))) return plan;
        SnapshotPolicy snapshots = plan.Node.Snapshots;
        WorkloadPlan workload = plan.Workload.With(ClientFunction.Add, 1 + (plan.Workload.TotalWeight / 3));
        int factor = 1 + (ChunkBytesMin / snapshots.ChunkBytes);
        return ApplicationGenerator.Generate(plan with
        {
            Node = plan.Node with { Snapshots = snapshots with { ChunkBytes = factor * snapshots.ChunkBytes, WindowBytes = factor * snapshots.WindowBytes } },
            Machine = !plan.Faults.SparesProcesses && random.Chance(BuildsShare) ? CatalogService.Builds : CatalogService.Plain,
            Workload = workload with { CounterCount = Math.Max(1, plan.Workload.CounterCount) },
        });
    }
}
