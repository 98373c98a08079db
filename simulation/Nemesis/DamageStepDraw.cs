using DEngine.Protocol.Primitives;
using DEngine.Simulation.Oracle;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Nemesis;

/// <summary>Draws damage by role, of a node that the others can do without.</summary>
internal sealed class DamageStepDraw(RunPlan plan, SimulatedWorld world)
{
    private static readonly DiskOperationKind[] OfNames =
        [DiskOperationKind.Create, DiskOperationKind.Rename, DiskOperationKind.Delete, DiskOperationKind.SyncDirectory];

    /// <summary>The process ends between two operations on the names of its directory.</summary>
    public static DiskFaultStep CrashAtName(int node, TimeSpan down, ref DeterministicRandom random) => new(
        node, random.Chance(0.5) ? DiskFaultKind.CrashBefore : DiskFaultKind.CrashAfter, OfNames[random.Next(OfNames.Length)],
        (int)random.Between(1, 3), 0, down);

    /// <summary>One place or several; then the scrub finds it, or a start, which may end half-way.</summary>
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
            // With the power goes the copy's word that the last entry was durable.
            world.Perform(new DamageStep(node, PlaceRole.Entry, 0, Harm.Bit));
            world.Perform(new CrashStep(node, Unsynced.Lost, down));
            return;
        }

        if (world.Nodes[node].Node is not null && random.Chance(0.05))
        {
            // One of its two copies. Only a start reads the file, and mends it.
            int offset = (512 * (int)random.Next(2)) + (int)random.Next(random.Chance(0.5) ? 32 : 496);
            world.Perform(new NamedDamageStep(node, null, offset, (int)random.Next(17), IsIdentity: true));
            world.Perform(new CrashStep(node, Unsynced.Stays, down));
            if (random.Chance(0.5)) world.Perform(new DiskFaultStep(node, DiskFaultKind.CrashDuring, null, (int)random.Between(1, 8), 100, down));
            return;
        }

        PlaceRole?[] roles = [null, .. world.Nodes[node].ReadTruth(world.Nodes[node].Disk).Places.Select(place => place.Role).Distinct()];
        do
        {
            Harm harm = random.Chance(0.3) ? Harm.Bit : (Harm)random.Next(4);
            world.Perform(new DamageStep(node, roles[random.Next(roles.Length)], random.Chance(0.5) ? 0 : (int)random.Next(50), harm));
        }
        while (random.Chance(0.3));
        if (random.Chance(plan.Disk.Scrub is null ? 0.1 : 0.5)) return;
        world.Perform(new CrashStep(node, random.Chance(0.2) ? Unsynced.Shuffled : Unsynced.Stays, down));
        if (random.Chance(0.3)) world.Perform(new DiskFaultStep(node, DiskFaultKind.CrashBefore, null, (int)random.Between(1, 40), 0, down));
    }
}
