using DEngine.Core.Output;
using DEngine.Protocol.Client;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Nodes.Scripted.ScriptedNode;

namespace DEngine.Core.Tests.Nodes.Scripted;

/// <summary>Covers a command forwarded from a follower to the leader. Its frame may arrive twice, so few rejections are certain (X4).</summary>
public sealed class NodeForwardingTests
{
    [Fact]
    public void A_follower_forwards_a_command_to_the_leader_and_its_response_to_the_client_once()
    {
        ScriptedNode follower = Following();
        follower.Submit(7);
        SentMessage letter = Assert.Single(follower.TakeWithAttachments<ForwardedCommand>());
        var command = (ForwardedCommand)letter.Message;
        Assert.Equal((2u, EntryKind.Command, 1L), (letter.To, command.Kind, command.LeaderTerm));
        Assert.Equal(Command(), letter.Bytes);
        Assert.Equal((1, 30L), (follower.Node.PendingWrites, follower.Node.PendingWriteBytes));

        follower.Receive(2, new ForwardedResult(command.Id + 1, CommandStatus.Malformed));
        for (int i = 0; i < 2; i++) follower.Receive(2, new ForwardedResult(command.Id, CommandStatus.Applied), new("reply"u8));
        follower.Pump();
        Assert.Equal([(7, CommandStatus.Applied)], follower.Commands);
        Assert.Equal("reply"u8, follower.Replies[7]);
        Assert.Equal((0, 0L), (follower.Node.PendingWrites, follower.Node.PendingWriteBytes));
        Assert.Empty(follower.Events.OfType<RejectedMessage>());
    }

    [Fact]
    public void A_response_from_a_node_that_was_not_asked_is_rejected_and_reported()
    {
        ScriptedNode follower = Following();
        ulong id = Forward(follower);
        follower.Receive(3, new ForwardedResult(id, CommandStatus.Malformed));
        follower.Receive(2, new ForwardedResult(id, CommandStatus.Applied));
        follower.Pump();
        Assert.Equal([(7, CommandStatus.Applied)], follower.Commands);
        Assert.Equal([new RejectedMessage(new NodeId(3), ImpossibleMessage.StolenAnswer, 3, 2)], follower.Events.OfType<RejectedMessage>());
    }

    /// <summary>Three entries were committed when the command left, so no copy of it is before entry 4.</summary>
    [Theory]
    [InlineData(CommandStatus.Overloaded, null, CommandStatus.Overloaded)]
    [InlineData(CommandStatus.SessionWindowExceeded, null, CommandStatus.Unknown)]
    [InlineData(CommandStatus.SessionExpired, 4L, CommandStatus.SessionExpired)]
    [InlineData(CommandStatus.SessionExpired, 5L, CommandStatus.Unknown)]
    [InlineData(CommandStatus.SessionExpired, null, CommandStatus.Unknown)]
    internal void A_rejection_by_a_session_is_passed_on_only_if_it_holds_for_every_copy(CommandStatus reported, long? lastUseBefore, CommandStatus expected)
    {
        ScriptedNode follower = Following(entries: 3);
        ulong id = Forward(follower);
        follower.Apply(5);
        follower.Receive(2, new ForwardedResult(id, reported), new(lastUseBefore is { } index ? BitConverter.GetBytes(index) : []));
        Assert.Equal([(7, expected)], follower.Commands);
    }

    [Fact]
    public void A_non_member_cannot_determine_that_a_session_was_gone_for_every_copy()
    {
        ScriptedNode follower = Following(entries: 3);
        ulong id = Forward(follower);
        follower.Remove();
        follower.Receive(2, new ForwardedResult(id, CommandStatus.SessionExpired), new(BitConverter.GetBytes(1L)));
        Assert.Equal([(7, CommandStatus.Unknown)], follower.Commands);
    }

    [Fact]
    public void The_outcome_of_a_command_is_unknown_if_the_leader_does_not_respond_in_time()
    {
        ScriptedNode follower = Following();
        Forward(follower);
        Assert.Equal(follower.Now + ForwardTimeout, follower.Node.NextDeadline);
        follower.Wait(ForwardTimeout - Instant);
        Assert.Empty(follower.Commands);
        follower.Wait(Instant);
        Assert.Equal([(7, CommandStatus.Unknown)], follower.Commands);
        Assert.Equal((0, 0L), (follower.Node.PendingWrites, follower.Node.PendingWriteBytes));
    }

    [Fact]
    public void After_a_timeout_a_follower_waits_longer_until_a_command_is_applied_in_time()
    {
        ScriptedNode follower = Following();
        Forward(follower);
        follower.Wait(ForwardTimeout);
        foreach (TimeSpan delay in (TimeSpan[])[ForwardTimeout + Instant, TimeSpan.Zero])
        {
            ulong id = Forward(follower);
            follower.Wait(delay);
            follower.Receive(2, new ForwardedResult(id, CommandStatus.Applied), new("reply"u8));
        }

        Forward(follower);
        follower.Wait(ForwardTimeout);
        Assert.Equal([(7, CommandStatus.Unknown), (7, CommandStatus.Applied), (7, CommandStatus.Applied), (7, CommandStatus.Unknown)], follower.Commands);
    }

    [Fact]
    public void Commands_that_went_to_a_leader_are_unknown_as_soon_as_another_leads()
    {
        ScriptedNode follower = Following();
        follower.Submit(1);
        follower.Submit(2);
        follower.Follow(3, term: 2);
        Assert.Equal([(1, CommandStatus.Unknown), (2, CommandStatus.Unknown)], follower.Commands);
        Assert.Equal((0, 0L), (follower.Node.PendingWrites, follower.Node.PendingWriteBytes));
    }

    [Fact]
    public void A_leader_proposes_a_forwarded_command_and_sends_the_reply_back()
    {
        ScriptedNode leader = Leading();
        Receive(leader, id: 5, term: 1);
        leader.Acknowledge();
        SentMessage letter = Assert.Single(leader.TakeWithAttachments<ForwardedResult>());
        Assert.Equal((3u, new ForwardedResult(5, CommandStatus.Applied)), (letter.To, (ForwardedResult)letter.Message));
        Assert.Equal([1, 1, 1, 1, 1, 1], letter.Bytes);
        Assert.Empty(leader.Commands);
    }

    [Theory]
    [InlineData(true, 0)]
    [InlineData(true, 2)]
    [InlineData(false, 1)]
    public void A_command_that_is_meant_for_another_leader_is_neither_proposed_nor_forwarded(bool leads, long term)
    {
        ScriptedNode node = leads ? Leading() : Following(entries: 1);
        Receive(node, id: 5, term);
        Assert.Equal([(3, new ForwardedResult(5, CommandStatus.Unknown))], node.Take<ForwardedResult>());
        Assert.Equal((1L, 0, 0L), (node.Raft.Log.LastIndex, node.Node.PendingWrites, node.Node.RefusedWrites));
    }

    [Fact]
    public void A_command_that_was_rejected_is_not_proposed_when_its_frame_arrives_again()
    {
        ScriptedNode leader = Leading();
        leader.Node.IsStorageFull = true;
        Receive(leader, id: 5, term: 1);
        leader.Node.IsStorageFull = false;
        Receive(leader, id: 5, term: 1);
        Assert.Equal([CommandStatus.StorageFull, CommandStatus.Unknown], leader.Take<ForwardedResult>().Select(sent => sent.Message.Status));
        Assert.Equal((1L, 1L), (leader.Raft.Log.LastIndex, leader.Node.RefusedWrites));
    }

    [Fact]
    public void A_second_copy_that_cannot_be_accepted_has_an_unknown_outcome_because_the_first_may_be_applied()
    {
        ScriptedNode leader = Leading(DefaultOptions with { PendingWritesMax = 1 });
        Receive(leader, id: 5, term: 1);
        Receive(leader, id: 5, term: 1);
        Assert.Equal([(3, new ForwardedResult(5, CommandStatus.Unknown))], leader.Take<ForwardedResult>());
    }

    /// <summary>Between the two copies, the client acknowledges the command or closes its session.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_second_copy_that_its_session_rejects_has_an_unknown_outcome_because_the_first_may_be_applied(bool closes)
    {
        ScriptedNode leader = Leading();
        leader.Node.SubmitCommand(1, EntryKind.RegisterSession, default, leader.Now);
        leader.Acknowledge();
        Assert.True(SessionReply.TryReadSessionId(leader.Replies[1], out ulong session));
        byte[] command = Command(), next = closes ? new byte[SessionEnvelope.HeaderSize] : Command();
        SessionEnvelope.WriteHeader(command, session, 1, acknowledgedBelow: 1);
        SessionEnvelope.WriteHeader(next, session, closes ? SessionEnvelope.ClosingSequence : 2, acknowledgedBelow: closes ? 0ul : 2ul);
        leader.Receive(3, new ForwardedCommand(5, EntryKind.Command, 1), new(command));
        leader.Receive(3, new ForwardedCommand(6, EntryKind.Command, 1), new(next));
        leader.Receive(3, new ForwardedCommand(5, EntryKind.Command, 1), new(command));
        leader.Acknowledge();
        Assert.Equal([CommandStatus.Applied, CommandStatus.Applied, CommandStatus.Unknown], leader.Take<ForwardedResult>().Select(sent => sent.Message.Status));
    }

    [Fact]
    public void A_leader_that_is_stopping_rejects_a_forwarded_command()
    {
        ScriptedNode leader = Leading();
        leader.Node.BeginStopping(leader.Now);
        Receive(leader, id: 5, term: 1);
        Assert.Equal([(3, new ForwardedResult(5, CommandStatus.NoLeader))], leader.Take<ForwardedResult>());
    }

    private static ulong Forward(ScriptedNode follower)
    {
        follower.Submit(7);
        return Assert.Single(follower.Take<ForwardedCommand>()).Message.Id;
    }

    private static void Receive(ScriptedNode node, ulong id, long term) => node.Receive(3, new ForwardedCommand(id, EntryKind.Command, term), new(Command()));
}
