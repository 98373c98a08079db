using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Nemesis;

/// <summary>
/// Generates operator mistakes with whole data directories, and the corrections that follow, from its own random stream. It always leaves a quorum of
/// up-to-date directories.
/// </summary>
internal sealed class DirectoryStepGenerator(RunPlan plan, SimulatedWorld world)
{
    /// <summary>The number of disk changes needed to begin a new incarnation of a directory.</summary>
    private const int ChangesOfIdentity = 7;

    private long _generatedCount;

    public void Perform(PartLossGenerator.DowntimeGenerator generateDowntime)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.DirectoryFault, ++_generatedCount);
        int node = (int)random.Next(plan.NodeCount);
        int other = (int)random.Next(plan.NodeCount);
        SimulatedNode subject = world.Nodes[node];
        if (!subject.HasOwnDirectory)
        {
            HandleWrongDirectory(subject, generateDowntime, ref random);
            return;
        }

        if (FindNodeToRollBack() is { } imaged && random.Chance(0.7))
        {
            world.Perform(new RollbackStep(imaged.Position, generateDowntime(ref random), IsPartial: random.Chance(0.25)));

            // Restart again before the other nodes have heard from it, so that the directory's startup count makes it look up to date.
            if (random.Chance(0.5))
            {
                int changes = ChangesOfIdentity + (int)random.Between(1, 4);
                world.Perform(new DiskFaultStep(imaged.Position, DiskFaultKind.CrashBefore, null, changes, 0, generateDowntime(ref random)));
            }

            return;
        }

        // Forming a cluster requires all voters, so until then each of them must be able to start.
        bool isFormed = world.Checker.CommittedMembership is not null;
        switch (random.Next(8))
        {
            case 0 when isFormed && node != other && world.MayWipe(node):
                world.Perform(new MisplaceStep(node, other, generateDowntime(ref random)));
                break;
            case 1 when isFormed && node != other && world.MayWipe(node, other):
                world.Perform(new SwapStep(node, other, generateDowntime(ref random)));
                break;
            case 2 or 3 when isFormed && node < plan.NodeCount - plan.Spares && world.MayWipe(node):
                long term = random.Between(1, (world.HighestTerm() * 2) + 2);
                world.Perform(new ForeignDirectoryStep(node, (int)random.Between(1, random.Chance(0.5) ? 5 : 60), term, generateDowntime(ref random)));
                break;
            default:
                // Take a copy now, so that what the node does in its next incarnation is missing from it.
                world.Perform(new ImageStep(node));
                if (random.Chance(0.7)) world.Perform(new CrashStep(node, Unsynced.Stays, generateDowntime(ref random)));
                break;
        }
    }

    /// <summary>Returns a node whose directory may be rolled back to an earlier copy, or null if there is none.</summary>
    private SimulatedNode? FindNodeToRollBack()
    {
        foreach (SimulatedNode node in world.Nodes)
        {
            if (node.HasOwnDirectory && world.MayRollBack(node.Position)) return node;
        }

        return null;
    }

    /// <summary>Handles a node that has the wrong directory: it is restarted yet again, gets its own directory back, or is wiped.</summary>
    private void HandleWrongDirectory(SimulatedNode node, PartLossGenerator.DowntimeGenerator generateDowntime, ref DeterministicRandom random)
    {
        SimulatedNode owner = world.Nodes[node.Truth.Owner];
        if (random.Chance(0.4)) world.Perform(new CrashStep(node.Position, Unsynced.Stays, generateDowntime(ref random)));
        else if (owner != node && owner.Truth.Owner == node.Position) world.Perform(new SwapStep(node.Position, owner.Position, generateDowntime(ref random)));
        else world.Perform(new WipeStep(node.Position, generateDowntime(ref random)));
    }
}
