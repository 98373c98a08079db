using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Plans.Generators;

/// <summary>
/// Selects the runs in which disks hold only a little more than the live data for the entire run. The log and the snapshots then compete for space, and a node
/// that runs out must recover by itself. Also selects the size of log writes.
/// </summary>
internal static class DiskSpaceGenerator
{
    private const double Share = 0.1;

    public static RunPlan Generate(RunPlan plan, long scale)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.Room);
        if (random.Chance(0.4)) plan = plan with { Disk = plan.Disk with { WriteBytesMax = random.Between(1, 2000) } };
        if (!plan.Profile.Picks(Feature.SmallDisks, Share, ref random)) return plan;
        int segment = 8192 << (int)random.Next(3);
        long portion = random.Between(64, 4096);
        long reserve = segment * random.Between(0, 2);
        return plan with
        {
            Disk = plan.Disk with
            {
                SegmentBytes = segment,
                CapacityBytes = LiveBytes + MarginBytes + reserve + portion + (segment * random.Between(2, 4)) + random.Between(0, segment),
                ReserveBytes = reserve,
                MarginBytes = MarginBytes,
                PortionBytes = portion,
            },
            Workload = plan.Workload.With(ClientFunction.Write, 10).With(ClientFunction.Append, 0) with
            {
                KeyCount = Math.Min(8, plan.Workload.KeyCount),
                ValueLengthMax = 4000,
                LongValues = 0.8,
                ClientCount = Math.Max(8, plan.Workload.ClientCount),
                ThinkTimeMax = TimeSpan.FromMilliseconds(scale * random.Between(1, 4) / 4.0),
            },
            Node = plan.Node with
            {
                Sessions = plan.Node.Sessions with { SessionsMax = 16 },
                Snapshots = plan.Node.Snapshots with
                {
                    IsEnabled = true,
                    EntriesMax = random.Chance(0.75) ? 1_000_000 : plan.Node.Snapshots.EntriesMax,
                    ReserveBytes = reserve + portion,
                    RetryInterval = plan.Node.Raft.ElectionTimeoutMin * random.Between(1, 40) / 2,
                },
            },
        };
    }

    /// <summary>Enlarges a small disk by the amount that another feature adds to the state, once for each snapshot that the disk must hold.</summary>
    public static RunPlan WithSpaceFor(RunPlan plan, long stateBytes) =>
        plan.Disk.CapacityBytes == long.MaxValue ? plan : plan with { Disk = plan.Disk with { CapacityBytes = plan.Disk.CapacityBytes + (3 * stateBytes) } };

    /// <summary>
    /// Twice the overhead that a write may need in addition to its own bytes: a header, small records without an entry, and zeros that are written ahead
    /// of use.
    /// </summary>
    private const long MarginBytes = 12 << 10;

    /// <summary>
    /// Space for the retained snapshots, the one that is being written and one that is being received, each as large as the state grows in a run.
    /// </summary>
    private const long LiveBytes = 3 * (20 << 10);
}
