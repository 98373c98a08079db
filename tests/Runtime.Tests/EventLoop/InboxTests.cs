using DEngine.Core.EventLoop;
using DEngine.Protocol.Client;
using DEngine.Protocol.Primitives;
using DEngine.Runtime.EventLoop;
using DEngine.Threads;

namespace DEngine.Runtime.Tests.EventLoop;

public sealed class InboxTests
{
    private readonly InboxItem[] _output = new InboxItem[8];

    [Fact]
    public void Items_come_out_in_the_order_in_which_they_came()
    {
        var inbox = new Inbox<RealThreads>(100, 1000);
        for (long ticket = 1; ticket <= 10; ticket++) Assert.True(inbox.Post(InboxItem.Persisted(ticket)));
        Assert.Equal(8, inbox.Take(_output, TimeSpan.Zero));
        Assert.Equal([1, 2, 3, 4, 5, 6, 7, 8], _output.Select(item => (long)item.Id));
        Assert.Equal(2, inbox.Take(_output, TimeSpan.Zero));
    }

    [Fact]
    public void A_disk_completion_that_no_one_waits_for_does_not_count_as_lag_and_is_taken_with_the_next_item()
    {
        var inbox = new Inbox<RealThreads>(100, 1000) { WakesForDisk = false };
        inbox.Post(InboxItem.Persisted(1));
        Assert.Equal(new InboxLoad(1, 0, TimeSpan.Zero), inbox.Load);
        inbox.TryPost(Frames(1));
        Assert.Equal(2, inbox.Take(_output, TimeSpan.Zero));
    }

    [Fact]
    public async Task A_full_inbox_rejects_items_and_signals_when_it_has_capacity_again()
    {
        var inbox = new Inbox<RealThreads>(1000, 100);
        Assert.Equal(PostResult.Accepted, inbox.TryPost(Frames(500)));
        Assert.Equal(PostResult.Full, inbox.TryPost(Frames(1)));
        Task capacity = inbox.WaitForCapacityAsync();
        Assert.False(capacity.IsCompleted);
        inbox.Take(_output, TimeSpan.Zero);
        await capacity.WaitAsync(TestWait.Long);
        Assert.Equal(PostResult.Accepted, inbox.TryPost(Frames(60)));
        Assert.Equal(PostResult.Full, inbox.TryPost(Frames(60)));
        Assert.True(inbox.Post(InboxItem.Persisted(1)));
    }

    [Fact]
    public void Clients_are_limited_by_bytes_and_count_and_take_nothing_from_peers()
    {
        var inbox = new Inbox<RealThreads>(2, 100);
        PostResult Write(int bytes) => inbox.TryPost(InboxItem.Operation(new OperationWaiter(), new CommandBuffer(new byte[bytes]), default));
        Assert.Equal([PostResult.Accepted, PostResult.Full, PostResult.Accepted, PostResult.Full], [Write(60), Write(60), Write(30), Write(30)]);
        Assert.Equal(PostResult.Accepted, inbox.TryPost(Frames(100)));
        Assert.Equal(PostResult.Accepted, inbox.TryPost(Frames(10)));
    }

    /// <summary>A frame keeps its entire array from being reused.</summary>
    [Fact]
    public void Frames_count_with_the_size_of_the_array_that_they_hold()
    {
        var inbox = new Inbox<RealThreads>(1000, 100);
        Assert.Equal(PostResult.Accepted, inbox.TryPost(InboxItem.PeerFrames(new NodeId(1), default, new byte[60], 1)));
        Assert.Equal(PostResult.Full, inbox.TryPost(InboxItem.PeerFrames(new NodeId(1), default, new byte[60], 1)));
    }

    [Fact]
    public async Task A_closed_inbox_rejects_new_items_wakes_all_waiters_and_returns_its_remaining_items()
    {
        var inbox = new Inbox<RealThreads>(1, 100);
        Assert.Equal(PostResult.Accepted, inbox.TryPost(Frames(10)));
        Task capacity = inbox.WaitForCapacityAsync();
        inbox.Close();
        await capacity.WaitAsync(TestWait.Long);
        Assert.Equal(PostResult.Closed, inbox.TryPost(Frames(1)));
        Assert.False(inbox.Post(InboxItem.Persisted(1)));
        Assert.Equal(1, inbox.Take(_output, TimeSpan.FromDays(1)));
        Assert.Equal(0, inbox.Take(_output, TimeSpan.FromDays(1)));
    }

    [Fact]
    public async Task The_consumer_wakes_when_an_item_arrives()
    {
        var inbox = new Inbox<RealThreads>(10, 100);
        var taken = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
        var consumer = new Thread(() => taken.SetResult(inbox.Take(_output, TimeSpan.FromDays(1)))) { IsBackground = true };
        consumer.Start();
        await TestWait.UntilAsync(() => consumer.ThreadState.HasFlag(ThreadState.WaitSleepJoin));
        inbox.Post(InboxItem.Persisted(1));
        Assert.Equal(1, await taken.Task.WaitAsync(TestWait.Long));
    }

    private static InboxItem Frames(int length) => InboxItem.PeerFrames(new NodeId(1), default, new byte[length], length);
}
