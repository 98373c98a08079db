using DEngine.Core.Identity;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Members;

public sealed class PeerConnectionsTests
{
    private static readonly NodeId Peer = new(2);
    private static readonly NodeIdentity Directory = new(7);
    private static readonly Incarnation Fifth = new(5, 50);

    private readonly PeerConnections<string> _connections = new();

    [Fact]
    public void A_new_connection_from_a_peer_replaces_its_previous_one()
    {
        Assert.Equal((true, ""), Add("first", new DirectoryStamp(Directory, Fifth, default)));
        Assert.Equal((true, "first"), Add("again", new DirectoryStamp(Directory, Fifth, new HistoryId(0, 1, 1))));
        Assert.Equal((true, "again"), Add("restarted", new DirectoryStamp(Directory, new Incarnation(6, 60), default, new PastLives(Fifth.Nonce))));
    }

    /// <summary>Both were started from the same image, so neither is the successor of the other, and each keeps reconnecting.</summary>
    [Fact]
    public void A_copy_of_a_directory_and_the_original_do_not_close_each_others_connections()
    {
        var original = new DirectoryStamp(Directory, new Incarnation(6, 60), default, new PastLives(Fifth.Nonce));
        DirectoryStamp copy = original with { Incarnation = new Incarnation(6, 61) };
        Assert.Equal((true, ""), Add("original", original));
        Assert.Equal((false, ""), Add("copy", copy));
        Assert.Equal((false, "original"), Add("original again", original));
        Assert.Equal((false, "copy"), Add("copy again", copy));
    }

    [Fact]
    public void Connections_from_a_stale_copy_or_another_directory_close_nothing()
    {
        Add("member", new DirectoryStamp(Directory, Fifth, default, new PastLives(40, 30)));
        Assert.Equal((false, ""), Add("older", new DirectoryStamp(Directory, new Incarnation(4, 40), default, new PastLives(30))));
        Assert.Equal((false, ""), Add("other", new DirectoryStamp(new NodeIdentity(8), new Incarnation(9, 90), default)));
    }

    [Fact]
    public void A_connection_that_has_ended_is_forgotten()
    {
        Add("first", new DirectoryStamp(Directory, Fifth, default));
        _connections.Remove(Peer, "first");
        _connections.Remove(Peer, "first");
        Assert.Equal((true, ""), Add("other", new DirectoryStamp(new NodeIdentity(8), Fifth, default)));
        Assert.Equal((true, ""), Add("of another peer", new DirectoryStamp(Directory, Fifth, default), new NodeId(3)));
    }

    private (bool IsOnly, string Over) Add(string connection, in DirectoryStamp stamp, NodeId? peer = null)
    {
        List<string> over = [];
        return (_connections.Add(peer ?? Peer, stamp, connection, over), string.Join(' ', over));
    }
}
