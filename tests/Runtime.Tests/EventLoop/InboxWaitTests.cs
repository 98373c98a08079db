using DEngine.Core.EventLoop;
using DEngine.Protocol.Client;
using DEngine.Protocol.Primitives;
using DEngine.Runtime.EventLoop;
using DEngine.Runtime.Tests.Threads;

namespace DEngine.Runtime.Tests.EventLoop;

/// <summary>When the inbox waits and wakes, and its limits to the byte.</summary>
public sealed class InboxWaitTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly Inbox<ScriptedThreads> _inbox = new(itemsMax: 10, bytesMax: 100);
    private readonly InboxItem[] _output = new InboxItem[4];

    [Fact]
    public void The_loop_waits_only_if_the_inbox_is_empty_and_open_and_the_timeout_is_not_zero()
    {
        ScriptedThreads.Script script = ScriptedThreads.Begin();
        Assert.Equal(0, _inbox.Take(_output, TimeSpan.Zero));
        _inbox.Post(InboxItem.Persisted(1));
        Assert.False(_inbox.IsEmpty);
        Assert.Equal(1, _inbox.Take(_output, Second));
        Assert.True(_inbox.IsEmpty);
        Assert.Empty(script.Waits);

        script.Meanwhile.Enqueue(() => _inbox.Post(InboxItem.Persisted(2)));
        script.Meanwhile.Enqueue(_inbox.Close);
        Assert.Equal([1, 0, 0], [_inbox.Take(_output, Second), _inbox.Take(_output, Second), _inbox.Take(_output, Second)]);
        Assert.Equal([Second, Second], script.Waits);
        Assert.Equal(2, script.Wakes);
    }

    [Theory]
    [InlineData(60, 40, PostResult.Accepted)]
    [InlineData(60, 41, PostResult.Full)]
    [InlineData(100, 10, PostResult.Accepted)]
    [InlineData(100, 11, PostResult.Full)]
    [InlineData(0, 500, PostResult.Accepted)]
    internal void Bytes_are_limited_except_for_the_first_item_and_short_items(int first, int second, PostResult expected)
    {
        ScriptedThreads.Begin();
        for (int round = 0; round < 2; round++)
        {
            Assert.Equal([PostResult.Accepted, expected], [_inbox.TryPost(Frames(first)), _inbox.TryPost(Frames(second))]);
            _inbox.Take(_output, TimeSpan.Zero);
        }
    }

    [Fact]
    public void A_peer_waits_for_capacity_only_when_frames_fill_the_inbox_and_can_wait_again_after_each_take()
    {
        ScriptedThreads.Begin();
        _inbox.TryPost(InboxItem.Operation(new OperationWaiter(), new CommandBuffer(new byte[100]), default));
        Assert.True(_inbox.WaitForCapacityAsync().IsCompleted);
        for (int round = 0; round < 2; round++)
        {
            _inbox.TryPost(Frames(100));
            Task[] waiting = [_inbox.WaitForCapacityAsync(), _inbox.WaitForCapacityAsync()];
            Assert.DoesNotContain(waiting, task => task.IsCompleted);
            _inbox.Take(_output, TimeSpan.Zero);
            Assert.All(waiting, task => Assert.True(task.IsCompleted));
        }
    }

    [Fact]
    public void No_peer_waits_on_a_closed_inbox()
    {
        ScriptedThreads.Begin();
        _inbox.TryPost(Frames(100));
        Task before = _inbox.WaitForCapacityAsync();
        _inbox.Close();
        _inbox.Close();
        Assert.True(before.IsCompleted && _inbox.WaitForCapacityAsync().IsCompleted);
    }

    [Fact]
    public void The_lag_is_the_time_in_which_something_has_waited()
    {
        ScriptedThreads.Begin();
        _inbox.Take(_output, TimeSpan.Zero);
        Assert.Equal(new InboxLoad(0, 0, TimeSpan.Zero), _inbox.Load);

        var outer = System.Diagnostics.Stopwatch.StartNew();
        _inbox.Post(InboxItem.Persisted(1));
        var inner = System.Diagnostics.Stopwatch.StartNew();
        SpinWait.SpinUntil(() => inner.Elapsed > TimeSpan.FromMilliseconds(2));
        for (int i = 0; i < _output.Length; i++) _inbox.Post(InboxItem.Persisted(2));
        TimeSpan waited = inner.Elapsed;
        InboxLoad full = _inbox.Load;
        Assert.Equal((_output.Length + 1, 0L), (full.Length, full.Batches));
        Assert.InRange(full.Lag, waited, outer.Elapsed);

        _inbox.Take(_output, TimeSpan.Zero);
        _inbox.Take(_output, TimeSpan.Zero);
        TimeSpan all = outer.Elapsed;
        InboxLoad empty = _inbox.Load;
        Assert.Equal((0, 2L), (empty.Length, empty.Batches));
        Assert.InRange(empty.Lag, waited, all);
        Assert.Equal(empty, _inbox.Load);
    }

    private static InboxItem Frames(int length) => InboxItem.PeerFrames(new NodeId(1), default, new byte[length], length);
}
