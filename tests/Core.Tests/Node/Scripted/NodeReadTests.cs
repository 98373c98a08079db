using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Protocol.Messages;
using static DEngine.Core.Tests.Nodes.Scripted.ScriptedNode;

namespace DEngine.Core.Tests.Nodes.Scripted;

/// <summary>Covers when a node serves a read, and when it rejects one (R5, S3).</summary>
public sealed class NodeReadTests
{
    [Fact]
    public void A_node_that_is_stopping_rejects_every_read_with_the_status_Stopping()
    {
        ScriptedNode leader = Leading();
        leader.Node.BeginStopping(leader.Now);
        AssertRespondsImmediately(leader, eventual: ReadStatus.Stopping, others: ReadStatus.Stopping);
    }

    [Fact]
    public void A_node_with_an_unresolved_digest_mismatch_serves_no_read_and_keeps_its_gate_closed()
    {
        ScriptedNode follower = Following(entries: 1);
        follower.CauseDigestMismatch();
        AssertRespondsImmediately(follower, eventual: ReadStatus.NoLeader, others: ReadStatus.NoLeader);
        follower.Pump();
        Assert.False(follower.Node.Gate.Admits(ReadConsistency.Eventual, follower.Now));
    }

    [Fact]
    public void An_abandoned_node_serves_no_read()
    {
        ScriptedNode follower = Following(entries: 1);
        follower.Abandon();
        AssertRespondsImmediately(follower, eventual: ReadStatus.NoLeader, others: ReadStatus.NoLeader);
    }

    [Fact]
    public void A_node_that_was_removed_serves_eventual_reads_only()
    {
        ScriptedNode follower = Following();
        follower.Remove();
        AssertRespondsImmediately(follower, eventual: ReadStatus.Ready, others: ReadStatus.NoLeader);
    }

    [Fact]
    public void A_node_that_waits_to_be_added_serves_eventual_reads_only() => AssertRespondsImmediately(
        new ScriptedNode(members: new Membership(Voters(3).Members[1..].ToArray())), eventual: ReadStatus.Ready, others: ReadStatus.NoLeader);

    [Fact]
    public void The_number_of_pending_reads_is_limited_and_each_completes_once()
    {
        var node = new ScriptedNode(DefaultOptions with { PendingReadsMax = 2 });
        for (int pass = 0; pass < 3; pass++)
        {
            node.Reads.Clear();
            node.Node.SubmitRead(1, ReadConsistency.Lease);
            node.Node.SubmitRead(2, ReadConsistency.Linearizable);
            node.Node.SubmitRead(3, ReadConsistency.Linearizable);
            Assert.Equal(2, node.Node.PendingReads);
            node.Pump();
            Assert.Equal([(3, ReadStatus.Overloaded), (1, ReadStatus.NoLeader), (2, ReadStatus.NoLeader)], node.Reads);
            Assert.Equal(0, node.Node.PendingReads);
        }

        Assert.Empty(node.Take<ReadIndexRequest>());
    }

    [Fact]
    public void The_reads_of_a_pass_share_one_request_to_the_leader_for_each_consistency_level()
    {
        ScriptedNode follower = Following();
        for (ulong token = 1; token <= 4; token++) follower.Node.SubmitRead(token, token <= 2 ? ReadConsistency.Lease : ReadConsistency.Linearizable);
        follower.Pump();
        List<(uint To, ReadIndexRequest Message)> asked = follower.Take<ReadIndexRequest>();
        Assert.Equal([(2, ReadConsistency.Lease), (2, ReadConsistency.Linearizable)], asked.Select(sent => (sent.To, sent.Message.Consistency)));
        follower.Receive(2, new ReadIndexResponse(asked[1].Message.Id, 0));
        follower.Receive(2, new ReadIndexResponse(asked[0].Message.Id, -1));
        follower.Pump();
        Assert.Equal([(1, ReadStatus.NoLeader), (2, ReadStatus.NoLeader), (3, ReadStatus.Ready), (4, ReadStatus.Ready)], follower.Reads);
    }

    [Fact]
    public void A_read_is_not_served_by_the_response_to_a_request_that_was_sent_before_it()
    {
        ScriptedNode follower = Following(entries: 1);
        ulong earlier = Ask(follower);
        follower.Node.SubmitRead(2, ReadConsistency.Linearizable);
        follower.Pump();
        follower.Receive(2, new ReadIndexResponse(earlier, 1));
        follower.Pump();
        Assert.Equal([(1, ReadStatus.Ready)], follower.Reads);
        Assert.Single(follower.Take<ReadIndexRequest>());
    }

    [Fact]
    public void A_confirmed_read_is_served_in_the_pass_that_applies_its_index()
    {
        ScriptedNode follower = Following();
        follower.Receive(2, new ReadIndexResponse(Ask(follower), 2));
        follower.Apply();
        Assert.Empty(follower.Reads);
        follower.Append();
        follower.Commit();
        follower.Pump();
        Assert.Equal([(1, ReadStatus.Ready)], follower.Reads);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_confirmed_read_is_rejected_if_the_node_has_since_found_a_digest_mismatch_or_been_removed(bool hasMismatch)
    {
        ScriptedNode follower = Following(entries: 1);
        follower.Receive(2, new ReadIndexResponse(Ask(follower), 1));
        if (hasMismatch) follower.CauseDigestMismatch();
        else follower.Remove();
        follower.Pump();
        Assert.Equal([(1, ReadStatus.NoLeader)], follower.Reads);
    }

    [Fact]
    public void Only_the_node_that_was_asked_confirms_a_read()
    {
        ScriptedNode follower = Following(entries: 1);
        ulong id = Ask(follower);
        follower.Receive(3, new ReadIndexResponse(id, 1));
        follower.Receive(2, new ReadIndexResponse(id + 1, 1));
        follower.Pump();
        Assert.Empty(follower.Reads);
        Assert.Equal(ImpossibleMessage.StolenAnswer, Assert.Single(follower.Events.OfType<RejectedMessage>()).Word);
    }

    [Fact]
    public void A_read_that_the_leader_does_not_respond_to_expires()
    {
        ScriptedNode follower = Following();
        Ask(follower);
        AssertExpires(follower);
    }

    [Fact]
    public void The_timeout_of_a_confirmed_read_runs_from_its_confirmation()
    {
        ScriptedNode follower = Following();
        ulong id = Ask(follower);
        follower.Now += ForwardTimeout / 2;
        follower.Receive(2, new ReadIndexResponse(id, 5));
        follower.Pump();
        AssertExpires(follower);
    }

    [Fact]
    public void A_read_that_no_quorum_confirms_expires()
    {
        ScriptedNode leader = Leading();
        leader.Node.SubmitRead(1, ReadConsistency.Linearizable);
        leader.Pump();
        AssertExpires(leader);
    }

    [Fact]
    public void A_read_is_rejected_as_soon_as_its_leader_steps_down()
    {
        ScriptedNode leader = Leading();
        leader.Node.SubmitRead(1, ReadConsistency.Linearizable);
        leader.Pump();
        leader.Receive(2, new StaleTerm(2));
        leader.Pump();
        Assert.Equal([(1, ReadStatus.NoLeader)], leader.Reads);
    }

    [Theory]
    [InlineData(ReadConsistency.Lease, true, false)]
    [InlineData(ReadConsistency.Lease, false, true)]
    [InlineData(ReadConsistency.Linearizable, true, true)]
    public void A_leader_starts_a_round_in_the_pass_of_a_read_unless_a_lease_will_do(ReadConsistency consistency, bool hasLease, bool asks)
    {
        ScriptedNode leader = Leading();
        leader.Wait(DefaultOptions.Raft.HeartbeatInterval);
        leader.Acknowledge();
        if (!hasLease) leader.Now += DefaultOptions.Raft.LeaseDuration;
        leader.Take<Heartbeat>();
        leader.Node.SubmitRead(1, consistency);
        leader.Receive(3, new ReadIndexRequest(8, consistency));
        leader.Pump();
        Assert.Equal(asks ? (2, 0) : (0, 1), (leader.Take<Heartbeat>().Count, leader.Reads.Count));
        leader.Acknowledge(2);
        Assert.Equal([(1, ReadStatus.Ready)], leader.Reads);
        Assert.Equal([(3, new ReadIndexResponse(8, 1))], leader.Take<ReadIndexResponse>());
    }

    [Fact]
    public void A_leader_serves_a_confirmed_read_when_it_has_applied_all_that_was_committed()
    {
        ScriptedNode leader = Leading(DefaultOptions with { ApplyEntriesMax = 1 }, Voters(1));
        leader.Submit(1);
        leader.Submit(2);
        leader.Pump();
        leader.Persist();
        leader.Node.SubmitRead(1, ReadConsistency.Linearizable);
        leader.Pump();
        Assert.Empty(leader.Reads);
        leader.Pump();
        Assert.Equal([(1, ReadStatus.Ready)], leader.Reads);

        leader.Node.SubmitRead(2, ReadConsistency.Linearizable);
        leader.Pump();
        Assert.Equal([(1, ReadStatus.Ready), (2, ReadStatus.Ready)], leader.Reads);
    }

    [Fact]
    public void A_follower_rejects_a_read_index_request()
    {
        ScriptedNode follower = Following(entries: 1);
        follower.Receive(3, new ReadIndexRequest(8, ReadConsistency.Linearizable));
        Assert.Equal([(3, new ReadIndexResponse(8, -1))], follower.Take<ReadIndexResponse>());
    }

    private static ulong Ask(ScriptedNode follower)
    {
        follower.Node.SubmitRead(1, ReadConsistency.Linearizable);
        follower.Pump();
        return Assert.Single(follower.Take<ReadIndexRequest>()).Message.Id;
    }

    private static void AssertExpires(ScriptedNode node)
    {
        Assert.Equal(node.Now + ForwardTimeout, node.Node.NextDeadline);
        node.Wait(ForwardTimeout - Instant);
        Assert.Empty(node.Reads);
        node.Wait(Instant);
        Assert.Equal([(1, ReadStatus.NoLeader)], node.Reads);
        Assert.Equal(0, node.Node.PendingReads);
    }

    private static void AssertRespondsImmediately(ScriptedNode node, ReadStatus eventual, ReadStatus others)
    {
        node.Node.SubmitRead(1, ReadConsistency.Eventual);
        node.Node.SubmitRead(2, ReadConsistency.Lease);
        node.Node.SubmitRead(3, ReadConsistency.Linearizable);
        Assert.Equal([(1, eventual), (2, others), (3, others)], node.Reads);
        Assert.Equal(0, node.Node.PendingReads);
    }
}
