using DEngine.Core.Members;
using DEngine.Core.Persistence;
using DEngine.Core.Raft;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Invariants;

/// <summary>
/// Checks that a witness is sent no data, that no other node lacks any (W1), and that a witness is never ahead of the disks of all nodes that store data (W2).
/// </summary>
internal sealed class WitnessChecker(SafetyChecker checker)
{
    private const int SnapshotBytesMax = 1024;

    public static void OnAppended(SimulatedNode node, PersistBatch batch)
    {
        if (node.IsWitness) return;
        bool lacksData = batch.Fills.Exists(fill => fill.Kind == EntryKind.Omitted);
        foreach (ref readonly Entry entry in batch.Entries) lacksData |= entry.Kind == EntryKind.Omitted;
        if (lacksData) throw new ViolationException($"WIT {node.Id} stores an entry without its data, but is not a witness");
    }

    public static void OnChunk(RaftNode leader, NodeId target, in SnapshotChunk chunk)
    {
        if (leader.Membership.IsWitness(target) && chunk.Snapshot.Bytes > SnapshotBytesMax)
            throw new ViolationException($"WIT {leader.Id} sends {chunk.Snapshot} to {target}, a witness");
    }

    public void OnSent(RaftNode leader, NodeId target, ReadOnlySpan<Entry> entries)
    {
        if (entries.IsEmpty || !leader.Membership.IsWitness(target)) return;
        foreach (ref readonly Entry entry in entries)
        {
            bool isNoop = entry.Kind == EntryKind.Noop && entry.Stamp.Level >= FeatureLevel.Second;
            if (entry.Kind is not (EntryKind.Omitted or EntryKind.Membership) && !isNoop)
                throw new ViolationException($"WIT {leader.Id} sends {entry} to {target}, a witness");
        }

        LogPosition last = entries[^1].Position;
        if (last.Index <= leader.CommitIndex) return;
        bool HasHeld(NodeId node) =>
            checker.DiskOf((int)node.Value - 1) is var disk && (disk.Holds(last) || disk.HasLost(last) || disk.HardState.Term > leader.Term);
        bool isHeld = HasHeld(leader.Id);
        foreach (ref readonly Member member in leader.Membership.Members) isHeld |= !member.IsWitness && HasHeld(member.Id);
        if (!isHeld) throw new ViolationException($"WIT {leader.Id} sends {last} to {target}, a witness, before any server has it on its disk");
        if (leader is { IsLeader: true, ReliesOnWitness: false })
        {
            throw new ViolationException(
                $"WIT {leader.Id} sends {last} to {target}, a witness, before it is committed, but does not report that it relies on the witness");
        }
    }
}
