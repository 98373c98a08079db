using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Plans.Drawing;

/// <summary>
/// Draws in which runs directories lose parts, of the node whose disk may rot, or of any; how long a record is that is lost rather than put right, and how
/// small segments are, for only of several one can go.
/// </summary>
internal static class PartsDraw
{
    private const double Share = 0.12;

    public static RunPlan Draw(RunPlan plan)
    {
        DeterministicRandom random = new Draws(plan.Seed).Of(Concern.Parts);
        if (plan.NodeCount < 3 || plan.Faults.SparesProcesses || !random.Chance(Share)) return plan;
        int mendBytes = random.Chance(0.5) ? plan.Disk.MendBytesMax : (int)random.Between(0, 120);
        int segmentBytes = random.Chance(0.5) ? plan.Disk.SegmentBytes : Math.Min(plan.Disk.SegmentBytes, 1 << (int)random.Between(12, 13));
        int weight = 1 + (int)random.Next(1 + (plan.Faults.TotalWeight / 4));
        DiskPlan disk = plan.Disk with { MendBytesMax = mendBytes, SegmentBytes = segmentBytes };
        return plan with { Disk = disk, Faults = plan.Faults.With(FaultKind.PartLoss, weight) };
    }
}
