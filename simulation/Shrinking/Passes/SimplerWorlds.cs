using DEngine.Core.Snapshots;
using DEngine.Simulation.Plans;

namespace DEngine.Simulation.Shrinking.Passes;

/// <summary>
/// Creates simpler plans ("worlds") in which the same failure may occur. They are short and have few nodes and clients. Most have no frame faults and at
/// most one kind of fault, and some have no snapshots. A failure in such a world is a far better starting point for shrinking than the original one.
/// </summary>
internal static class SimplerWorlds
{
    private static readonly SnapshotPolicy Plain = PlainPlan.Create().Node.Snapshots;

    /// <summary>Returns the simpler worlds for a plan, simplest first.</summary>
    public static List<RunPlan> Of(RunPlan plan)
    {
        var found = new List<RunPlan>();
        foreach (int part in (int[])[8, 2])
        {
            RunPlan calm = Calm(plan, part);
            if (HasSnapshots(plan)) found.Add(WithoutSnapshots(calm));
            found.Add(calm with { Faults = WithOnly(plan.Faults, null, 0) });
            if (plan.Faults.MishapOfNewLeader > 0) found.Add(calm with { Faults = WithOnly(plan.Faults, null, plan.Faults.MishapOfNewLeader) });
            foreach (FaultKind kind in Enum.GetValues<FaultKind>())
            {
                if (plan.Faults.WeightOf(kind) > 0) found.Add(calm with { Faults = WithOnly(plan.Faults, kind, 0) });
            }

            found.Add(calm with { Network = plan.Network with { Loss = 0.05 }, Faults = WithOnly(plan.Faults, null, 0) });
            found.Add(calm with { Network = plan.Network with { Duplicate = 0.05 }, Faults = WithOnly(plan.Faults, null, 0) });
            found.Add(calm);
        }

        return found;
    }

    /// <summary>Returns worlds that start from disk contents that were sampled in the middle of a run, and therefore need only a short duration.</summary>
    public static List<RunPlan> From(RunPlan plan)
    {
        RunPlan calm = Calm(plan, 10) with { NodeCount = plan.NodeCount, Spares = plan.Spares, FinalState = new FinalState[plan.NodeCount] };
        return
        [
            calm with { Faults = WithOnly(plan.Faults, null, 0.9) },
            calm with { Faults = plan.Faults with { MishapOfNewLeader = 0.9, Interval = plan.Node.Raft.ElectionTimeoutMax } },
        ];
    }

    private static RunPlan Calm(RunPlan plan, int part) => plan with
    {
        NodeCount = Math.Min(3, plan.NodeCount),
        Spares = Math.Min(2, plan.Spares),
        FinalState = new FinalState[Math.Min(3, plan.NodeCount)],
        SafetyPhase = plan.SafetyPhase / part,
        Workload = plan.Workload with { ClientCount = Math.Min(2, plan.Workload.ClientCount) },
        Network = plan.Network with { Loss = 0, Duplicate = 0, Late = 0, Corruption = 0, BytesPerSecond = 0 },
        Disk = plan.Disk with { Stall = 0 },
        Faults = plan.Faults with { RottingNode = 0 },
    };

    /// <summary>Returns whether a snapshot threshold may be reached within a run.</summary>
    internal static bool HasSnapshots(RunPlan plan) =>
        plan.Node.Snapshots is { IsEnabled: true } policy && (policy.EntriesMax < Plain.EntriesMax || policy.LogBytesMax < Plain.LogBytesMax);

    /// <summary>
    /// Returns the plan with the default snapshot settings, under which snapshots are enabled but none is triggered within a run. Defaults need no line in a
    /// scenario.
    /// </summary>
    internal static RunPlan WithoutSnapshots(RunPlan plan) =>
        plan with { Node = plan.Node with { Snapshots = Plain }, Disk = plan.Disk with { SnapshotsRetained = SnapshotWork.RetainCount } };

    private static FaultPlan WithOnly(FaultPlan faults, FaultKind? kind, double mishaps)
    {
        var weights = new int[faults.Weights.Length];
        if (kind is { } only) weights[(int)only] = 1;
        return faults with { Weights = [.. weights], MishapOfNewLeader = mishaps, RottingNode = 0 };
    }
}
