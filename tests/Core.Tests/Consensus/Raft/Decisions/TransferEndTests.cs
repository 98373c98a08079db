using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Raft.Decisions.ScriptedRaft;

namespace DEngine.Core.Tests.Raft.Decisions;

/// <summary>
/// A leader restarts a snapshot transfer only if the follower stalls, or if the leader has dropped the file or the entries that follow it. It
/// reports the restarts that it causes itself. Each test begins when n3 has received 100 bytes of the snapshot.
/// </summary>
public sealed class TransferEndTests
{
    private readonly ScriptedRaft _leader;
    private readonly SnapshotId _sent;
    private readonly SnapshotRequest.Read[] _reads;

    public TransferEndTests()
    {
        var policy = new SnapshotPolicy { RetainedEntries = 0, ChunkBytes = 100, WindowBytes = 200, LogBytesMax = 1000 };
        var options = new RaftOptions { AppendEntriesMax = 1, InflightMessagesMax = 1 };
        _leader = Start(new() { Compacted = 3, Snapshots = policy, Options = options }).Win()
            .Sync().Accepted(2).From(3, new AppendRejected(3, 3, LogPosition.Origin, 0));
        _sent = _leader.Raft.Snapshot;
        Assert.True(_leader.Raft.MaySendSnapshot(Assert.IsType<SnapshotRequest.Read>(Assert.Single(_leader.Requests)), 0, _leader.Now));
        _reads = [.. _leader.From(3, new SnapshotProgress(3, _sent, 100)).Requests.Cast<SnapshotRequest.Read>()];
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_follower_stalls_only_on_bytes_that_the_leader_has_read_and_sent(bool areSent)
    {
        foreach (SnapshotRequest.Read read in areSent ? _reads : []) Assert.True(_leader.Raft.MaySendSnapshot(read, read.Length, _leader.Now));

        // The leader's transfer timeout is 40 s.
        for (int second = 0; second < 50; second++)
        {
            _leader.Wait(1000).Raft.OnSnapshotReadProgress(_leader.Now);
            _leader.Confirmed(3).Confirmed(2);
        }

        Assert.Equal(areSent ? null : _sent, _leader.Peer(3).Transfer?.Snapshot);
    }

    [Theory]
    [InlineData(1, false, false)]
    [InlineData(5000, false, true)]
    [InlineData(1, true, true)]
    public void A_leader_reports_once_that_it_has_dropped_the_entries_after_a_snapshot_in_transit(int written, bool isDiskShort, bool isDropped)
    {
        _leader.Raft.IsRoomShort = isDiskShort;
        SaveAfter(written);

        Assert.Equal(isDropped ? [new TransferRestarted(N3, isDiskShort)] : [], _leader.Events.OfType<TransferRestarted>());
        Assert.Empty(_leader.Pass().Events.OfType<TransferRestarted>());
    }

    [Fact]
    public void A_leader_reports_that_it_has_deleted_the_file_in_transit()
    {
        SaveAfter(1);

        Assert.False(_leader.Raft.MaySendSnapshot(_reads[0], 0, _leader.Now));

        Assert.Equal([new TransferRestarted(N3, IsDiskShort: false)], _leader.Pass().Events.OfType<TransferRestarted>());
    }

    [Fact]
    public void A_leader_reports_once_that_it_has_dropped_entries_that_a_follower_needs_after_its_new_snapshot()
    {
        // This is more than the leader sends without a response.
        for (int i = 0; i < 5; i++) _leader.Propose(1000).Sync().Accepted(2);
        _leader.From(3, new AppendAccepted(3, _sent.Last, 0));
        Assert.Null(_leader.Peer(3).Transfer);

        SaveAfter(1);

        Assert.Equal([new TransferRestarted(N3, IsDiskShort: false)], _leader.Events.OfType<TransferRestarted>());
        Assert.Empty(_leader.Pass().Events.OfType<TransferRestarted>());
    }

    private void SaveAfter(int writtenBytes)
    {
        _leader.Propose(writtenBytes).Sync().Accepted(2);
        _leader.Raft.OnSnapshotSaved(new SnapshotId(_leader.Raft.Log.Last, 1000, 2), _leader.Now);
        _leader.Raft.Compact(_leader.Raft.CommitIndex);
        _leader.Pass();
    }
}
