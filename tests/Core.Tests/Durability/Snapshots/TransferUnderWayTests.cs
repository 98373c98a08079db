using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Snapshots;

/// <summary>A leader keeps a longer log while a snapshot is being sent, and only then.</summary>
public sealed class TransferUnderWayTests
{
    [Fact]
    public void A_snapshot_is_being_sent_from_when_a_peer_has_some_of_it_until_the_peer_falls_silent()
    {
        var options = new RaftOptions();
        var progress = new ProgressTracker(new NodeId(1), options);
        progress.Update(new Membership(new NodeId(1), new NodeId(2)), 0, lastIndex: 10, round: 0, keepsDeparted: false, TimeSpan.Zero);
        Assert.False(progress.IsSendingSnapshot(TimeSpan.Zero));
        PeerProgress peer = progress.Find(new NodeId(2))!;
        peer.BeginTransfer(new SnapshotId(new LogPosition(1, 9), Bytes: 100, Checksum: 0));
        Assert.False(progress.IsSendingSnapshot(TimeSpan.Zero));
        peer.Transfer!.OnProgress(nextOffset: 1, TimeSpan.Zero);
        Assert.True(progress.IsSendingSnapshot(TimeSpan.Zero));
        Assert.False(progress.IsSendingSnapshot(options.ElectionTimeoutMax));
    }
}
