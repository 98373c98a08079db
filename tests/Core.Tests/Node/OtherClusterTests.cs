using DEngine.Core.Identity;
using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Core.Tests.Nodes;

/// <summary>
/// Covers a node whose log says that it is the only member, while its configuration file lists other nodes. Those nodes may have formed
/// another cluster, in which case this node must stop serving (Z6).
/// </summary>
public sealed class OtherClusterTests
{
    private static readonly HistoryId Own = new(0, 1, 1);
    private static readonly DirectoryStamp Other = new(new NodeIdentity(2), new Incarnation(1, 1), new HistoryId(0, 2, 2));

    private readonly LoneNode _world = new();
    private TimeSpan _now = TimeSpan.FromSeconds(1);
    private ulong _tokens;

    [Fact]
    public void A_lone_node_serves_until_both_others_form_one_cluster_and_again_when_one_has_been_emptied()
    {
        Node node = StartAlone(listed: 3);
        Assert.True(Serves(node));
        SendHandshake(node, 2, Other);
        Assert.True(Serves(node));
        SendHandshake(node, 3, Other with { History = new HistoryId(0, 3, 3) });
        Assert.True(Serves(node));

        SendHandshake(node, 3, Other);
        Assert.Equal(DirectoryStatus.OtherCluster, node.Raft.Standing);
        Assert.False(Serves(node));
        Assert.True(node.Gate.Admits(ReadConsistency.Eventual, _now));
        PassElections(node);
        Assert.False(Serves(node));

        SendHandshake(node, 2, Other with { History = HistoryId.None });
        Assert.Equal(DirectoryStatus.Member, node.Raft.Standing);
        PassElections(node);
        Assert.True(Serves(node));
    }

    /// <summary>The last intact copy of a two-node cluster records that it is alone while the other node is being replaced.</summary>
    [Fact]
    public void A_lone_node_with_two_listed_nodes_keeps_serving_whatever_the_other_reports()
    {
        Node node = StartAlone(listed: 2);
        SendHandshake(node, 2, Other);
        PassElections(node);
        Assert.True(Serves(node));
    }

    [Fact]
    public void Frames_reveal_another_cluster_as_handshakes_do()
    {
        Node node = StartAlone(listed: 3);
        byte[] frame = LoneNode.Frame(buffer => MessageEncoder.Write(buffer, new Heartbeat(9, 0, 1)));
        foreach (uint peer in (uint[])[2, 3]) node.Deliver(new NodeId(peer), Other, frame, _now);
        node.Pump(_now);
        Assert.False(Serves(node));
        Assert.True(node.Raft.Term < 9);
    }

    private Node StartAlone(uint listed)
    {
        var log = new RaftLog();
        var alone = new Membership([new Member(new NodeId(1), MembershipRole.Voter) { Identity = new NodeIdentity(1) }], history: Own);
        log.Append(new Entry(new LogPosition(1, 1), EntryKind.Membership, MembershipFormat.Write(alone)));
        Node node = _world.Start(listed, start => start with
        {
            Log = log,
            HardState = new HardState(1, new NodeId(1)),
            Directory = new DirectoryStamp(new NodeIdentity(1), new Incarnation(2, 2), Own),
        });
        PassElections(node);
        return node;
    }

    private void SendHandshake(Node node, uint peer, DirectoryStamp reported)
    {
        node.OnGreeting(new NodeId(peer), reported, _now);
        node.Pump(_now);
    }

    private void PassElections(Node node)
    {
        for (int i = 0; i < 50; i++)
        {
            _now += TimeSpan.FromMilliseconds(100);
            node.Tick(_now);
            node.Pump(_now);
            _world.Persist(node, _now);
        }
    }

    /// <summary>Returns whether the node serves a write, a linearizable read and a lease read, and asserts that it serves all or none.</summary>
    private bool Serves(Node node)
    {
        _world.Commands.Clear();
        _world.Reads.Clear();
        node.SubmitCommand(++_tokens, EntryKind.RegisterSession, default, _now);
        node.SubmitRead(++_tokens, ReadConsistency.Linearizable);
        node.SubmitRead(++_tokens, ReadConsistency.Lease);
        node.Pump(_now);
        _world.Persist(node, _now);
        node.Pump(_now);
        bool serves = node.Gate.Admits(ReadConsistency.Lease, _now);
        Assert.Equal(serves ? CommandStatus.Applied : CommandStatus.NoLeader, Assert.Single(_world.Commands).Status);
        Assert.Equal(2, _world.Reads.Count);
        Assert.All(_world.Reads, read => Assert.Equal(serves ? ReadStatus.Ready : ReadStatus.NoLeader, read.Status));
        return serves;
    }
}
