using DEngine.Protocol.Primitives;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;
using DEngine.Storage.Snapshots;

namespace DEngine.Simulation.LastingFaults;

/// <summary>Injects the lasting faults that affect a single member, and remembers which members they have affected. No member gets two of them.</summary>
internal sealed class MemberFaults(SimulatedWorld world, RunPlan plan)
{
    private const int CorruptedBytes = 16;

    private readonly HashSet<SimulatedNode> _affected = [];
    private DeterministicRandom _random = new RandomStreams(plan.Seed).Of(Concern.Hardship, 5);

    /// <summary>The member that is being kept down, if any.</summary>
    public SimulatedNode? Down { get; private set; }

    public bool HasAffected(SimulatedNode node) => _affected.Contains(node);

    /// <summary>Selects the follower whose disk is to be replaced.</summary>
    public SimulatedNode SelectFollower()
    {
        int next = (world.LeaderOr(0) + 1) % plan.NodeCount;
        SimulatedNode follower = world.Nodes[world.Nodes[next] == Down ? (next + 1) % plan.NodeCount : next];
        _affected.Add(follower);
        return follower;
    }

    public void TakeOneDown()
    {
        if ((Down = Select()) is null) return;
        Down.FinalState = FinalState.Down;
        Down.Crash(_random.Chance(0.5) ? Unsynced.Stays : Unsynced.Lost);
        world.Contents.RecordMax(Quantity.MembersKeptDown, 1);
    }

    public void BringBack()
    {
        Down!.FinalState = FinalState.Whole;
        world.Restart(Down);
        Down = null;
    }

    /// <summary>Corrupts one member's stored state beyond what a checksum can correct, so that the member needs its peers.</summary>
    public void CorruptOne()
    {
        if (Select() is not { } node) return;
        long before = node.CorruptionCount;
        if (node.Pages is null) CorruptSnapshots(node);
        else CorruptValues(node);
        if (node.CorruptionCount > before) world.Contents.RecordMax(Quantity.CorruptedMembers, 1);
    }

    private void CorruptValues(SimulatedNode node)
    {
        bool hasBadSectors = _random.Chance(0.5);
        for (int left = 1 << (int)_random.Next(6); left > 0; left--)
        {
            if (hasBadSectors) node.AddBadSector(_random.Next(int.MaxValue), CorruptedBytes);
            else node.CorruptSyncedData(_random.Next(int.MaxValue), CorruptedBytes, isInValue: true);
        }
    }

    /// <summary>A store without pages reads its snapshot only at startup, so the node is restarted.</summary>
    private void CorruptSnapshots(SimulatedNode node) => world.Restart(node, () =>
    {
        foreach (string file in node.Disk.Shown().Where(name => SnapshotName.TryParse(name, out _)).ToArray())
        {
            int middle = node.Disk.Peek(file).Length / 2;
            for (int offset = middle; offset < middle + CorruptedBytes; offset++) node.FlipBit(file, offset, (int)_random.Next(8));
        }
    });

    /// <summary>Selects a member that has no lasting fault yet, which may be the leader. Returns null if the cluster is too small.</summary>
    private SimulatedNode? Select()
    {
        SimulatedNode[] healthy = Array.FindAll(world.Nodes.ToArray(), node => !HasAffected(node));
        if (healthy.Length == 0) return null;
        SimulatedNode selected = healthy[_random.Next(healthy.Length)];
        _affected.Add(selected);
        return selected;
    }
}
