using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Search;

/// <summary>What a seed decides before its first step: the cluster, its limits, and how likely each kind of step is.</summary>
internal sealed class SearchPlan
{
    private readonly int[] _weights;

    public SearchPlan(ulong seed)
    {
        var random = DeterministicRandom.For(seed, 1);
        int Pick(params int[] choices) => choices[random.Next(choices.Length)];
        (Seed, Nodes) = (seed, Pick(3, 3, 4, 5));
        int voters = Math.Min(Nodes, Pick(1, 2, 3, 3, 3, 3, 4, 5, 5));
        Witness = voters >= 2 && random.Chance(0.25) ? new NodeId(3) : NodeId.None;
        Member Founder(NodeId id) => new(id, id.Value <= voters ? MembershipRole.Voter : MembershipRole.Learner, Attributes: AttributesOf(id));
        Founders = new Membership(Enumerable.Range(1, Nodes).Select(id => Founder(new NodeId((uint)id))), isInitial: true);
        Options = new RaftOptions { AppendEntriesMax = Pick(1, 1, 2, 100), InflightMessagesMax = Pick(1, 2, 16), LearnerLagMax = Pick(0, 100) };
        Snapshots = new SnapshotPolicy
        {
            RetainedEntries = Pick(0, 0, 2),
            ChunkBytes = BareNode.SnapshotBytes / Pick(1, 1, 2),
            WindowBytes = BareNode.SnapshotBytes,
        };
        (IsFormed, HasOneClock) = (random.Chance(0.9), random.Chance(0.3));
        _weights = [.. Enum.GetValues<StepKind>().Select(kind => kind switch
        {
            StepKind.Deliver => Pick(4, 16, 32),
            StepKind.Exchange => Pick(4, 8, 16),
            StepKind.FinishWrite or StepKind.FinishSnapshotJob => Pick(2, 4, 16),
            StepKind.TimeOut or StepKind.Campaign => Pick(2, 4, 8),
            StepKind.Propose or StepKind.BeginSnapshot or StepKind.ChangeMembers => Pick(0, 4, 8, 16),
            StepKind.Wipe => Pick(0, 0, 0, 1),
            StepKind.LoseTail or StepKind.Transfer => Pick(0, 0, 1, 2),
            StepKind.Read => Pick(0, 2, 4, 16),
            StepKind.StallDisk or StepKind.StallSnapshots => Pick(0, 0, 1, 2),
            StepKind.Wait => HasOneClock ? Pick(2, 4, 8) : 0,
            _ => Pick(0, 1, 2, 4),
        })];
        InstallSteps = Pick(0, 0, 10, 30);
    }

    public ulong Seed { get; }

    public int Nodes { get; }

    public Membership Founders { get; }

    public RaftOptions Options { get; }

    public SnapshotPolicy Snapshots { get; }

    /// <summary>The cluster has formed before the first step.</summary>
    public bool IsFormed { get; }

    /// <summary>Whether all clocks move together, so that leases must hold. Otherwise each clock moves only when the adversary advances it.</summary>
    public bool HasOneClock { get; }

    /// <summary>The node that is a witness whenever it is a member, or none.</summary>
    public NodeId Witness { get; }

    /// <summary>How many steps pass between the arrival of a snapshot's last byte and its installation.</summary>
    public int InstallSteps { get; }

    public MemberAttributes AttributesOf(NodeId node) => node == Witness ? MemberAttributes.Witness : MemberAttributes.None;

    public StepKind PickKind(ref DeterministicRandom random)
    {
        (long lot, int kind) = (random.Next(_weights.Sum()), 0);
        while ((lot -= _weights[kind]) >= 0) kind++;
        return (StepKind)kind;
    }

    public override string ToString() =>
        $"members {Founders}, {(IsFormed ? "formed by n1" : "not formed")}, {(HasOneClock ? "one clock" : "a clock each")}, "
        + $"{Options.AppendEntriesMax} entries in an append";
}
