using DEngine.Core.Nodes;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Core.Tests.Nodes;

/// <summary>Covers which terms a node accepts (M2).</summary>
public sealed class TermLimitTests
{
    private const long Century = 1L << 32;

    private static readonly NodeId Leader = new(2);
    private static readonly DirectoryStamp Formed = new(new NodeIdentity(7), new Incarnation(1, 1), new HistoryId(0, 5, 6));
    private static readonly DirectoryStamp New = new(new NodeIdentity(8), new Incarnation(1, 1), default);

    [Fact]
    public void A_new_directory_joins_a_cluster_that_is_many_terms_ahead()
    {
        Assert.Equal(3 * Century, TermAfter(Century * 3, own: New, sender: Formed));
        Assert.Equal(0, TermAfter(1L << 47 | 1, own: New, sender: Formed));
    }

    [Fact]
    public void A_new_directory_rejects_a_huge_term_jump_from_another_new_directory() => Assert.Equal(0, TermAfter(Century + 1, own: New, sender: New));

    [Fact]
    public void A_member_rejects_a_huge_term_jump()
    {
        Assert.Equal(0, TermAfter(Century + 1, own: Formed, sender: Formed));
        Assert.Equal(Century, TermAfter(Century, own: Formed, sender: Formed));
    }

    private static long TermAfter(long term, DirectoryStamp own, DirectoryStamp sender)
    {
        var world = new LoneNode { Rejected = [] };
        Node node = world.Start(voters: 3, start => start with { Directory = own with { Directory = new NodeIdentity(1) } });
        node.Deliver(Leader, sender, LoneNode.Frame(buffer => MessageEncoder.Write(buffer, new Heartbeat(term, 0, 1))), default);
        Assert.Equal(node.Raft.Term == 0 ? 1 : 0, world.Rejected.Count);
        return node.Raft.Term;
    }
}
