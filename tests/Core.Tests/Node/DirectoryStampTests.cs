using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;

namespace DEngine.Core.Tests.Nodes;

/// <summary>A receiver checks a frame against its sender's directory stamp, so the stamp must be accurate for each frame (Z6).</summary>
public sealed class DirectoryStampTests
{
    private static readonly NodeId Leader = new(2);
    private static readonly HistoryId Formed = new(4, 5, 6);

    [Fact]
    public void The_response_to_the_entry_that_forms_a_nodes_lineage_is_stamped_with_that_lineage()
    {
        uint protects = (uint)new RaftOptions().ElectionTimeoutMin.TotalMilliseconds;
        var own = new DirectoryStamp(new NodeIdentity(1), new Incarnation(1, 1), default, ProtectsMs: protects)
        {
        };
        var world = new LoneNode();
        Node follower = world.Start(voters: 3, start => start with { Directory = own });
        Deliver(follower, buffer => MessageEncoder.Write(buffer, new Heartbeat(1, 0, 1)), At(10));
        world.Persist(follower, At(10));
        follower.Pump(At(10));
        Assert.All(world.SentAs, sent => Assert.Equal(own, sent));
        int before = world.SentAs.Count;
        Assert.NotEqual(0, before);

        var members = new Membership(new uint[] { 1, 2, 3 }.Select(id => new Member(new NodeId(id), MembershipRole.Voter)), history: Formed);
        var entry = new Entry(new LogPosition(1, 1), EntryKind.Membership, MembershipFormat.Write(members));
        Deliver(follower, buffer => MessageEncoder.Write(buffer, new AppendRequest(1, LogPosition.Origin, 0, 2, 1), new([entry])), At(20));
        world.Persist(follower, At(20));
        follower.Pump(At(20));
        Assert.True(world.SentAs.Count > before);
        Assert.All(world.SentAs.Skip(before), sent => Assert.Equal(own with { History = Formed }, sent));
    }

    private static void Deliver(Node node, Action<FrameBuffer> write, TimeSpan now)
    {
        node.Deliver(Leader, default, LoneNode.Frame(write), now);
        node.Pump(now);
    }

    private static TimeSpan At(int milliseconds) => TimeSpan.FromMilliseconds(milliseconds);
}
