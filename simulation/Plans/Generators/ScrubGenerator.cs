using DEngine.Core.Scrub;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Plans.Generators;

/// <summary>Selects whether nodes scrub their disks, and how fast. Scrubbing is fast enough to cover a disk several times in a few seconds.</summary>
internal static class ScrubGenerator
{
    public static RunPlan Generate(RunPlan plan)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.Scrub);
        if (random.Chance(0.35)) return plan;
        TimeSpan interval = plan.Node.Raft.ElectionTimeoutMin * (0.5 + (8 * random.NextDouble()));
        int piece = (int)random.Between(1, random.Chance(0.5) ? 500 : 20_000);
        long pace = random.Between(20_000, random.Chance(0.5) ? 200_000 : 2_000_000);
        return plan with { Disk = plan.Disk with { Scrub = new ScrubLimits(pace, interval, piece) } };
    }
}
