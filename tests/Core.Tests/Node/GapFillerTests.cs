using DEngine.Core.Log;
using DEngine.Core.Nodes;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Core.Tests.Nodes;

/// <summary>Covers a node whose log has a gap, and the messages that it receives meanwhile (Y5).</summary>
public sealed class GapFillerTests
{
    private static readonly NodeId Leader = new(2);
    private static readonly NodeId Other = new(3);

    [Fact]
    public void A_repair_response_closes_the_gap()
    {
        var world = new LoneNode();
        Node node = Corrupted(world);
        Respond(node);
        Assert.Equal("1:1 1:2 1:3 1:4 1:5", Positions(node));
        Assert.False(node.Raft.IsRecovering);
    }

    /// <summary>The leader's entries now take precedence, because other nodes may already rely on this node holding them.</summary>
    [Fact]
    public void A_repair_response_changes_nothing_once_a_leader_has_begun_to_send_the_rest()
    {
        var world = new LoneNode();
        Node node = Corrupted(world);
        Entry[] given = [Entry(2, 3)];
        var append = new AppendRequest(2, new LogPosition(1, 2), 0, 1, given.Length);
        node.Deliver(Leader, default, LoneNode.Frame(buffer => MessageEncoder.Write(buffer, append, new(given))), TimeSpan.Zero);
        Respond(node);
        node.Pump(TimeSpan.Zero);
        world.Persist(node, TimeSpan.Zero);
        Respond(node);
        node.Pump(TimeSpan.Zero);
        Assert.Equal("1:1 1:2 2:3", Positions(node));
        Assert.True(node.Raft.IsRecovering);
    }

    /// <summary>
    /// Entry 3:2 had replaced 2:2 and is lost, so the log ends with 2:2 again. A later leader has 2:2 too, and counts on it when this node has matched it.
    /// </summary>
    [Fact]
    public void A_repair_response_does_not_replace_entries_that_the_leader_has_matched()
    {
        var world = new LoneNode();
        Node node = world.Start(3, start =>
        {
            start.Log.Append(Entry(1, 1));
            start.Log.Append(Entry(2, 2));
            return start with { HardState = new HardState(3, NodeId.None), Recovery = RecoveryReason.Damaged, Pieces = [[Entry(3, 3)]], MayBeFilled = true };
        });
        Entry[] given = [Entry(2, 2)];
        var append = new AppendRequest(4, new LogPosition(1, 1), 0, 1, given.Length);
        node.Deliver(Leader, default, LoneNode.Frame(buffer => MessageEncoder.Write(buffer, append, new(given))), TimeSpan.Zero);
        Entry[] lost = [Entry(3, 2)];
        var response = new FillAnswer(new LogPosition(3, 3), new LogPosition(1, 1), lost.Length);
        node.Deliver(Other, default, LoneNode.Frame(buffer => MessageEncoder.Write(buffer, response, new(lost))), TimeSpan.Zero);
        node.Pump(TimeSpan.Zero);
        world.Persist(node, TimeSpan.Zero);
        node.Deliver(Leader, default, LoneNode.Frame(buffer => MessageEncoder.Write(buffer, new Heartbeat(4, 2, 2))), TimeSpan.Zero);
        node.Pump(TimeSpan.Zero);
        Assert.Equal("1:1 2:2, 2 committed", $"{Positions(node)}, {node.Raft.CommitIndex} committed");
        Assert.True(node.Raft.IsRecovering);
    }

    /// <summary>Entries 3 and 4 of five are lost.</summary>
    private static Node Corrupted(LoneNode world) => world.Start(3, start =>
    {
        start.Log.Append(Entry(1, 1));
        start.Log.Append(Entry(1, 2));
        return start with { HardState = new HardState(1, NodeId.None), Recovery = RecoveryReason.Damaged, Pieces = [[Entry(1, 5)]], MayBeFilled = true };
    });

    private static void Respond(Node node)
    {
        Entry[] entries = [Entry(1, 3), Entry(1, 4)];
        var response = new FillAnswer(new LogPosition(1, 5), new LogPosition(1, 2), entries.Length);
        node.Deliver(Other, default, LoneNode.Frame(buffer => MessageEncoder.Write(buffer, response, new(entries))), TimeSpan.Zero);
    }

    private static string Positions(Node node) =>
        string.Join(' ', Enumerable.Range(1, (int)node.Raft.Log.LastIndex).Select(index => node.Raft.Log[index].Position));

    private static Entry Entry(long term, long index) => new(new LogPosition(term, index), EntryKind.Noop, default);
}
