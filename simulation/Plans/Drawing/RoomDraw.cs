using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Plans.Drawing;

/// <summary>
/// Draws in which runs disks hold what is live and a little more, from the beginning to the end: log and snapshots compete for the room, and a node that has
/// none left gets on by itself or not at all. And how large the writes of logs are.
/// </summary>
internal static class RoomDraw
{
    private const double Share = 0.1;

    public static RunPlan Draw(RunPlan plan, long scale)
    {
        DeterministicRandom random = new Draws(plan.Seed).Of(Concern.Room);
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

    /// <summary>A small disk grows by what a further feature adds to the state, in each of the snapshots that it must hold.</summary>
    public static RunPlan WithRoomFor(RunPlan plan, long stateBytes) =>
        plan.Disk.CapacityBytes == long.MaxValue ? plan : plan with { Disk = plan.Disk with { CapacityBytes = plan.Disk.CapacityBytes + (3 * stateBytes) } };

    /// <summary>Twice what a write may take beside its own bytes: a header, notes, and zeros ahead of use.</summary>
    private const long MarginBytes = 12 << 10;

    /// <summary>The snapshots that are kept, the one that is being written, and one that comes in, each as large as the state grows in a run.</summary>
    private const long LiveBytes = 3 * (20 << 10);
}
