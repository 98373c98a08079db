using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.Recovery;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Raft.Decisions.ScriptedRaft;

namespace DEngine.Core.Tests.Raft.Decisions;

/// <summary>Covers how a node interprets its state at startup, and what it does at the end of every pass.</summary>
public sealed class StartAndPassTests
{
    [Fact]
    public void A_node_does_not_start_with_options_out_of_range()
    {
        Assert.Throws<ArgumentException>(() => Start(new() { Options = new RaftOptions { AppendEntriesMax = 0 } }));
        Assert.Throws<ArgumentOutOfRangeException>(() => Start(new() { Snapshots = new SnapshotPolicy { ChunkBytes = 0 } }));
    }

    [Fact]
    public void The_entries_in_the_snapshot_are_committed_at_startup()
    {
        RaftNode raft = Start(new() { Compacted = 2 }).Raft;
        Assert.Equal(At(1, 2), raft.Snapshot.Last);
        Assert.Equal("n1, Follower in term 2, log up to 2:3, committed up to 2", raft.ToString());
    }

    [Fact]
    public void A_log_with_an_entry_without_data_makes_a_witness() => Assert.True(Start(new() { Kind = EntryKind.Omitted }).Raft.IsWitness);

    [Fact]
    public void A_node_on_a_directory_that_the_members_do_not_know_reports_that_it_is_replaced_at_startup() =>
        Assert.Equal([MembershipStage.Replaced], Start(new() { AreDirectoriesKnown = true, Directory = 1001 }).Standings);

    [Theory]
    [InlineData(RecoveryReason.UnsyncedLost, true, 3, RecoveryStage.Ended)]
    [InlineData(RecoveryReason.UnsyncedLost, true, 2, RecoveryStage.Began)]
    [InlineData(RecoveryReason.UnsyncedLost, false, 3, RecoveryStage.Began)]
    [InlineData(RecoveryReason.Damaged, true, 3, RecoveryStage.Began)]
    internal void A_node_that_belongs_to_no_cluster_needs_no_recovery_after_a_power_loss(
        RecoveryReason reason, bool isInitial, int compacted, RecoveryStage stage)
    {
        ScriptedRaft node = Start(new() { Recovery = reason, IsInitial = isInitial, Compacted = compacted });
        Assert.Equal([stage], node.Stages);
        Assert.Equal(stage == RecoveryStage.Began, node.Raft.IsRecovering);
    }

    [Theory]
    [InlineData(RecoveryReason.None, 3, 0, true)]
    [InlineData(RecoveryReason.UnsyncedLost, 3, 0, true)]
    [InlineData(RecoveryReason.Damaged, 3, 0, false)]
    [InlineData(RecoveryReason.None, 2, 0, false)]
    [InlineData(RecoveryReason.None, 0, 1, true)]
    public void A_state_is_visible_from_startup_if_the_node_knows_what_was_committed(RecoveryReason reason, int compacted, long committed, bool mayShow) =>
        Assert.Equal(mayShow, Start(new() { Recovery = reason, Compacted = compacted, Committed = committed }).Raft.MayShow(3));

    [Theory]
    [InlineData(0, 8, false)]
    [InlineData(0, 9, true)]
    [InlineData(1, 1, true)]
    public void A_node_that_has_forgotten_what_was_committed_shows_nothing_older_than_what_its_leader_has(long committed, long applied, bool mayShow) =>
        Assert.Equal(mayShow, Start(new() { Committed = committed }).Append(2, At(2, 3), 9).Raft.MayShow(applied));

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_node_that_turns_out_to_be_a_witness_ends_its_campaign(bool isCandidate)
    {
        ScriptedRaft node = isCandidate ? Start().BecomeCandidate() : Start().TimeOut();
        node.Raft.OnStateOpened(isCheckpoint: false, lacksData: true);
        Assert.Equal(Role.Follower, node.Pass().Raft.Role);
    }

    [Fact]
    public void Each_change_of_role_term_or_leader_is_reported_once()
    {
        ScriptedRaft node = Start();
        Assert.Equal([new RoleChange(Role.Follower, Role.Follower, 3, NodeId.None)], node.From(2, new StaleTerm(3)).Events);
        Assert.Equal([new RoleChange(Role.Follower, Role.Follower, 3, N2)], node.ReceiveFromLeader(3).Events);
        Assert.Empty(node.ReceiveFromLeader(3).Events);
        Assert.Equal([new RoleChange(Role.Follower, Role.Follower, 4, N2)], node.ReceiveFromLeader(4).Events);
        node.Sync().TimeOut().Raft.OnStateOpened(isCheckpoint: false, lacksData: true);
        Assert.Equal([new RoleChange(Role.PreCandidate, Role.Follower, 4, NodeId.None)], node.Pass().Events);
    }

    [Fact]
    public void A_leader_forgets_a_removed_member_in_the_pass_that_notifies_it()
    {
        ScriptedRaft node = Leading().Change(3, MembershipTarget.Removed).Sync().Accepted(3);
        Assert.NotNull(node.Raft.ProgressOf(N3));
        Assert.Equal(5, Assert.IsType<Heartbeat>(Assert.Single(node.Accepted(2).SentTo<object>(3))).CommitIndex);
        Assert.Null(node.Raft.ProgressOf(N3));
    }

    [Fact]
    public void A_removed_witness_is_remembered_until_its_messages_have_left()
    {
        ScriptedRaft node = Leading(new() { Members = "1 2 w3" }).Change(3, MembershipTarget.Removed).Sync().Accepted(2);
        Assert.NotNull(node.Raft.ProgressOf(N3));
        Assert.Null(node.Pass().Raft.ProgressOf(N3));
    }

    [Fact]
    public void A_leader_whose_own_removal_is_committed_names_a_successor_and_follows()
    {
        ScriptedRaft node = Leading().Change(1, MembershipTarget.Removed).Sync().Accepted(2).Accepted(3);
        Assert.Equal(Role.Follower, node.Raft.Role);
        Assert.Single(node.Sent, letter => letter.Message is TimeoutNow);
    }

    [Fact]
    public void A_node_reports_its_removal_when_that_is_committed() =>
        Assert.Equal([MembershipStage.Removed], Start(new() { Logged = (3, "x1 2 3") }).Append(2, At(2, 3), 3).Standings);

    [Theory]
    [InlineData(false, 4)]
    [InlineData(true, 9)]
    public void An_exclusion_ends_when_the_log_reaches_its_position_or_a_leader_that_knows_the_directory_appends(bool isKnown, long excludedAt)
    {
        ScriptedRaft node = Start(new() { AreDirectoriesKnown = isKnown, Directory = 1000 });
        Assert.Equal([MembershipStage.Replaced], node.From(3, new IdentityNotice(2, new NodeIdentity(77), default, At(2, excludedAt))).Standings);
        Assert.Equal([MembershipStage.Recognised], node.Append(2, At(2, 3), 0, Entries(4, 2)).Standings);
    }

    [Fact]
    public void A_log_that_has_lost_an_entry_stops_the_node_with_the_most_serious_violated_invariant()
    {
        Assert.Contains("(C2)", ViolationAfterLosingLastEntry(Start(new() { Committed = 3 })));
        Assert.Contains("(D1)", ViolationAfterLosingLastEntry(Start()));
        Assert.Contains("the index that matches the leader's log does not exceed",
            ViolationAfterLosingLastEntry(Start().Append(2, At(2, 3), 0, Entries(4, 2))));
        Assert.Contains("a peer's next index is at most one past the leader's last index", ViolationAfterLosingLastEntry(Leading().Propose()));
    }

    [Fact]
    public void A_write_that_differs_from_the_state_of_the_node_stops_it()
    {
        ScriptedRaft node = Start();
        node.Raft.Effects.Persist.HardState = new HardState(2, N2);
        Assert.Throws<InvariantViolationException>(node.Pass);
        node.Raft.Effects.Persist.Reset();
        node.Raft.Effects.Persist.Add(node.Raft.Log[2]);
        Assert.Throws<InvariantViolationException>(node.Pass);
    }

    [Fact]
    public void Every_input_stops_the_node_when_the_clock_has_gone_back()
    {
        ScriptedRaft node = Start().Wait(1).Pass().Wait(-1);
        (RaftNode raft, TimeSpan now) = (node.Raft, node.Now);
        var snapshot = new SnapshotId(At(2, 9), 1000, 1);
        Action[] inputs =
        [
            () => raft.OnPreVoteRequest(N2, default, now),
            () => raft.OnPreVoteResponse(N2, default, now),
            () => raft.OnVoteRequest(N2, default, now),
            () => raft.OnVoteResponse(N2, default, now),
            () => raft.OnStaleTerm(N2, default, now),
            () => raft.OnHeartbeat(N2, default, now),
            () => raft.OnHeartbeatResponse(N2, default, now),
            () => raft.OnRecoveryNotice(N2, default(RecoveryNotice) with { Step = RecoveryStep.Report }, now),
            () => raft.OnPersisted(0, now),
            () => raft.OnSnapshotSaved(default, now),
            () => raft.OnSnapshotStored(snapshot, 0, now),
            () => raft.OnSnapshotReceived(snapshot, null, now),
            () => raft.OnSnapshotNotAgreed(snapshot, now),
            () => raft.OnSnapshotReadProgress(now),
            () => raft.MaySendSnapshot(new SnapshotRequest.Read(N2, 2, snapshot, 0, 0), 0, now),
            () => raft.Propose(EntryKind.Noop, default, now, out _),
            () => raft.RequestRead(default, now, now),
            () => raft.TryLeaseRead(now, out _),
            () => raft.AcceptLoss(now),
            () => raft.TryFill([], [], now),
            () => raft.TryExtend([], now),
            () => raft.Tick(now),
            () => raft.FinishPass(now),
        ];
        Assert.All(inputs, input => Assert.Contains("the monotonic clock never goes backward", Assert.Throws<InvariantViolationException>(input).Message));
    }

    private static string ViolationAfterLosingLastEntry(ScriptedRaft node)
    {
        node.Raft.Log.TruncateFrom(node.Raft.Log.LastIndex);
        return Assert.Throws<InvariantViolationException>(node.Pass).Message;
    }
}
