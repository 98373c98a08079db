using DEngine.Core.Divergence;
using DEngine.Core.Nodes;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Nodes;

/// <summary>Covers how nodes handle a state that differs between them (S2).</summary>
public sealed class DigestComparisonTests
{
    private static readonly TimeSpan LongEnough = TimeSpan.FromSeconds(2);

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(5)]
    public void Equal_states_are_confirmed_and_no_node_reports_a_mismatch(int nodes)
    {
        var cluster = new ComparedCluster(nodes);
        for (int i = 0; i < 20; i++) cluster.Put($"k{i % 3}", $"{i}");
        cluster.Run(LongEnough);
        Assert.Empty(cluster.Stopped);
        foreach (ComparedCluster.Member member in (ComparedCluster.Member[])[cluster.Leader, .. cluster.Followers])
        {
            Assert.Equal(0, member.Mismatches);
            Assert.Equal(cluster.Leader.Node.Digest, member.Node.Digest);
            if (nodes > 1) Assert.Equal(cluster.Leader.Node.AppliedIndex, member.Node.ConfirmedDigestIndex);
        }

        foreach (ComparedCluster.Member follower in cluster.Followers)
        {
            Assert.True(cluster.Leader.Node.TryGetReportedDigest(follower.Node.Id, out long index, out ulong digest));
            Assert.Equal((cluster.Leader.Node.AppliedIndex, cluster.Leader.Node.Digest), (index, digest));
        }
    }

    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public void A_follower_that_differs_from_a_majority_stops(int nodes)
    {
        var cluster = new ComparedCluster(nodes);
        cluster.Put("k", "1");
        ComparedCluster.Member wrong = cluster.Followers[0];
        wrong.FlipBitInValue("k");
        cluster.Put("k", "2");
        cluster.Run(LongEnough);
        (NodeId node, StateDivergedException reason) = Assert.Single(cluster.Stopped);
        Assert.Equal(wrong.Node.Id, node);
        Assert.Contains("has diverged from the majority", reason.Message, StringComparison.Ordinal);
        cluster.Put("k", "3");
        Assert.Equal(CommandStatus.Applied, cluster.Leader.Commands[^1]);
        Assert.Equal(0, cluster.Leader.Node.DoubtIndex);
    }

    /// <summary>The leader is only one vote in the majority that it reports (M2).</summary>
    [Fact]
    public void No_node_stops_merely_because_the_leader_reports_that_a_majority_differs()
    {
        var cluster = new ComparedCluster(3);
        cluster.Put("k", "1");
        ComparedCluster.Member follower = cluster.Followers[0];
        Node node = follower.Node;
        cluster.Send(cluster.Leader, follower, new DigestNotice(node.Raft.Term, node.AppliedIndex, node.Digest ^ 1, ByMajority: true));
        Assert.Equal((1, node.AppliedIndex), (follower.Mismatches, node.DoubtIndex));
        cluster.Run(TimeSpan.FromMilliseconds(5));
        Assert.Empty(cluster.Stopped);
        Assert.Equal((1, 0L), (follower.Confirmations, node.DoubtIndex));
    }

    [Fact]
    public void A_leader_that_differs_from_a_majority_stops_and_another_takes_over()
    {
        var cluster = new ComparedCluster(3);
        cluster.Put("k", "1");
        AssertLeaderStops(cluster);
        cluster.Put("k", "3");
        Assert.Equal(CommandStatus.Applied, cluster.Leader.Commands[^1]);
        Assert.All(cluster.Followers, follower => Assert.Equal(0, follower.Node.DoubtIndex));
    }

    private static void AssertLeaderStops(ComparedCluster cluster)
    {
        ComparedCluster.Member wrong = cluster.Leader;
        wrong.FlipBitInValue("k");
        cluster.Put("k", "2");
        cluster.RunUntil(() => wrong.HasStopped);
        cluster.RunUntil(() => cluster.Leader is not null);
        cluster.Run(LongEnough);
        Assert.Equal(wrong.Node.Id, Assert.Single(cluster.Stopped).Node);
    }

    /// <summary>
    /// In seed 21352, a leader that had started from a snapshot no longer had the digest that it wanted to compare. It compared nothing until
    /// it reached the next multiple of 1,024 entries.
    /// </summary>
    [Theory]
    [InlineData(AppliedDigests.DefaultSpacing - 1)]
    [InlineData(AppliedDigests.DefaultSpacing)]
    [InlineData(AppliedDigests.DefaultSpacing + 1)]
    [InlineData((3 * AppliedDigests.DefaultSpacing) + 500)]
    public void A_leader_that_started_from_a_snapshot_compares_the_entries_applied_since(long entries)
    {
        var cluster = new ComparedCluster(3, entries);
        cluster.Put("k", "1");
        cluster.Run(LongEnough);
        foreach (ComparedCluster.Member member in (ComparedCluster.Member[])[cluster.Leader, .. cluster.Followers])
            Assert.Equal(cluster.Leader.Node.AppliedIndex, member.Node.ConfirmedDigestIndex);

        AssertLeaderStops(cluster);
    }

    [Fact]
    public void If_the_only_two_nodes_differ_neither_serves_anything()
    {
        var cluster = new ComparedCluster(2);
        cluster.Put("k", "1");
        cluster.Followers[0].FlipBitInValue("k");
        cluster.Put("k", "2");
        cluster.Run(LongEnough);
        Assert.Empty(cluster.Stopped);
        cluster.Put("k", "3");
        Assert.Equal(CommandStatus.NoLeader, cluster.Leader.Commands[^1]);
        foreach (ComparedCluster.Member member in (ComparedCluster.Member[])[cluster.Leader, cluster.Followers[0]])
        {
            Assert.True(member.Node.DoubtIndex > 0);
            Assert.Equal(1, member.Mismatches);
            foreach (ReadConsistency consistency in Enum.GetValues<ReadConsistency>())
            {
                member.Node.SubmitRead(1, consistency);
                cluster.Run(TimeSpan.FromMilliseconds(50));
                Assert.Equal(ReadStatus.NoLeader, member.Reads[^1]);
            }
        }
    }

    [Fact]
    public void A_mismatch_between_two_nodes_is_unresolved_until_the_third_reports()
    {
        var cluster = new ComparedCluster(3);
        cluster.Put("k", "1");
        ComparedCluster.Member downNode = cluster.Followers[0];
        ComparedCluster.Member wrong = cluster.Followers[1];
        cluster.CutOff(downNode);
        wrong.FlipBitInValue("k");
        cluster.Put("k", "2");
        cluster.Run(LongEnough);
        ComparedCluster.Member leader = cluster.Leader;
        Assert.True(leader.Node.DoubtIndex > 0);
        Assert.True(wrong.Node.DoubtIndex > 0);
        Assert.Empty(cluster.Stopped);

        cluster.Heal();
        cluster.RunUntil(() => wrong.HasStopped);
        cluster.RunUntil(() => cluster.Leader is { Node.DoubtIndex: 0 });
        cluster.Run(LongEnough);
        Assert.Equal(wrong.Node.Id, Assert.Single(cluster.Stopped).Node);
        Assert.Equal(1, leader.Confirmations);
        cluster.Put("k", "3");
        Assert.Equal(CommandStatus.Applied, cluster.Leader.Commands[^1]);
    }

    [Fact]
    public void A_lagging_node_is_compared_when_it_catches_up()
    {
        var cluster = new ComparedCluster(3);
        cluster.Put("k", "1");
        ComparedCluster.Member late = cluster.Followers[0];
        late.FlipBitInValue("k");
        cluster.CutOff(late);
        for (int i = 0; i < 3000; i++) cluster.Put($"k{i % 7}", $"{i}");
        Assert.Equal(0, cluster.Leader.Node.DoubtIndex);
        cluster.Put("k", "2");
        cluster.Heal();
        cluster.RunUntil(() => late.HasStopped);
        cluster.Run(LongEnough);
        Assert.Single(cluster.Stopped);
    }

    /// <summary>When the node returns, neither node remembers the index of the mismatch, and under load every comparison uses a new index.</summary>
    [Fact]
    public void A_diverged_node_that_missed_its_notice_stops_when_it_returns_even_under_load()
    {
        var cluster = new ComparedCluster(3);
        cluster.Put("k", "1");
        ComparedCluster.Member leader = cluster.Leader;
        ComparedCluster.Member wrong = cluster.Followers[1];
        wrong.FlipBitInValue("k");
        bool isFound = false;
        cluster.Loses = (from, to) => from == leader.Node.Id && to == wrong.Node.Id && (isFound |= IsFoundToDiffer(leader, wrong));
        cluster.Put("k", "2");
        for (int i = 0; i < AppliedDigests.DefaultSpacing + 100; i++) cluster.Put($"k{i % 7}", $"{i}");
        Assert.True(isFound);
        Assert.Empty(cluster.Stopped);
        Assert.Equal(0, leader.Node.DoubtIndex);

        cluster.Loses = null;
        for (int i = 0; i < 200; i++) cluster.Put($"k{i % 7}", $"{i}");
        Assert.Equal(wrong.Node.Id, Assert.Single(cluster.Stopped).Node);
    }

    /// <summary>Returns whether the leader has a report from the other node for its own applied index, with a different digest.</summary>
    private static bool IsFoundToDiffer(ComparedCluster.Member leader, ComparedCluster.Member other) =>
        leader.Node.TryGetReportedDigest(other.Node.Id, out long index, out ulong digest)
        && index == leader.Node.AppliedIndex && digest != leader.Node.Digest;

    /// <summary>A late copy of a report describes an incarnation that has ended.</summary>
    [Fact]
    public void Agreement_at_a_later_index_overrides_an_earlier_mismatch()
    {
        var status = new PeerDigestStatus(new NodeId(2));
        status.OnReport(10, 1, isSame: false);
        Assert.Equal(10, status.DiffersFrom);
        status.OnReport(14, 2, isSame: true);
        Assert.Equal(0, status.DiffersFrom);
        status.OnReport(10, 1, isSame: false);
        Assert.Equal(0, status.DiffersFrom);
        Assert.Equal((14, 14), (status.AgreedIndex, status.ReportedIndex));
        status.OnReport(20, 1, isSame: false);
        status.OnReport(18, 1, isSame: false);
        Assert.Equal(18, status.DiffersFrom);
    }
}
