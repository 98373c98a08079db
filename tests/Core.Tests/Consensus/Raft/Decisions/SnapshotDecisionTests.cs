using DEngine.Core.Members;
using DEngine.Core.Snapshots;
using DEngine.Core.Witnesses;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Raft.Decisions.ScriptedRaft;

namespace DEngine.Core.Tests.Raft.Decisions;

/// <summary>Covers which snapshots a node installs and sends, and what it drops for them (paper §7).</summary>
public sealed class SnapshotDecisionTests
{
    private static readonly SnapshotId Ahead = SnapshotAt(2, 9);

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public void A_saved_snapshot_replaces_one_that_is_not_newer(long index, bool isTaken)
    {
        ScriptedRaft node = Start(new() { Compacted = 2 });
        node.Raft.OnSnapshotSaved(SnapshotAt(1, index), node.Now);
        Assert.Equal(isTaken, node.Raft.Snapshot == SnapshotAt(1, index));
    }

    [Fact]
    public void Memberships_from_before_a_saved_snapshot_are_forgotten()
    {
        ScriptedRaft node = Start(new() { Members = "1 2 3 (4)", Logged = (2, "1 2 3"), Committed = 3 });
        Assert.True(node.Raft.MayHaveLeft(N4));
        node.Raft.OnSnapshotSaved(SnapshotAt(2, 3), node.Now);
        Assert.False(node.Raft.MayHaveLeft(N4));
    }

    /// <summary>The three entries count for 102 bytes.</summary>
    [Theory]
    [InlineData(102, false, false, 1)]
    [InlineData(101, false, false, 3)]
    [InlineData(102, true, false, 3)]
    [InlineData(102, false, true, 3)]
    public void Entries_are_retained_unless_they_are_too_large_or_lack_data_or_free_space_is_low(long bytesMax, bool lacksData, bool isShort, long dropped)
    {
        ScriptedRaft node = Start(new() { Committed = 3, Snapshots = new SnapshotPolicy { RetainedEntries = 2, LogBytesMax = bytesMax } });
        node.Raft.OnStateOpened(isCheckpoint: false, lacksData);
        node.Raft.IsRoomShort = isShort;
        node.Raft.OnSnapshotSaved(SnapshotAt(2, 3), node.Now);
        node.Raft.Compact(3);
        Assert.Equal((dropped, dropped + 1), (node.Raft.Log.Base.Index, node.Pass().Written.DropBefore));
    }

    [Theory]
    [InlineData(3, false)]
    [InlineData(2, true)]
    public void A_snapshot_of_entries_that_are_already_committed_locally_is_acknowledged_and_not_stored(long committed, bool isStored)
    {
        ScriptedRaft node = Start(new() { Committed = committed }).From(2, new SnapshotChunk(2, SnapshotAt(2, 3), 0));
        Assert.Equal(isStored ? 1 : 0, node.Requests.OfType<SnapshotRequest.Store>().Count());
        Assert.Equal(isStored ? [] : [new AppendAccepted(2, At(2, 3), 0)], node.PromisedTo<AppendAccepted>(2));
    }

    [Fact]
    public void Only_a_node_that_follows_a_leader_reports_what_it_has_stored()
    {
        Assert.Equal([new SnapshotProgress(2, Ahead, 100)], Stored(Start().ReceiveFromLeader()).SentTo<object>(2));
        Assert.Empty(Stored(Start()).Sent);
        Assert.Empty(Stored(Leading()).Sent);
    }

    [Fact]
    public void A_snapshot_beyond_the_log_restarts_the_log_with_its_members()
    {
        ScriptedRaft node = Receiving(Ahead);
        Assert.True(node.Raft.OnSnapshotReceived(Ahead, MembersOf("1 2 4"), node.Now));
        Assert.Equal([new SnapshotRequest.Keep(Ahead)], node.Pass().Requests);
        Assert.Equal((1, 9), (node.Written.TruncateFrom, node.Written.RestartsAfter));
        Assert.Equal((Ahead, 9, 9, 9), (node.Raft.Snapshot, node.Raft.CommitIndex, node.Raft.DurableIndex, node.Raft.AgreedIndex));
        Assert.Equal(("n1 n2 n4", 9), (node.Raft.Membership.ToString(), node.Raft.MembershipIndex));
        Assert.Equal([MembershipStage.InEffect], node.Standings);
        Assert.Equal([new AppendAccepted(2, Ahead.Last, 0)], node.PromisedTo<object>(2));
    }

    [Theory]
    [InlineData(1, 1, true, 2)]
    [InlineData(1, 2, true, 2)]
    [InlineData(2, 3, true, 3)]
    [InlineData(2, 2, false, 2)]
    [InlineData(1, 3, false, 2)]
    [InlineData(2, 4, false, 2)]
    public void A_snapshot_that_the_leader_of_the_term_has_not_sent_is_kept_only_if_its_end_is_committed_here(long term, long index, bool isKept, long newest)
    {
        ScriptedRaft node = Start(new() { Log = [1, 1, 2, 2], Compacted = 2, Committed = 3 });
        (SnapshotId own, SnapshotId received) = (node.Raft.Snapshot, SnapshotAt(term, index));
        Assert.False(node.Raft.OnSnapshotReceived(received, null, node.Now));
        Assert.Equal([isKept ? new SnapshotRequest.Keep(received) : new SnapshotRequest.Remove(received)], node.Pass().Requests);

        // There is one file per position, and the snapshot that arrived last owns it.
        Assert.Equal(isKept && index == newest ? received : own, node.Raft.Snapshot);
        Assert.Equal((At(2, 4), 0), (node.Raft.Log.Last, node.Raft.AgreedIndex));
        Assert.Empty(node.Promised);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_leader_acknowledges_no_snapshot_and_keeps_none_without_data(bool lacksData)
    {
        ScriptedRaft node = Leading(new() { Listed = "w1 2 3" });
        SnapshotId received = SnapshotAt(2, 3);
        Assert.False(node.Raft.OnSnapshotReceived(received, null, node.Now, lacksData));
        Assert.Equal([lacksData ? new SnapshotRequest.Remove(received) : new SnapshotRequest.Keep(received)], node.Pass().Requests);
        Assert.Empty(node.Promised);
    }

    [Theory]
    [InlineData("w1 2 3", true)]
    [InlineData("1 2 3", false)]
    public void Only_a_node_that_agrees_to_be_a_witness_takes_a_snapshot_without_data(string listed, bool takes)
    {
        ScriptedRaft node = Receiving(Ahead, new() { Listed = listed });
        Assert.Equal(takes, Assert.IsType<SnapshotRequest.Store>(Assert.Single(node.Requests)).MayLackData);
        Assert.Equal(takes, node.Raft.OnSnapshotReceived(Ahead, null, node.Now, lacksData: true));
        Assert.Equal(takes, node.Raft.IsWitness);
        Assert.Equal(takes ? [] : [new WitnessEvent(WitnessStage.NotAgreed, N2)], node.Pass().Events.OfType<WitnessEvent>());
    }

    [Fact]
    public void A_follower_reports_a_snapshot_without_data_that_its_leader_has_sent()
    {
        Assert.Equal([new WitnessEvent(WitnessStage.NotAgreed, N2)], NotAgreed(Receiving(Ahead), Ahead).Events);
        Assert.Empty(NotAgreed(Receiving(Ahead).ReceiveFromLeader(3), Ahead).Events);
        Assert.Empty(NotAgreed(Leading(), SnapshotAt(2, 3)).Events);
    }

    [Fact]
    public void A_snapshot_that_reaches_the_target_ends_a_recovery_before_it_is_acknowledged()
    {
        ScriptedRaft node = Start(new() { Recovery = RecoveryReason.Damaged }).From(2, new Heartbeat(2, 0, 1));
        RecoveryNotice request = Assert.Single(node.SentTo<RecoveryNotice>(2));
        node.From(2, request with { Step = RecoveryStep.Target, Last = Ahead.Last }).From(2, new SnapshotChunk(2, Ahead, 0));
        Assert.True(node.Raft.OnSnapshotReceived(Ahead, null, node.Now));
        Assert.Equal([new AppendAccepted(2, Ahead.Last, 1, Recovery: 0)], node.Pass().PromisedTo<object>(2));
    }

    [Fact]
    public void Progress_with_another_snapshot_does_not_move_a_transfer()
    {
        ScriptedRaft node = Sending(out _);
        Assert.Empty(node.From(3, new SnapshotProgress(3, Ahead, 100)).Requests);
        node.From(3, new SnapshotProgress(3, node.Raft.Snapshot, 100));
        Assert.Equal([100L, 200L], node.Requests.Cast<SnapshotRequest.Read>().Select(read => read.Offset));
    }

    [Fact]
    public void Snapshot_bytes_are_sent_only_by_the_leader_that_requested_them_and_only_for_the_current_transfer()
    {
        ScriptedRaft node = Sending(out SnapshotRequest.Read read);
        Assert.True(node.Raft.MaySendSnapshot(read, 0, node.Now));
        Assert.False(node.Raft.MaySendSnapshot(read with { Term = 2 }, 0, node.Now));
        Assert.False(node.Raft.MaySendSnapshot(read with { Peer = N2 }, 0, node.Now));
        Assert.False(node.Raft.MaySendSnapshot(read with { Snapshot = Ahead }, 0, node.Now));
        Assert.False(node.Wait(2000).Tick().Raft.MaySendSnapshot(read, 0, node.Now));
    }

    private static SnapshotId SnapshotAt(long term, long index) => new(At(term, index), 1000, 2);

    private static ScriptedRaft Receiving(SnapshotId snapshot, RaftSetup? setup = null) => Start(setup).From(2, new SnapshotChunk(2, snapshot, 0));

    private static ScriptedRaft Sending(out SnapshotRequest.Read question)
    {
        ScriptedRaft node = Start(new() { Compacted = 3 }).Win().Sync().From(3, new AppendRejected(3, 3, LogPosition.Origin, 0));
        question = Assert.IsType<SnapshotRequest.Read>(Assert.Single(node.Requests));
        return node;
    }

    private static ScriptedRaft Stored(ScriptedRaft node)
    {
        node.Raft.OnSnapshotStored(Ahead, 100, node.Now);
        return node.Pass();
    }

    private static ScriptedRaft NotAgreed(ScriptedRaft node, SnapshotId snapshot)
    {
        node.Raft.OnSnapshotNotAgreed(snapshot, node.Now);
        return node.Pass();
    }
}
