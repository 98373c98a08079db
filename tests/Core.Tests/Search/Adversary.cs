using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Search;

/// <summary>Generates the steps of one run. It inspects the cluster only to favor steps that are possible.</summary>
internal sealed class Adversary(BareCluster cluster)
{
    private DeterministicRandom _random = DeterministicRandom.For(cluster.Plan.Seed, 0);

    /// <summary>The nodes that can mostly reach each other for now. This creates lasting partitions, since an election takes several steps.</summary>
    private int _side = -1;

    public Step Next()
    {
        if (_random.Chance(0.05)) _side = PickGroup();
        StepKind kind = cluster.Plan.PickKind(ref _random);
        int node = kind switch
        {
            StepKind.Read when _random.Chance(0.6) => PickFollower(),
            StepKind.Propose or StepKind.Read or StepKind.ChangeMembers or StepKind.Transfer => PickNode(static (node, _) => node.Raft.IsLeader),
            StepKind.FinishWrite => PickNode(static (node, _) => node.CanFinishWrite),
            StepKind.FinishSnapshotJob => PickNode(static (node, _) => node.CanFinishJob),
            StepKind.TimeOut when _random.Chance(0.5) => PickNode((node, index) => node.Raft.IsLeader && IsOnSide(index)),
            StepKind.Campaign => PickNode((node, index) => !node.Raft.IsLeader && IsOnSide(index) && node.Raft.Membership.IsVoter(node.Raft.Id)),
            _ => PickNode((_, index) => IsOnSide(index) || kind != StepKind.TimeOut),
        };
        var step =
            new Step(kind, node, NextRandom(cluster.Nodes.Count), _random.Chance(0.8) ? _side : PickGroup(), NextRandom(16), EndsPass: _random.Chance(0.85));
        if (kind == StepKind.Exchange) return step with { Choice = NextRandom(_random.Chance(0.5) ? 2 : 6) };
        if (kind == StepKind.Campaign) return step with { Choice = 1 + NextRandom(7) };
        if (kind == StepKind.ChangeMembers) return step with { Group = NextRandom(1 << cluster.Nodes.Count) };
        if (kind is not (StepKind.Deliver or StepKind.Repeat or StepKind.Drop) || cluster.Mail.Count == 0) return step;
        InFlightMessage parcel = cluster.Mail[NextRandom(cluster.Mail.Count)];
        return step with { Node = parcel.To, Peer = parcel.From, Choice = _random.Chance(0.6) ? 0 : step.Choice };
    }

    /// <summary>A read can only be stale in a past term, so a follower that is still in one is preferred.</summary>
    private int PickFollower()
    {
        static bool Follows(BareNode node) => !node.Raft.Leader.IsNone && !node.Raft.IsLeader;
        bool IsLeftBehind(BareNode node) => Follows(node) && node.Raft.Term < cluster.Properties.Committed.Term;
        return cluster.Nodes.Any(IsLeftBehind) ? PickNode((node, _) => IsLeftBehind(node)) : PickNode((node, _) => Follows(node));
    }

    private bool IsOnSide(int node) => ((_side >> node) & 1) == 1;

    private int NextRandom(int count) => (int)_random.Next(count);

    /// <summary>Picks a group of all nodes except at most two.</summary>
    private int PickGroup() =>
        _random.Chance(0.2) ? -1 : ~(1 << NextRandom(cluster.Nodes.Count)) & ~(cluster.Nodes.Count > 3 ? 1 << NextRandom(cluster.Nodes.Count) : 0);

    /// <summary>Picks a node that matches, or any node if none does.</summary>
    private int PickNode(Func<BareNode, int, bool> fits)
    {
        int first = NextRandom(cluster.Nodes.Count);
        for (int offset = 0; offset < cluster.Nodes.Count; offset++)
        {
            int node = (first + offset) % cluster.Nodes.Count;
            if (fits(cluster.Nodes[node], node)) return node;
        }

        return first;
    }
}
