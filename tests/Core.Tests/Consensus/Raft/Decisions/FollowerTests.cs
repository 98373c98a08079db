using DEngine.Core.Members;
using DEngine.Core.Witnesses;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using static DEngine.Core.Tests.Raft.Decisions.ScriptedRaft;

namespace DEngine.Core.Tests.Raft.Decisions;

/// <summary>Covers how a follower handles appends and heartbeats (paper §5.3).</summary>
public sealed class FollowerTests
{
    [Fact]
    public void A_message_from_the_leader_restarts_the_election_timer()
    {
        ScriptedRaft node = Start().ReceiveFromLeader().Wait(5000).ReceiveFromLeader();
        Assert.InRange(node.Raft.NextDeadline - node.Now, Ms(1000), Ms(2000));
    }

    [Fact]
    public void An_acknowledgement_names_the_latest_round_that_was_received_in_any_message()
    {
        ScriptedRaft node = Start().From(2, new Heartbeat(2, 0, 7));
        Assert.Equal([new AppendAccepted(2, At(2, 3), 7)], node.From(2, new AppendRequest(2, At(2, 3), 0, 5, 0)).PromisedTo<object>(2));
        Assert.Equal([new AppendAccepted(2, At(2, 3), 8)], node.From(2, new AppendRequest(2, At(2, 3), 0, 8, 0)).PromisedTo<object>(2));
    }

    [Fact]
    public void A_heartbeat_gets_a_response_if_it_has_a_round_and_not_before_its_term_is_durable()
    {
        ScriptedRaft node = Start();
        Assert.Equal([new HeartbeatResponse(3, 1)], node.From(2, new Heartbeat(3, 0, 1)).PromisedTo<object>(2));
        Assert.Equal([new HeartbeatResponse(3, 2)], node.Sync().From(2, new Heartbeat(3, 0, 2)).SentTo<object>(2));
        Assert.Empty(node.From(2, new Heartbeat(3, 0, 0)).Sent);
    }

    [Fact]
    public void A_conflict_truncates_the_log_in_memory_and_on_disk_and_rolls_back_the_membership()
    {
        ScriptedRaft node = Start(new() { Logged = (3, "1 2") }).Append(3, At(1, 2), 0, Entries(3, 3));
        Assert.Equal((3, 1, 2), (node.Written.TruncateFrom, node.Written.EntryCount, node.Raft.DurableIndex));
        Assert.Equal([MembershipStage.InEffect], node.Standings);
        Assert.NotNull(node.Raft.ProgressOf(N3));
    }

    [Fact]
    public void After_a_truncation_the_start_of_the_log_is_sent_to_the_disk_again()
    {
        ScriptedRaft node = Start(new() { Compacted = 1 });
        node.Raft.Compact(1);
        node.Pass().Raft.Compact(1);
        Assert.Null(node.Pass().Written.DropBefore);
        node.Append(3, At(1, 2), 0, Entries(3, 3)).Raft.Compact(1);
        Assert.Equal(2, node.Pass().Written.DropBefore);
    }

    [Theory]
    [InlineData("w1 2 3", true)]
    [InlineData("1 2 3", false)]
    public void Only_a_witness_takes_entries_without_data(string members, bool takes)
    {
        ScriptedRaft node = Start(new() { Members = members }).ReceiveFromLeader().Append(2, At(2, 3), 0, new Entry(At(2, 4), EntryKind.Omitted, default));
        Assert.Equal(takes ? (4, 1) : (3, 0), (node.Raft.Log.LastIndex, node.Promised.Count));
        Assert.Equal(takes ? [] : [new WitnessEvent(WitnessStage.NotAgreed, N2)], node.Events);
    }

    [Fact]
    public void An_abandoned_node_responds_to_a_heartbeat_with_an_abandoned_notice_and_confirms_nothing()
    {
        ScriptedRaft node = Start(new() { Committed = 3 }).Append(3, At(3, 3), 0).Sync().From(2, new Heartbeat(3, 0, 1));
        Assert.Equal(RecoveryStep.Abandoned, Assert.IsType<RecoveryNotice>(Assert.Single(node.Sent).Message).Step);
    }
}
