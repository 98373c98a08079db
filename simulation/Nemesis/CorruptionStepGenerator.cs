using DEngine.Protocol.Primitives;
using DEngine.Simulation.Oracle;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Nemesis;

/// <summary>
/// Generates disk corruption that targets a region of a file by its purpose, such as an entry record or a header. It affects only a node that the
/// others can do without.
/// </summary>
internal sealed class CorruptionStepGenerator(RunPlan plan, SimulatedWorld world)
{
    private static readonly DiskOperationKind[] NameOperations =
        [DiskOperationKind.Create, DiskOperationKind.Rename, DiskOperationKind.Delete, DiskOperationKind.SyncDirectory];

    /// <summary>Returns a step that ends the process between two operations on the file names in its directory.</summary>
    public static DiskFaultStep CrashAtName(int node, TimeSpan down, ref DeterministicRandom random) => new(
        node, random.Chance(0.5) ? DiskFaultKind.CrashBefore : DiskFaultKind.CrashAfter, NameOperations[random.Next(NameOperations.Length)],
        (int)random.Between(1, 3), 0, down);

    /// <summary>Corrupts one or more places. The scrub then finds the corruption, or a startup does, and that startup may be interrupted.</summary>
    public void Perform(int node, ref DeterministicRandom random)
    {
        TimeSpan down = random.Between(TimeSpan.FromMilliseconds(1), plan.Node.Raft.ElectionTimeoutMin / 3);
        if (!world.CanDoWithout(node)) return;
        if (random.Chance(0.15))
        {
            world.Perform(new DiskFaultStep(node, DiskFaultKind.IoError, DiskOperationKind.Read, (int)random.Between(1, 12), 0, down));
            return;
        }

        if (random.Chance(0.15))
        {
            world.Perform(new MisdirectStep(node, (int)random.Between(1, random.Chance(0.5) ? 2 : 16)));
            return;
        }

        if (plan.Disk.Flush is null && random.Chance(0.1))
        {
            // The power loss also destroys the vote copy's record that the last entry was durable.
            world.Perform(new DamageStep(node, RegionRole.Entry, 0, CorruptionKind.Bit));
            world.Perform(new CrashStep(node, Unsynced.Lost, down));
            return;
        }

        if (world.Nodes[node].Node is not null && random.Chance(0.05))
        {
            // Corrupt one of the two copies in the identity file. Only a startup reads that file and repairs it.
            int offset = (512 * (int)random.Next(2)) + (int)random.Next(random.Chance(0.5) ? 32 : 496);
            world.Perform(new NamedDamageStep(node, null, offset, (int)random.Next(17), IsIdentity: true));
            world.Perform(new CrashStep(node, Unsynced.Stays, down));
            if (random.Chance(0.5)) world.Perform(new DiskFaultStep(node, DiskFaultKind.CrashDuring, null, (int)random.Between(1, 8), 100, down));
            return;
        }

        RegionRole?[] roles = [null, .. world.Nodes[node].ReadTruth(world.Nodes[node].Disk).Regions.Select(place => place.Role).Distinct()];
        do
        {
            CorruptionKind corruptionKind = random.Chance(0.3) ? CorruptionKind.Bit : (CorruptionKind)random.Next(4);
            world.Perform(new DamageStep(node, roles[random.Next(roles.Length)], random.Chance(0.5) ? 0 : (int)random.Next(50), corruptionKind));
        }
        while (random.Chance(0.3));
        if (random.Chance(plan.Disk.Scrub is null ? 0.1 : 0.5)) return;
        world.Perform(new CrashStep(node, random.Chance(0.2) ? Unsynced.Shuffled : Unsynced.Stays, down));
        if (random.Chance(0.3)) world.Perform(new DiskFaultStep(node, DiskFaultKind.CrashBefore, null, (int)random.Between(1, 40), 0, down));
    }
}
