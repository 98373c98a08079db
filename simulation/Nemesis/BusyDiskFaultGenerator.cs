using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Simulation.Oracle;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;

namespace DEngine.Simulation.Nemesis;

/// <summary>Generates the faults that hit a running node's files, or its free space, just when a command, a truncation or a peer needs them.</summary>
internal sealed class BusyDiskFaultGenerator(RunPlan plan, SimulatedWorld world, LossGenerator losses)
{
    private IReadOnlyList<Link>? _linksWithoutValues;

    private TimeSpan Timeout => plan.Node.Raft.ElectionTimeoutMax;

    /// <summary>Makes many values unreadable at the same time, so that the next command that reads one is likely to fail.</summary>
    public void MakeUnreadable(int node, ref DeterministicRandom random)
    {
        if (_linksWithoutValues is { } links && random.Chance(0.3))
        {
            world.Perform(new PassStep(links));
            _linksWithoutValues = null;
        }

        if (random.Chance(0.2))
        {
            MakePeerLag(ref random);
        }
        else if (world.Nodes[node].Pages?.LocateValue(0) is null || random.Chance(0.5) || !losses.MayCorrupt(node))
        {
            FailReads(node, ref random);
        }
        else
        {
            bool hasBadSectors = random.Chance(0.4);
            for (long value = random.Between(2, 16); value >= 0; value--)
                world.Perform(hasBadSectors ? new BadSectorStep(node, value) : new BitRotStep(node, value, 8, IsInValue: true));

            // A node that gets no single values from its peers needs the leader's whole state.
            if (_linksWithoutValues is null && plan.NodeCount > 1 && random.Chance(0.6))
                world.Perform(new RuleStep(_linksWithoutValues = Shapes.IncomingLinks(plan.NodeCount, node), MessageKind.ValueAnswer, RuleAction.Drop));
        }
    }

    /// <summary>Fills the disk of a leader that will have to truncate its log, or that will have to send its state.</summary>
    public void Fill(int node, ref DeterministicRandom random)
    {
        int leader = world.LeaderOr(node);
        if (random.Chance(0.5))
        {
            TimeSpan down = MakePeerLag(ref random);
            world.Perform(new DiskFullStep(leader, random.Between(2000, 4000 << (int)random.Next(5)), down + (Timeout * random.Between(1, 12))));
            return;
        }

        TimeSpan isolation = Timeout * random.Between(2, 4);
        world.Perform(new CutStep(Shapes.Isolate(plan.NodeCount, leader), isolation));
        world.Perform(new ProposeStep(leader, (int)random.Between(1, 150)));
        world.Perform(new DiskFullStep(leader, random.Chance(0.5) ? 0 : random.Next(9000), isolation + (Timeout * random.Between(1, 4))));
    }

    /// <summary>Injects a fault into a snapshot transfer. Returns false if the run has no such faults.</summary>
    public bool TryStrikeTransfer(int sender, ref DeterministicRandom random)
    {
        bool mayFail = plan.Faults.WeightOf(FaultKind.Unreadable) > 0;
        if ((!mayFail && plan.Faults.WeightOf(FaultKind.FullAtWork) == 0) || random.Chance(0.2)) return false;
        int receiver = Array.Find(world.Nodes.ToArray(), other => other.IsReceiving)?.Position ?? sender;
        int node = random.Chance(0.5) ? sender : receiver;
        if (random.Chance(0.25)) Overtake(sender, receiver, ref random);
        else if (!mayFail) world.Perform(new DiskFullStep(node, random.Next(20_000), Timeout * random.Between(1, 4)));
        else if (random.Chance(0.3) || !losses.MayCorrupt(node)) FailReads(node, ref random);
        else if (node == sender && random.Chance(0.5)) world.Perform(CorruptSnapshot(node, ref random));
        else world.Perform(new TransferCorruptionStep(node, random.Next(1 << 20)));
        return true;
    }

    private static DamageStep CorruptSnapshot(int node, ref DeterministicRandom random) =>
        new(node, RegionRole.SnapshotHeader + (byte)random.Next(3), 0, random.Chance(0.3) ? CorruptionKind.Bit : CorruptionKind.Garbage);

    /// <summary>Delays the installation of a snapshot, while a newer snapshot or another leader makes it obsolete.</summary>
    private void Overtake(int sender, int receiver, ref DeterministicRandom random)
    {
        world.Perform(new DiskHangStep(receiver, random.Between(Timeout / 10, Timeout * 2), DiskPart.Snapshots));
        world.Perform(random.Chance(0.7) ? new TransferStep(sender, -1) : new SaveSnapshotStep(sender));
    }

    private void FailReads(int node, ref DeterministicRandom random)
    {
        bool hasPages = world.Nodes[node].Pages is not null;
        ReadFiles files = hasPages && random.Chance(0.6) ? ReadFiles.Pages : (ReadFiles)random.Next(Enum.GetValues<ReadFiles>().Length);
        world.Perform(new ReadOutageStep(node, files, random.Between(Timeout / 10, Timeout * (random.Chance(0.5) ? 1 : 6))));
    }

    /// <summary>Keeps a follower down while the leader's log moves past it. Returns the downtime.</summary>
    private TimeSpan MakePeerLag(ref DeterministicRandom random)
    {
        int leader = world.LeaderOr(0);
        TimeSpan down = random.Between(Timeout / 2, Timeout * 2);
        if (plan.NodeCount < 3) return down;
        world.Perform(new CrashStep((leader + (int)random.Between(1, plan.NodeCount - 1)) % plan.NodeCount, Unsynced.Stays, down));
        world.Perform(new ProposeStep(leader, 45));
        return down;
    }
}
