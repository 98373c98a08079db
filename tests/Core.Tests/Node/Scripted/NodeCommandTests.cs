using DEngine.Core.Output;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Nodes.Scripted.ScriptedNode;

namespace DEngine.Core.Tests.Nodes.Scripted;

/// <summary>Covers which commands a node accepts, and the results that their clients get (X1, X4, S3).</summary>
public sealed class NodeCommandTests
{
    [Fact]
    public void Commands_that_are_applied_together_each_get_their_own_reply_once_after_the_state_is_published()
    {
        ScriptedNode leader = Leading();
        int[] sizes = [30, 1_500, 9_000];
        for (byte i = 0; i < 3; i++) leader.Submit(i, sizes[i], filling: (byte)(i + 1));
        leader.PumpAndPersist();
        Assert.Equal((3, 10_530L, 0), (leader.Node.PendingWrites, leader.Node.PendingWriteBytes, leader.Commands.Count));

        leader.Acknowledge();
        Assert.Equal((0, 0L), (leader.Node.PendingWrites, leader.Node.PendingWriteBytes));
        for (byte i = 0; i < 3; i++) Assert.Equal(Command(sizes[i], (byte)(i + 1))[SessionEnvelope.HeaderSize..], leader.Replies[i]);
        Assert.Equal([4L, 4, 4], leader.Trace.Where(step => step.What == "answer").Select(step => step.Published));

        leader.Submit(3);
        leader.Acknowledge();
        Assert.Equal([(0, CommandStatus.Applied), (1, CommandStatus.Applied), (2, CommandStatus.Applied), (3, CommandStatus.Applied)], leader.Commands);
        Assert.Equal(0, leader.Node.RefusedWrites);
    }

    [Fact]
    public void Replies_that_have_been_delivered_take_no_memory()
    {
        const int Bytes = 64 << 10;
        const int Runs = 32;
        ScriptedNode leader = Leading(members: Voters(1));
        byte[] command = Command(Bytes);
        long before = GC.GetAllocatedBytesForCurrentThread();
        for (int i = 0; i < Runs; i++)
        {
            leader.Node.SubmitCommand(1, EntryKind.Command, command, leader.Now);
            leader.PumpAndPersist();
        }

        // The test's own copies of the replies are half of this.
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, Runs * Bytes / 2, 2 * Runs * Bytes);
    }

    [Theory]
    [InlineData(0ul, 2ul, 1, CommandStatus.Applied)]
    [InlineData(0ul, 2ul, 2, CommandStatus.SequenceInvalid)]
    [InlineData(0ul, 1ul, 1, CommandStatus.SequenceInvalid)]
    [InlineData(0ul, 100ul, 1, CommandStatus.SessionWindowExceeded)]
    [InlineData(1ul, 3ul, 1, CommandStatus.SessionExpired)]
    [InlineData(0ul, 0ul, 1, CommandStatus.Malformed)]
    internal void A_client_gets_the_status_that_its_session_gave_the_command(ulong otherSession, ulong sequence, byte command, CommandStatus expected)
    {
        ScriptedNode leader = Leading(DefaultOptions with { Sessions = new SessionOptions { RememberedRepliesMax = 4 } });
        leader.Node.SubmitCommand(1, EntryKind.RegisterSession, default, leader.Now);
        leader.Acknowledge();
        Assert.True(SessionReply.TryReadSessionId(leader.Replies[1], out ulong session));
        Assert.Equal(1, leader.Node.Sessions);
        byte[] first = Command();
        byte[] second = Command(filling: command);
        SessionEnvelope.WriteHeader(first, session, 2, acknowledgedBelow: 2);
        SessionEnvelope.WriteHeader(second, session + otherSession, sequence, 0);
        leader.Node.SubmitCommand(2, EntryKind.Command, first, leader.Now);
        leader.Node.SubmitCommand(3, EntryKind.Command, second, leader.Now);
        leader.Acknowledge();
        Assert.Equal([(1, CommandStatus.Applied), (2, CommandStatus.Applied), (3, expected)], leader.Commands);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_number_of_pending_commands_is_limited(bool leads)
    {
        var options = DefaultOptions with { PendingWritesMax = 2 };
        ScriptedNode node = leads ? Leading(options) : Following(options: options);
        for (ulong token = 1; token <= 3; token++) node.Submit(token);
        Assert.Equal([(3, CommandStatus.Overloaded)], node.Commands);
        Assert.Equal((2, 60L, 1L), (node.Node.PendingWrites, node.Node.PendingWriteBytes, node.Node.RefusedWrites));
    }

    [Fact]
    public void A_node_that_is_full_of_writes_accepts_renewals()
    {
        ScriptedNode node = Following(options: DefaultOptions with { PendingWritesMax = 4 });
        for (ulong token = 1; token <= 5; token++) node.Submit(token);
        for (ulong token = 6; token <= 7; token++)
            node.Node.SubmitCommand(token, EntryKind.Command, new StoreCommand.Renew([7]).Encode().Fill(1, token, 1), node.Now);
        Assert.Equal([(5, CommandStatus.Overloaded), (7, CommandStatus.Overloaded)], node.Commands);
    }

    [Theory]
    [InlineData(true, 60, 40, 2)]
    [InlineData(true, 60, 41, 1)]
    [InlineData(true, 500, 30, 1)]
    [InlineData(false, 60, 40, 2)]
    [InlineData(false, 60, 41, 1)]
    public void The_bytes_of_pending_commands_are_limited_except_for_a_single_command(bool leads, int first, int second, int taken)
    {
        var options = DefaultOptions with { PendingWriteBytesMax = 100 };
        ScriptedNode node = leads ? Leading(options) : Following(options: options);
        node.Submit(1, first);
        node.Submit(2, second);
        Assert.Equal(taken == 2 ? [] : [(2, CommandStatus.Overloaded)], node.Commands);
        Assert.Equal(taken, node.Node.PendingWrites);
    }

    [Fact]
    public void Every_rejection_is_counted_and_one_per_election_timeout_is_reported()
    {
        ScriptedNode leader = Leading(DefaultOptions with { PendingWritesMax = 1 });
        leader.Submit(1);
        leader.Submit(2);
        leader.Now += DefaultOptions.Raft.ElectionTimeoutMin - Instant;
        leader.Submit(3);
        Assert.Equal([new CommandRejected(CommandStatus.Overloaded, 1, 30)], leader.Events.OfType<CommandRejected>());
        leader.Now += Instant;
        leader.Submit(4);
        Assert.Equal((2, 3L), (leader.Events.OfType<CommandRejected>().Count(), leader.Node.RefusedWrites));
    }

    [Fact]
    public void A_node_that_knows_no_leader_rejects_a_command() => AssertRejects(new ScriptedNode(), CommandStatus.NoLeader);

    [Fact]
    public void A_follower_needs_a_link_to_the_leader_and_to_no_other()
    {
        ScriptedNode follower = Following();
        follower.Unlinked.Add(3);
        follower.Submit(1);
        Assert.Empty(follower.Commands);
        follower.Unlinked.Add(2);
        AssertRejects(follower, CommandStatus.NoLeader);
    }

    [Fact]
    public void A_leader_needs_links_to_a_majority_of_which_it_is_one()
    {
        ScriptedNode leader = Leading(members: Voters(3, Learner(4)));
        leader.Unlinked.Add(3);
        leader.Submit(1);
        Assert.Equal((true, 0), (leader.Node.IsConnectedToQuorum, leader.Commands.Count));
        leader.Unlinked.Add(2);
        Assert.False(leader.Node.IsConnectedToQuorum);
        AssertRejects(leader, CommandStatus.NoLeader);
    }

    [Fact]
    public void A_leader_that_is_handing_over_rejects_a_command()
    {
        ScriptedNode leader = Leading();
        Assert.True(leader.Node.TransferLeadership(new NodeId(2), leader.Now));
        AssertRejects(leader, CommandStatus.NoLeader);
    }

    [Fact]
    public void A_node_that_is_stopping_rejects_a_command()
    {
        ScriptedNode leader = Leading();
        leader.Node.BeginStopping(leader.Now);
        AssertRejects(leader, CommandStatus.NoLeader);
    }

    [Fact]
    public void A_node_with_an_unresolved_digest_mismatch_rejects_a_command()
    {
        ScriptedNode follower = Following(entries: 1);
        follower.CauseDigestMismatch();
        AssertRejects(follower, CommandStatus.NoLeader);
    }

    [Fact]
    public void An_abandoned_node_rejects_a_command()
    {
        ScriptedNode follower = Following(entries: 1);
        follower.Abandon();
        AssertRejects(follower, CommandStatus.NoLeader);
    }

    [Fact]
    public void A_command_that_the_state_machine_cannot_apply_does_not_enter_the_log() =>
        AssertRejects(Leading(), CommandStatus.Malformed, EchoMachine.Unknown);

    [Fact]
    public void A_follower_leaves_it_to_the_leader_whether_there_is_space_for_a_command_and_whether_it_can_be_applied()
    {
        ScriptedNode follower = Following();
        follower.Node.IsStorageFull = true;
        follower.Submit(1, filling: EchoMachine.Unknown);
        Assert.Single(follower.Take<ForwardedCommand>());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_outcome_of_proposed_commands_is_unknown_when_the_leader_steps_down(bool hasTermEnded)
    {
        ScriptedNode leader = Leading();
        leader.Submit(1);
        leader.Submit(2);
        leader.PumpAndPersist();
        if (hasTermEnded) leader.Receive(2, new StaleTerm(2));
        else leader.LoseQuorum();
        leader.Pump();
        Assert.Equal([(1, CommandStatus.Unknown), (2, CommandStatus.Unknown)], leader.Commands);
        Assert.Equal((0, 0L), (leader.Node.PendingWrites, leader.Node.PendingWriteBytes));
    }

    [Fact]
    public void A_command_that_arrives_in_the_pass_in_which_the_node_is_elected_gets_the_reply_of_its_own_entry()
    {
        var leader = new ScriptedNode();
        leader.Elect();
        leader.Submit(1);
        leader.Acknowledge();
        Assert.Equal([(1, CommandStatus.Applied)], leader.Commands);
        Assert.NotEmpty(leader.Replies[1]);
    }

    [Fact]
    public void A_leader_with_an_unresolved_digest_mismatch_gives_no_reply()
    {
        ScriptedNode leader = Leading();
        leader.Submit(1);
        leader.Receive(2, new DigestReport(1, 1, leader.Node.Digest ^ 1));
        leader.Acknowledge();
        Assert.Equal([(1, CommandStatus.Unknown)], leader.Commands);
        Assert.Empty(leader.Replies[1]);
    }

    private static void AssertRejects(ScriptedNode node, CommandStatus expected, byte filling = 1)
    {
        (long, int) before = (node.Raft.Log.LastIndex, node.Node.PendingWrites);
        node.Submit(9, filling: filling);
        Assert.Equal([(9, expected)], node.Commands);
        Assert.Equal(before, (node.Raft.Log.LastIndex, node.Node.PendingWrites));
    }
}
