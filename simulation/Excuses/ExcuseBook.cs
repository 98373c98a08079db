using DEngine.Core.Members;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Oracle;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Excuses;

/// <summary>The bounds of all excuses, and those that one run has needed. One is asked for only after its check has failed.</summary>
internal sealed class ExcuseBook(SimulatedWorld world, RunPlan plan)
{
    /// <summary>In the ten election timeouts of peace. Votes may split by chance, again and again.</summary>
    private const int TermsAtPeaceMax = 12;

    private const int SurplusSnapshotsMax = 2;

    private readonly SortedSet<Excuse> _taken = [];

    public IReadOnlyCollection<Excuse> Taken => _taken;

    public AcceptedLossExcuse Losses { get; } = new(world);

    public WrongStateExcuse WrongStates { get; } = new(world);

    public DeadEndExcuses DeadEnds { get; } = new(world, plan);

    /// <summary>Notes the excuse if it applies.</summary>
    public bool Take(Excuse excuse, bool applies)
    {
        if (applies) _taken.Add(excuse);
        return applies;
    }

    /// <summary>Whether so many terms may begin while nothing goes wrong.</summary>
    public bool ExcusesElections(long terms) =>
        terms <= TermsAtPeaceMax && (Take(Excuse.SlowDisk, DisksMayHang(plan)) || Take(Excuse.SlowLink, LinksMaySeemCut(plan)));

    /// <summary>Whether a leader may count voters for an entry that they have lost: each until the leader has been told.</summary>
    /// <param name="leader">Which has committed it.</param>
    /// <param name="entry">The entry.</param>
    /// <param name="isQuorum">Whether such voters are enough.</param>
    public bool ExcusesQuorum(NodeId leader, LogPosition entry, Func<Func<Member, bool>, bool> isQuorum) => Take(Excuse.LossNotHeardOf, isQuorum(voter =>
        world.Checker.DiskOf((int)voter.Id.Value - 1) is var disk
        && (disk.Holds(entry) || (disk.HasLost(entry) && !world.Directories.HasBeenTold(leader, voter.Id)))));

    /// <summary>Whether a start may take the end of its log for damaged. It marks the record, so the next start finds none.</summary>
    public bool ExcusesClaim(PastHarm harm) => Take(Excuse.TornLikeDamage, harm.HasFlag(PastHarm.Doubt));

    /// <summary>
    /// Whether a node may call its own sound directory replaced or removed. Until its log names members it believes what any node says of them, also one that
    /// runs on a directory of another cluster.
    /// </summary>
    public bool ExcusesBlame(MembershipEvent told) => Take(
        Excuse.BlamedByOtherCluster,
        told is { Stage: MembershipStage.Replaced or MembershipStage.Removed, Membership.IsInitial: true } && world.HasUsedForeignDirectory);

    /// <summary>
    /// Whether a node may keep so many snapshots more than it is told to. A process may end before it has removed one, and a loss of power may give back
    /// another. A start removes none; the next snapshot does.
    /// </summary>
    public bool ExcusesSnapshots(SimulatedNode node, int surplus) =>
        Take(Excuse.SnapshotsLeftOver, node.Life > 1 && node.LifeOfLastSave != node.Life && surplus <= SurplusSnapshotsMax);

    /// <summary>
    /// Disks of this plan may take so long, all by themselves, that a leader takes its own for one that hangs and hands over. A job may have to wait for the
    /// one before it.
    /// </summary>
    public static bool DisksMayHang(RunPlan plan) => plan.Disk.LatencyMax * (plan.Disk.Stall > 0 ? 20 : 2) >= plan.Node.Raft.ElectionTimeoutMax;

    /// <summary>
    /// Messages of this plan may take so long that a leader, by nothing but bad luck, does not hear from a quorum for an election timeout: one answer was
    /// quick, and the next heartbeat and its answer are slow.
    /// </summary>
    public static bool LinksMaySeemCut(RunPlan plan) =>
        (plan.Node.Raft.HeartbeatInterval * (1 + plan.Clocks.Drift)) + (plan.Network.DelayMax * 2)
        >= plan.Node.Raft.ElectionTimeoutMax * (1 - plan.Clocks.Drift);
}
