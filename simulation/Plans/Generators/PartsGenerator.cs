using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Plans.Generators;

/// <summary>
/// Selects the runs in which data directories lose parts, either on the node whose disk may be corrupted or on any node. Also selects the record length above
/// which a corrupted record is lost instead of repaired, and may shrink the segments, because a segment can be removed only if there are several.
/// </summary>
internal static class PartsGenerator
{
    private const double Share = 0.12;

    public static RunPlan Generate(RunPlan plan)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.Parts);
        if (plan.NodeCount < 3 || plan.Faults.SparesProcesses || !random.Chance(Share)) return plan;
        int repairBytes = random.Chance(0.5) ? plan.Disk.MendBytesMax : (int)random.Between(0, 120);
        int segmentBytes = random.Chance(0.5) ? plan.Disk.SegmentBytes : Math.Min(plan.Disk.SegmentBytes, 1 << (int)random.Between(12, 13));
        int weight = 1 + (int)random.Next(1 + (plan.Faults.TotalWeight / 4));
        DiskPlan disk = plan.Disk with { MendBytesMax = repairBytes, SegmentBytes = segmentBytes };
        return plan with { Disk = disk, Faults = plan.Faults.With(FaultKind.PartLoss, weight) };
    }
}
