using DEngine.Core.Nodes;
using DEngine.Core.Stopping;
using DEngine.Core.Tests.Nodes;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Core.Tests.Stopping;

/// <summary>Stops a follower whose disk has not finished an entry yet. Each phase of the stop waits within its own limit.</summary>
public sealed class StopSequenceTests
{
    private readonly LoneNode _world = new();
    private readonly View _view = new();
    private readonly Node _node;
    private readonly StopSequence _stop;

    public StopSequenceTests()
    {
        _node = _world.Start(voters: 3);
        Entry[] entries = [new Entry(new LogPosition(1, 1), EntryKind.Noop, default)];
        var append = new AppendRequest(1, LogPosition.Origin, 0, 1, entries.Length);
        _node.Deliver(new NodeId(2), default, LoneNode.Frame(buffer => MessageEncoder.Write(buffer, append, new(entries))), At(1));
        _node.Pump(At(1));
        _stop = new StopSequence(_node, new StopLimits(Drain: At(100), HandOver: At(20), Disk: At(500)), _view);
    }

    [Fact]
    public void A_node_with_nothing_in_progress_stops_immediately()
    {
        _world.Persist(_node, At(2));
        Assert.True(_stop.Step(At(10)));
    }

    [Fact]
    public void A_stop_waits_until_everything_is_durable()
    {
        Assert.False(_stop.Step(At(10)));
        Assert.False(_stop.Step(At(300)));
        _world.Persist(_node, At(301));
        Assert.True(_stop.Step(At(301)));
        Assert.Equal(_node.Raft.LastTicket, _node.Raft.DurableTicket);
    }

    [Fact]
    public void A_stop_waits_for_work_in_progress()
    {
        _world.Persist(_node, At(2));
        _view.IsIdle = false;
        Assert.False(_stop.Step(At(10)));
        Assert.False(_stop.Step(At(108)));
        _view.IsIdle = true;
        Assert.True(_stop.Step(At(109)));
    }

    [Fact]
    public void The_disk_gets_its_full_limit_and_no_more_after_the_drain_has_used_up_its_own()
    {
        _view.IsIdle = false;
        Assert.False(_stop.Step(At(10)));
        Assert.False(_stop.Step(At(110)));
        Assert.False(_stop.Step(At(609)));
        Assert.True(_stop.Step(At(610)));
    }

    private static TimeSpan At(int milliseconds) => TimeSpan.FromMilliseconds(milliseconds);

    private sealed class View : IStopView
    {
        public bool IsIdle { get; set; } = true;

        public bool IsConnected(NodeId peer) => true;
    }
}
