using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Nemesis;

/// <summary>Randomly decides which part of a data directory is lost or overwritten with garbage, from its own random stream.</summary>
internal sealed class PartLossGenerator(RunPlan plan, SimulatedWorld world)
{
    /// <summary>The approximate number of disk writes in a startup that finds something missing.</summary>
    private const int WritesOfOpening = 40;

    private long _generatedCount;

    /// <summary>Returns a random duration for which the process is down.</summary>
    public delegate TimeSpan DowntimeGenerator(ref DeterministicRandom random);

    /// <summary>Makes a node lose part of its directory. The process that finds the part missing may crash while it handles that.</summary>
    public void Perform(int node, DowntimeGenerator generateDowntime)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.PartLoss, ++_generatedCount);
        (DirectoryPart part, int bytes) = random.Next(32) switch
        {
            < 7 => (DirectoryPart.NewestSegment, 0),
            < 14 => (DirectoryPart.NewestSegment, (int)random.Between(1, random.Chance(0.5) ? 200 : 5000)),
            < 20 => (DirectoryPart.LastRecords, (int)random.Between(1, random.Chance(0.5) ? 2 : 8)),
            < 26 => (DirectoryPart.LongRecord, (int)random.Next(1 << 20)),
            < 30 => (DirectoryPart.NewestSnapshot, random.Chance(0.5) ? 0 : (int)random.Between(1, 200)),

            // After these losses, the node can no longer start.
            30 => (DirectoryPart.HardState, random.Chance(0.5) ? 0 : (int)random.Between(1, 1024)),
            _ => (DirectoryPart.AllSegments, 0),
        };
        TimeSpan down = generateDowntime(ref random);

        // A directory that loses the last file of its log is like a wiped one.
        if (part == DirectoryPart.HardState && world.Nodes[node].HasOnlyVoteCopyLeft && !world.MayWipe(node)) return;
        world.Perform(new PartLossStep(node, part, bytes, down));
        if (!random.Chance(0.3)) return;
        DiskFaultKind crash = DiskFaultKind.CrashBefore + (byte)random.Next(3);
        world.Perform(new DiskFaultStep(node, crash, null, (int)random.Between(1, WritesOfOpening), (int)random.Next(1 << 20), generateDowntime(ref random)));
    }
}
