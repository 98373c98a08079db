using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Scrub;
using DEngine.Core.Snapshots;
using DEngine.Core.Tests.Nodes;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Core.Tests.Snapshots;

/// <summary>A snapshot that a node does not install changes neither the node's pending work nor its role (Y4, W1).</summary>
public sealed class RejectedSnapshotTests
{
    private static readonly SnapshotId Sent = new(new LogPosition(1, 20), 100, 7);

    private readonly List<SnapshotRequest> _requests = [];

    /// <summary>No leader of this term has sent the other snapshot, so it is rejected. Whether it is also corrupt does not matter.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_corrupt_snapshot_is_still_replaced_when_a_received_one_is_rejected(bool isOtherCorrupted)
    {
        Node node = Start(start => LoneNode.AfterSnapshot(start, 10));
        node.OnSnapshot(CorruptionFound(node.Raft.Snapshot), TimeSpan.Zero);
        node.OnSnapshot(new SnapshotResult.Received(Sent, node.BeginRestore()), TimeSpan.Zero);
        if (isOtherCorrupted) node.OnSnapshot(CorruptionFound(Sent), TimeSpan.Zero);
        node.Pump(TimeSpan.Zero);
        Assert.Contains(new SnapshotRequest.Remove(Sent), _requests);
        using SnapshotCapture capture = Assert.Single(_requests.OfType<SaveRequest>()).Capture;
        Assert.Equal(10, capture.Last.Index);
    }

    [Theory]
    [InlineData(MemberAttributes.None)]
    [InlineData(MemberAttributes.Witness)]
    internal void Only_a_witness_lets_its_disk_keep_a_snapshot_without_data(MemberAttributes attributes)
    {
        var own = new Member(new NodeId(1), MembershipRole.Voter, Attributes: attributes);
        Member[] members = [own, new(new NodeId(2), MembershipRole.Voter), new(new NodeId(3), MembershipRole.Voter)];
        Node node = Start(start => start with { Listed = new Membership(members) });
        byte[] frame = LoneNode.Frame(buffer => MessageEncoder.Write(buffer, new SnapshotChunk(1, Sent, 0), new(new byte[100])));
        node.Deliver(new NodeId(2), default, frame, TimeSpan.Zero);
        node.Pump(TimeSpan.Zero);
        Assert.Equal(own.IsWitness, Assert.IsType<SnapshotRequest.Store>(Assert.Single(_requests)).MayLackData);
    }

    private static SnapshotResult.Scrubbed CorruptionFound(SnapshotId snapshot) => new(new ScrubStep(1, EndsPass: false, DamagedSnapshot: snapshot));

    private Node Start(Func<NodeStart, NodeStart> change) => new LoneNode { OnSnapshotRequest = _requests.Add }.Start(voters: 3, change);
}
