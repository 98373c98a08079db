using DEngine.Simulation.Plans;

namespace DEngine.Simulation.Shrinking.Passes;

/// <summary>Creates variants of a generated plan that have one fault or activity less.</summary>
internal static class QuieterPlans
{
    private const int ClientsKept = 2;

    /// <summary>Returns a variant of the plan for each fault or activity, with that one removed or reduced.</summary>
    public static IEnumerable<RunPlan> Of(RunPlan plan)
    {
        NetworkPlan network = plan.Network;
        WorkloadPlan load = plan.Workload;
        FaultPlan faults = plan.Faults;
        if (load.ClientCount > ClientsKept) yield return plan with { Workload = load with { ClientCount = load.ClientCount / 2 } };
        if (load.QuotaShare > 0) yield return plan with { Workload = load with { QuotaShare = 0 } };
        if (load.StoreShare > 0) yield return plan with { Workload = load with { StoreShare = 0 } };
        if (load.LockHolders > 0) yield return plan with { Workload = load with { LockHolders = load.LockHolders - 1 } };
        if (load.BrokenLocks > 0) yield return plan with { Workload = load with { BrokenLocks = 0, RejectedWatches = 0 } };
        if (network.Loss > 0) yield return plan with { Network = network with { Loss = 0 } };
        if (network.Duplicate > 0) yield return plan with { Network = network with { Duplicate = 0 } };
        if (network.Late > 0) yield return plan with { Network = network with { Late = 0 } };
        if (network.Corruption > 0) yield return plan with { Network = network with { Corruption = 0 } };
        if (network.BytesPerSecond > 0) yield return plan with { Network = network with { BytesPerSecond = 0 } };
        if (plan.Disk.Stall > 0) yield return plan with { Disk = plan.Disk with { Stall = 0 } };
        if (SimplerWorlds.HasSnapshots(plan)) yield return SimplerWorlds.WithoutSnapshots(plan);
        if (faults.MishapOfNewLeader > 0) yield return plan with { Faults = faults with { MishapOfNewLeader = 0 } };
        if (faults.ClientRestarts > 0) yield return plan with { Faults = faults with { ClientRestarts = 0 } };
        if (plan.Application.SlowCallMax > TimeSpan.Zero) yield return plan with { Application = plan.Application with { SlowCallMax = TimeSpan.Zero } };
        if (plan.Application.FileFaultPercent > 0) yield return plan with { Application = plan.Application with { FileFaultPercent = 0 } };
        if (plan.Application.BatchPercent > 0) yield return plan with { Application = plan.Application with { BatchPercent = 0 } };
        if (plan.Application.HostsFollowTenure) yield return plan with { Application = plan.Application with { HostsFollowTenure = false } };
        if (faults.Updates != Updates.None) yield return plan with { OldNodes = 0, Faults = faults with { Updates = Updates.None } };
        foreach (FaultKind kind in Enum.GetValues<FaultKind>())
        {
            if (faults.WeightOf(kind) > 0 && faults.WeightOf(kind) < faults.Weights.Sum()) yield return plan with { Faults = faults.With(kind, 0) };
        }

        foreach (Moment moment in Enum.GetValues<Moment>())
        {
            if (faults.Moments[(int)moment] > 0) yield return plan with { Faults = faults.With(moment, 0) };
        }

        foreach (ClientFunction function in Enum.GetValues<ClientFunction>())
        {
            if (load.WeightOf(function) > 0 && load.WeightOf(function) < load.Weights.Sum()) yield return plan with { Workload = load.With(function, 0) };
        }

        yield return plan with { SafetyPhase = plan.SafetyPhase / 2 };
        if (load.ThinkTimeMax < plan.Node.Raft.ElectionTimeoutMax) yield return plan with { Workload = load with { ThinkTimeMax = load.ThinkTimeMax * 2 } };
    }
}
