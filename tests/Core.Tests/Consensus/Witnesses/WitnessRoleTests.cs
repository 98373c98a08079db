using DEngine.Core.Members;
using DEngine.Core.Replication;
using DEngine.Core.Snapshots;
using DEngine.Core.Tests.Members.Scripted;
using DEngine.Core.Witnesses;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Members.Scripted.Roster;

namespace DEngine.Core.Tests.Witnesses;

/// <summary>Covers what a leader sends to a witness, and which nodes accept entries without data (W1, W2).</summary>
public sealed class WitnessRoleTests
{
    [Fact]
    public void A_witness_is_relied_on_from_when_the_other_server_is_a_heartbeat_behind_until_it_has_caught_up()
    {
        ScriptedRaft n1 = new ScriptedRaft("1 2 3w").Lead();
        PeerProgress witness = n1.Raft.ProgressOf(N3)!;
        n1.Propose();
        n1.RunHeartbeat();
        Assert.Equal((false, 2), (n1.Raft.ReliesOnWitness, witness.Next));
        n1.RunHeartbeat();
        Assert.Equal((true, 3), (n1.Raft.ReliesOnWitness, witness.Next));
        n1.RunHeartbeat();
        n1.Acknowledge(2);
        n1.RunHeartbeat();
        n1.RunHeartbeat();
        Assert.False(n1.Raft.ReliesOnWitness);
        Assert.Equal([WitnessStage.ReliedOn, WitnessStage.ReliedOn, WitnessStage.Relieved], n1.EventsOf<WitnessEvent>().Select(reported => reported.Stage));
    }

    [Theory]
    [InlineData("1 2 3w", true)]
    [InlineData("1 2 3", false)]
    public void Only_a_leader_that_has_a_witness_relies_on_it_and_the_reliance_ends_with_the_term(string members, bool relies)
    {
        ScriptedRaft n1 = new ScriptedRaft(members).Elect();
        n1.RunHeartbeat();
        Assert.Equal(relies, n1.Raft.ReliesOnWitness);
        Assert.False(n1.Follow(term: 3).Raft.ReliesOnWitness);
        Assert.False(n1.Elect().Raft.ReliesOnWitness);
    }

    [Theory]
    [InlineData(2, 3)]
    [InlineData(4, 2)]
    [InlineData(6, 2)]
    public void A_witness_that_is_relied_on_gets_what_a_voter_with_data_holds_durably(uint holder, long lastSent)
    {
        ScriptedRaft n1 = new ScriptedRaft("1 2 3 4w 5w 6l").Lead();
        n1.Propose();
        n1.RunHeartbeat();
        n1.RunHeartbeat();
        n1.DiskHangs = true;
        n1.Propose();
        n1.Acknowledge(holder);
        Assert.Equal(lastSent + 1, n1.Raft.ProgressOf(new NodeId(5))!.Next);
    }

    [Fact]
    public void A_witness_is_sent_nothing_that_only_a_learner_holds_until_that_learner_has_stored_its_promotion()
    {
        ScriptedRaft n1 = new ScriptedRaft("1 2l 3w").Lead();
        PeerProgress witness = n1.Raft.ProgressOf(N3)!;
        n1.RunHeartbeat();
        n1.RunHeartbeat();
        n1.DiskHangs = true;
        n1.Propose();
        n1.Acknowledge(2);
        long command = n1.Raft.Log.LastIndex;
        n1.Change(new MembershipChange(N2, MembershipTarget.Voter));
        Assert.Equal((true, true, command), (n1.Raft.Membership.IsVoter(N2), n1.Raft.ReliesOnWitness, witness.Next));
        n1.Acknowledge(2);
        Assert.Equal(command + 2, witness.Next);
    }

    [Fact]
    public void A_leader_that_is_being_removed_sends_a_witness_nothing_that_the_remaining_servers_lack()
    {
        ScriptedRaft n1 = new ScriptedRaft("1 2 3w").Lead();
        n1.Change(new MembershipChange(N1, MembershipTarget.Removed));
        n1.Acknowledge(2);
        long heldByServer = n1.Raft.Log.LastIndex;
        n1.Propose();
        n1.RunHeartbeat();
        n1.RunHeartbeat();
        Assert.Equal((true, heldByServer + 1), (n1.Raft.ReliesOnWitness, n1.Raft.ProgressOf(N3)!.Next));
    }

    [Theory]
    [InlineData("1 2 3", "1 2 3", false, false)]
    [InlineData("1 2 3", "1w 2 3", false, true)]
    [InlineData("1w 2 3", "1 2 3", false, true)]
    [InlineData("1wx 2 3", "1 2 3", false, false)]
    [InlineData("1 2 3", "1 2 3", true, true)]
    public void Entries_without_data_are_accepted_only_by_a_node_that_is_a_witness_by_its_member_list_its_log_or_earlier_entries(
        string members, string listed, bool lackedData, bool isTaken)
    {
        var n1 = new ScriptedRaft(members, listed, log: [Noop(1, 1) with { Kind = lackedData ? EntryKind.Omitted : EntryKind.Noop }]);
        n1.Append(2, new LogPosition(1, 1), 0, Noop(2, 2));
        Assert.Equal((2, lackedData), (n1.Raft.Log.LastIndex, n1.Raft.LacksData));
        n1.Append(2, new LogPosition(2, 2), 0, Noop(2, 3), Noop(2, 4) with { Kind = EntryKind.Omitted });
        Assert.Equal((isTaken ? 4 : 2, isTaken), (n1.Raft.Log.LastIndex, n1.Raft.LacksData));
        Assert.Equal(isTaken || n1.Raft.Membership.IsWitness(N1), n1.Raft.IsWitness);
        Assert.Equal(isTaken ? [] : [new WitnessEvent(WitnessStage.NotAgreed, N2)], n1.EventsOf<WitnessEvent>());
    }

    [Fact]
    public void A_witness_is_sent_a_complete_snapshot_of_the_committed_position_and_members_from_memory()
    {
        ScriptedRaft n1 = new ScriptedRaft("1 2 3w", snapshot: new LogPosition(1, 5)).Elect();
        n1.Acknowledge(2);
        n1.Change(new MembershipChange(N4, MembershipTarget.Learner));
        n1.Receive(3, new AppendRejected(2, 5, default, 0, DirectoryOf(3)));
        SnapshotTransfer transfer = n1.Raft.ProgressOf(N3)!.Transfer!;
        Assert.Equal((new LogPosition(2, 6), transfer.InMemory.Length), (transfer.Snapshot.Last, transfer.Snapshot.Bytes));
        Assert.True(transfer.InMemory.Span.IndexOf(MembershipFormat.Write(Parse("1 2 3w"))) > 0);
        Assert.Equal(SnapshotSection.End, SnapshotFormat.SectionOf(transfer.InMemory.Span[^SnapshotFormat.EndBytes..]));
    }
}
