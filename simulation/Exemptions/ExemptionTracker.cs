using DEngine.Core.Members;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Oracle;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Exemptions;

/// <summary>Defines the bounds of all exemptions, and records the ones that a run has used. Ask for an exemption only after its check has failed.</summary>
internal sealed class ExemptionTracker(SimulatedWorld world, RunPlan plan)
{
    /// <summary>The maximum number of terms that may begin in the ten fault-free election timeouts. Votes may split repeatedly by chance.</summary>
    private const int FaultFreeTermsMax = 12;

    private const int SurplusSnapshotsMax = 2;

    private readonly SortedSet<Exemption> _taken = [];

    public IReadOnlyCollection<Exemption> Taken => _taken;

    public AcceptedLossExemption Losses { get; } = new(world);

    public DivergedStateExemption DivergedStates { get; } = new(world);

    /// <summary>Records the exemption if it applies, and returns whether it does.</summary>
    public bool RecordIfApplies(Exemption exemption, bool applies)
    {
        if (applies) _taken.Add(exemption);
        return applies;
    }

    /// <summary>Returns true if this many terms may begin while no fault is injected.</summary>
    public bool ExemptsElections(long terms) =>
        terms <= FaultFreeTermsMax && (RecordIfApplies(Exemption.SlowDisk, DisksMayHang(plan)) || RecordIfApplies(Exemption.SlowLink, LinksMaySeemCut(plan)));

    /// <summary>
    /// Returns true if a leader may count voters toward an entry that they have lost. It may count each such voter until it has been notified of that voter's
    /// loss.
    /// </summary>
    /// <param name="leader">The leader that committed the entry.</param>
    /// <param name="entry">The committed entry.</param>
    /// <param name="isQuorum">Returns whether the voters that satisfy a predicate form a quorum.</param>
    public bool ExemptsQuorum(NodeId leader, LogPosition entry, Func<Func<Member, bool>, bool> isQuorum) =>
        RecordIfApplies(Exemption.LossNotHeardOf, isQuorum(voter =>
        world.Checker.DiskOf((int)voter.Id.Value - 1) is var disk
        && (disk.Holds(entry) || (disk.HasLost(entry) && !world.Directories.HasBeenNotified(leader, voter.Id)))));

    /// <summary>
    /// Returns true if a startup may report the end of its log as corrupted, because a torn write can look like corruption. That startup flags the
    /// record on disk, so the next one does not report it again.
    /// </summary>
    public bool ExemptsCorruptionReport(PastCorruption corruptionKind) =>
        RecordIfApplies(Exemption.TornLikeDamage, corruptionKind.HasFlag(PastCorruption.PossiblyTorn));

    /// <summary>
    /// Returns true if a node may report its own intact directory as replaced or removed. Until its log lists members, it trusts any node's claims about the
    /// membership, even those of a node that runs on another cluster's directory.
    /// </summary>
    public bool ExemptsBlame(MembershipEvent reported) => RecordIfApplies(
        Exemption.BlamedByOtherCluster,
        reported is { Stage: MembershipStage.Replaced or MembershipStage.Removed, Membership.IsInitial: true } && world.HasUsedForeignDirectory);

    /// <summary>
    /// Returns true if a node may keep <paramref name="surplus"/> more snapshots than configured. A process may end before it has removed one snapshot, and a
    /// power loss may bring back another. They are removed by the next snapshot, not at startup.
    /// </summary>
    public bool ExemptsSnapshots(SimulatedNode node, int surplus) =>
        RecordIfApplies(Exemption.SnapshotsLeftOver,
            node.IncarnationNumber > 1 && node.IncarnationOfLastSave != node.IncarnationNumber && surplus <= SurplusSnapshotsMax);

    /// <summary>
    /// Returns true if the disks of this plan can be so slow, without any fault, that a leader considers its disk hung and transfers leadership. A job may have
    /// to wait for the preceding one.
    /// </summary>
    public static bool DisksMayHang(RunPlan plan) => plan.Disk.LatencyMax * (plan.Disk.Stall > 0 ? 20 : 2) >= plan.Node.Raft.ElectionTimeoutMax;

    /// <summary>
    /// Returns true if messages of this plan can be so slow that a leader, purely by chance, receives nothing from a quorum for an election timeout. This
    /// happens when one response is fast, and the next heartbeat and its response are slow.
    /// </summary>
    public static bool LinksMaySeemCut(RunPlan plan) =>
        (plan.Node.Raft.HeartbeatInterval * (1 + plan.Clocks.Drift)) + (plan.Network.DelayMax * 2)
        >= plan.Node.Raft.ElectionTimeoutMax * (1 - plan.Clocks.Drift);
}
