using DEngine.Core.Members;
using DEngine.Protocol.Client;
using DEngine.Protocol.Messages;
using static DEngine.Core.Tests.Nodes.Scripted.ScriptedNode;

namespace DEngine.Core.Tests.Nodes.Scripted;

/// <summary>Covers commands that run in the node's own session.</summary>
public sealed class NodeOperationTests
{
    private static readonly TimeSpan Long = TimeSpan.FromMinutes(1);

    [Fact]
    public void An_operation_opens_a_session_and_completes_with_its_reply()
    {
        ScriptedNode leader = Leading();
        Submit(leader, Long);
        leader.Acknowledge();
        leader.Acknowledge();
        Assert.Equal([(1, OperationOutcome.Applied)], leader.Operations);
        Assert.Equal([4, 2], leader.Replies[1]);
        Assert.Empty(leader.Commands);
    }

    [Fact]
    public void An_operation_waits_for_a_leader_until_its_deadline()
    {
        var node = new ScriptedNode();
        TimeSpan timeout = TimeSpan.FromMilliseconds(20);
        Submit(node, timeout);
        Assert.Equal(node.Now + timeout, node.Node.NextDeadline);
        node.Wait(timeout - Instant);
        Assert.Empty(node.Operations);
        node.Wait(Instant);
        Assert.Equal([(1, OperationOutcome.NoLeader)], node.Operations);
    }

    [Fact]
    public void A_cancelled_operation_completes_in_the_same_pass()
    {
        var node = new ScriptedNode();
        Submit(node, Long);
        node.Node.CancelOperation(1);
        node.Wait(TimeSpan.Zero);
        Assert.Equal([(1, OperationOutcome.NoLeader)], node.Operations);
    }

    [Fact]
    public void An_operation_is_tried_again_as_soon_as_a_leader_is_known_and_not_for_a_term_without_one()
    {
        var node = new ScriptedNode();
        Submit(node, Long);
        node.Receive(2, new StaleTerm(1));
        node.PumpAndPersist();
        node.Wait(TimeSpan.Zero);
        Assert.Equal(1, node.Node.RefusedWrites);
        node.Follow(2, term: 1);
        node.Wait(TimeSpan.Zero);
        Assert.Single(node.Take<ForwardedCommand>());
    }

    [Fact]
    public void The_pause_after_an_attempt_without_a_response_begins_when_the_attempt_times_out()
    {
        ScriptedNode follower = Following();
        Submit(follower, Long);
        Assert.Single(follower.Take<ForwardedCommand>());
        follower.Wait(ForwardTimeout);
        follower.Wait(DefaultOptions.OwnSession.RetryInterval - Instant);
        Assert.Empty(follower.Take<ForwardedCommand>());
        follower.Wait(Instant);
        Assert.Single(follower.Take<ForwardedCommand>());
    }

    [Fact]
    public void A_node_that_waits_to_be_added_rejects_an_operation_immediately()
    {
        var node = new ScriptedNode(members: new Membership(Voters(3).Members[1..].ToArray()));
        Submit(node, Long);
        Assert.Equal([(1, OperationOutcome.NoLeader)], node.Operations);
    }

    [Fact]
    public void A_removed_node_rejects_an_operation_immediately()
    {
        ScriptedNode follower = Following();
        follower.Remove();
        Submit(follower, Long);
        Assert.Equal([(1, OperationOutcome.NoLeader)], follower.Operations);
    }

    [Fact]
    public void A_node_that_is_abandoned_gives_up_the_operations_that_wait()
    {
        ScriptedNode follower = Following(entries: 1);
        Submit(follower, Long);
        follower.Abandon();
        follower.Wait(TimeSpan.Zero);
        Assert.Equal([(1, OperationOutcome.NoLeader)], follower.Operations);
    }

    /// <summary>A node that has lost a log file stops this way, and saves what it has applied so far. A later write would be in no file.</summary>
    [Fact]
    public void A_node_that_is_stopping_completes_the_waiting_operations_and_rejects_later_ones()
    {
        ScriptedNode leader = Leading();
        Submit(leader, Long);
        leader.Acknowledge();
        leader.Node.BeginStopping(leader.Now);
        Assert.Equal([(1, OperationOutcome.Unknown)], leader.Operations);

        Submit(leader, Long, token: 2);
        leader.Acknowledge();
        Assert.Equal([(1, OperationOutcome.Unknown), (2, OperationOutcome.NoLeader)], leader.Operations);
    }

    private static void Submit(ScriptedNode node, TimeSpan timeout, ulong token = 1) =>
        node.Node.SubmitOperation(token, CommandBuffer.Copy([4, 2]), node.Now + timeout, node.Now);
}
