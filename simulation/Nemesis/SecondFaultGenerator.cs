using DEngine.Protocol.Primitives;
using DEngine.Simulation.Oracle;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Nemesis;

/// <summary>
/// Harms one data directory in several ways before its node starts again, so that a startup cannot rely on one part of the directory to explain another.
/// Later, an operator may put lost files back.
/// </summary>
internal sealed class SecondFaultGenerator(RunPlan plan, SimulatedWorld world, LossGenerator losses)
{
    private static readonly RegionRole?[] Roles =
    [
        null, RegionRole.Header, RegionRole.Header, RegionRole.Entry, RegionRole.Entry, RegionRole.Drop, RegionRole.Life, RegionRole.Copy, RegionRole.Copy,
        RegionRole.SnapshotHeader, RegionRole.SnapshotChunk,
    ];

    private static readonly DirectoryPart[] Parts =
    [
        DirectoryPart.OlderSegment, DirectoryPart.OlderSegment, DirectoryPart.NewestSnapshot, DirectoryPart.NewestSnapshot, DirectoryPart.Page,
        DirectoryPart.NewestSegment, DirectoryPart.LastRecords, DirectoryPart.Identity, DirectoryPart.AllSegments,
    ];

    public void Perform(int node, ref DeterministicRandom random)
    {
        if (Array.Find(world.Nodes.ToArray(), other => other.CanGetFilesBack) is { } waiting && random.Chance(0.8))
        {
            world.Perform(new ReturnFilesStep(waiting.Position));
            if (random.Chance(0.3)) InterruptStartup(waiting.Position, ref random);
            return;
        }

        // A node that is still recovering is the most interesting target, and the only one that the fault model may permit.
        if (Array.Find(world.Nodes.ToArray(), other => other is { IsIncomplete: true, IsBroken: false }) is { } weak && random.Chance(0.5))
            node = weak.Position;
        if (world.Nodes[node].IsBroken || !losses.MayCorrupt(node)) return;
        TimeSpan down = random.Between(TimeSpan.FromMilliseconds(1), plan.Node.Raft.ElectionTimeoutMin / 3);
        if (plan.Disk.Flush is null && random.Chance(0.25))
        {
            // The power loss destroys the vote copy's record that the last entry was durable.
            world.Perform(new CrashStep(node, Unsynced.Lost, down));
            world.Perform(new DamageStep(node, RegionRole.Entry, 0, CorruptionKind.TailBit));
            return;
        }

        if (random.Chance(0.1))
        {
            // The search for a drop record that explains a missing segment has to get past corrupted records.
            for (int back = 1; back < 100; back *= 3) world.Perform(GenerateCorruption(node, back, ref random));
            world.Perform(new PartLossStep(node, DirectoryPart.OlderSegment, (int)random.Next(8), down));
        }

        for (long left = random.Between(1, 4); left > 0; left--) world.Perform(GenerateHarm(node, down, ref random));
        world.Perform(new CrashStep(node, Unsynced.Stays, down));
        if (random.Chance(0.2)) InterruptStartup(node, ref random);
        if (random.Chance(0.3)) world.Perform(new DiskFullStep(node, random.Between(0, 12_000), random.Between(down, down + (2 * plan.Faults.DurationMax))));
    }

    private static DamageStep GenerateCorruption(int node, int back, ref DeterministicRandom random) =>
        new(node, Roles[random.Next(Roles.Length)], back, (CorruptionKind)random.Next((int)CorruptionKind.TailBit));

    private static NodeStep GenerateHarm(int node, TimeSpan down, ref DeterministicRandom random)
    {
        if (random.Chance(0.6)) return GenerateCorruption(node, back: random.Chance(0.5) ? 0 : (int)random.Next(100), ref random);
        DirectoryPart part = Parts[random.Next(Parts.Length)];
        return new PartLossStep(node, part, part switch
        {
            DirectoryPart.OlderSegment or DirectoryPart.Page or DirectoryPart.LastRecords => (int)random.Between(1, 8),
            DirectoryPart.NewestSegment or DirectoryPart.NewestSnapshot when random.Chance(0.5) => (int)random.Between(1, 400),
            _ => 0,
        }, down);
    }

    private void InterruptStartup(int node, ref DeterministicRandom random) => world.Perform(random.Chance(0.3)
        ? new DiskFaultStep(node, DiskFaultKind.Full, DiskOperationKind.Write, (int)random.Between(1, 16), 0, TimeSpan.FromMilliseconds(1))
        : new DiskFaultStep(node, DiskFaultKind.CrashBefore, null, (int)random.Between(1, 40), 0, TimeSpan.FromMilliseconds(1)));
}
