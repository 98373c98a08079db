using DEngine.Core.Snapshots;
using DEngine.Core.Witnesses;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Nodes.Scripted.ScriptedNode;

namespace DEngine.Core.Tests.Nodes.Scripted;

/// <summary>Covers snapshot transfers between a node's disk and its peers.</summary>
public sealed class NodeTransferTests
{
    private static readonly SnapshotId Given = new(new LogPosition(1, 5), 100, 0);

    [Fact]
    public void A_chunk_is_stored_once_and_the_progress_is_reported_to_the_leader()
    {
        ScriptedNode follower = Following();
        follower.Receive(2, new SnapshotChunk(1, Given, 10), new("chunk"u8));
        follower.PumpAndPersist();
        var store = Assert.IsType<SnapshotRequest.Store>(Assert.Single(follower.Requests));
        Assert.Equal((Given, 10L), (store.Snapshot, store.Offset));
        Assert.Equal("chunk"u8, store.Bytes.Span);
        follower.Node.OnSnapshot(new SnapshotResult.Stored(Given, 15), follower.Now);
        follower.Pump();
        Assert.Equal([(2, new SnapshotProgress(1, Given, 15))], follower.Take<SnapshotProgress>());
    }

    [Fact]
    public void A_received_snapshot_replaces_state_and_time_and_is_not_confirmed_by_a_majority()
    {
        ScriptedNode follower = Following(entries: 2);
        follower.Receive(2, new DigestNotice(1, 1, follower.DigestAt(1), ByMajority: true));
        follower.CauseDigestMismatch();
        follower.Install(Given.Last, time: TimeSpan.FromHours(1));
        Assert.Equal((5L, 5L, 0), (follower.Node.AppliedIndex, follower.Machine.PublishedIndex, follower.Machine.OpenRestores));
        Assert.Equal((TimeSpan.FromHours(1), 0L, 2L), (follower.Raft.ClusterTime, follower.Node.ConfirmedDigestIndex, follower.Node.DoubtIndex));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_received_snapshot_that_the_log_already_reaches_or_that_is_rejected_leaves_the_state_unchanged(bool isVouchedFor)
    {
        ScriptedNode follower = Following(entries: 1);
        follower.Append(4);
        follower.Install(Given.Last, isVouchedFor: isVouchedFor);
        Assert.Equal((1L, 0), (follower.Node.AppliedIndex, follower.Machine.OpenRestores));
        Assert.True(follower.Node.Gate.Admits(ReadConsistency.Eventual, follower.Now));
    }

    [Fact]
    public void A_snapshot_without_data_closes_the_gate_before_the_pass_ends()
    {
        ScriptedNode follower = Following(entries: 1, change: MayBeWitness);
        Assert.True(follower.Node.Gate.Admits(ReadConsistency.Eventual, follower.Now));
        follower.Install(Given.Last, lacksData: true);
        Assert.False(follower.Node.Gate.Admits(ReadConsistency.Eventual, follower.Now));
    }

    [Fact]
    public void A_discarded_snapshot_without_data_is_reported()
    {
        ScriptedNode follower = Following();
        follower.Receive(2, new SnapshotChunk(1, Given, 0));
        follower.Node.OnSnapshot(new SnapshotResult.NotAgreed(Given), follower.Now);
        follower.Pump();
        Assert.Equal(WitnessStage.NotAgreed, Assert.Single(follower.Events.OfType<WitnessEvent>()).Stage);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Bytes_that_were_read_are_sent_while_the_node_leads_and_released_either_way(bool stillLeads)
    {
        (ScriptedNode leader, SnapshotRequest.Read read) = Sending();
        if (!stillLeads) leader.Receive(2, new StaleTerm(2));
        SnapshotBytes bytes = SnapshotBytes.CopyOf("chunk"u8);
        leader.Node.OnSnapshot(new SnapshotResult.BytesRead(read, bytes), leader.Now);
        List<SentMessage> sent = leader.TakeWithAttachments<SnapshotChunk>();
        Assert.Equal(stillLeads ? [(3, new SnapshotChunk(1, read.Snapshot, 0))] : [], sent.Select(letter => (letter.To, (SnapshotChunk)letter.Message)));
        Assert.All(sent, letter => Assert.Equal("chunk"u8, letter.Bytes));
        Assert.Equal(0, bytes.Length);
    }

    [Fact]
    public void A_snapshot_that_is_found_corrupt_while_it_is_sent_is_replaced_and_its_read_ends()
    {
        (ScriptedNode leader, SnapshotRequest.Read read) = Sending();
        leader.Node.OnSnapshot(new SnapshotResult.Damaged(read, "garbage"), leader.Now);
        leader.Pump();
        Assert.Single(leader.TakeRequests<SaveRequest>());
        Assert.False(GivesUpOnDisk(leader, readGoesOn: false));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_leader_hands_over_for_a_long_read_only_if_the_read_makes_no_progress(bool goesOn) =>
        Assert.Equal(!goesOn, GivesUpOnDisk(Sending().Leader, goesOn));

    /// <summary>A leader that waits for its disk to read the five bytes of its snapshot for node 3.</summary>
    private static (ScriptedNode Leader, SnapshotRequest.Read Read) Sending()
    {
        var leader = new ScriptedNode(DefaultOptions with { Snapshots = new SnapshotPolicy { RetainedEntries = 0 } });
        leader.Elect();
        leader.Acknowledge(2);
        SnapshotId snapshot = leader.Save(bytes: 5);
        SnapshotRequest.Read question = Assert.Single(leader.TakeRequests<SnapshotRequest.Read>());
        leader.Node.OnSnapshot(new SnapshotResult.BytesRead(question, SnapshotBytes.Rent(0)), leader.Now);
        Assert.Single(leader.Take<SnapshotChunk>());
        leader.Receive(3, new SnapshotProgress(1, snapshot, 0));
        leader.Pump();
        return (leader, Assert.Single(leader.TakeRequests<SnapshotRequest.Read>()));
    }

    private static bool GivesUpOnDisk(ScriptedNode leader, bool readGoesOn)
    {
        for (int i = 0; i < 3; i++)
        {
            leader.Wait(DefaultOptions.Raft.ElectionTimeoutMax / 2);
            if (readGoesOn) leader.Node.OnSnapshot(new SnapshotResult.ReadGoesOn(), leader.Now);
            leader.Acknowledge(2);
        }

        return leader.Take<TimeoutNow>().Count > 0;
    }
}
