using DEngine.Core.StateMachine.Services;

namespace DEngine.Core.Tests.Calls;

/// <summary>Calls run side by side, and those that fail delay no other (U12).</summary>
public sealed class CallQueueTests
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private readonly Shop _shop = new();
    private readonly ServiceTest<Books> _test;
    private int _orders;

    public CallQueueTests() => (_test = ServiceTest.Of(_shop)).ReloadsState = false;

    [Fact]
    public void No_more_attempts_run_than_allowed_and_a_replaced_state_begins_none_twice()
    {
        CallQueue queue = QueueOf(concurrency: 3);
        Place(2);
        TriedCall[] running = Drain(queue, TimeSpan.Zero);
        _test.ReloadsState = true;
        Place(3);

        Assert.Equal(["invoice/0", "invoice/1", "invoice/2"], running.Concat(Drain(queue, TimeSpan.Zero)).Select(tried => tried.Call.Id.Key));
    }

    [Fact]
    public void Each_pause_is_twice_the_last_up_to_the_longest()
    {
        CallQueue queue = QueueOf(concurrency: 1);
        Place(1);
        List<double> pauses = [];
        for (TimeSpan now = TimeSpan.Zero; pauses.Count < 90; now = queue.RepeatAt!.Value)
        {
            queue.OnFailed(Assert.Single(Drain(queue, now)), "down", now);
            pauses.Add((queue.RepeatAt!.Value - now).TotalSeconds);
            Assert.Equal(pauses.Count >= 5, queue.FindStuck(TimeSpan.MinValue) is not null);
        }

        Assert.Equal([0.1, 0.2, 0.4, 0.8], pauses[..4]);
        Assert.Equal(30, pauses[^1]);
    }

    [Theory]
    [InlineData(2)]
    [InlineData(16)]
    public void Repeats_that_hang_leave_a_place_for_a_new_call(int concurrency)
    {
        CallQueue queue = QueueOf(concurrency);
        FailAll(queue, calls: 50);
        Assert.NotEmpty(Drain(queue, Hour));
        Place(1);
        Assert.Equal("invoice/50", Assert.Single(Drain(queue, Hour)).Call.Id.Key);
    }

    [Fact]
    public void A_stream_of_new_calls_does_not_starve_a_repeat()
    {
        CallQueue queue = QueueOf(concurrency: 1);
        FailAll(queue, calls: 1);
        Place(10);
        TriedCall first = Assert.Single(Drain(queue, Hour));
        queue.OnEnded(first);
        Assert.Contains("invoice/0", Drain(queue, Hour).Append(first).Select(tried => tried.Call.Id.Key));
    }

    [Fact]
    public void A_system_that_is_down_gets_one_repeat_at_a_time_and_all_of_them_after_the_first_success()
    {
        CallQueue queue = QueueOf(concurrency: 100);
        FailAll(queue, calls: 300);
        TriedCall probe = Assert.Single(Drain(queue, Hour));
        Assert.NotNull(queue.FindStuck(TimeSpan.MinValue));
        queue.OnEnded(probe);
        Assert.Equal(75, Drain(queue, Hour).Length);
    }

    [Fact]
    public void After_a_change_of_leader_old_calls_that_hang_delay_neither_the_newest_nor_a_new_one()
    {
        Place(300);
        CallQueue queue = QueueOf(concurrency: 16);
        Assert.Equal("invoice/299", Drain(queue, Hour)[0].Call.Id.Key);
        Place(1);
        Assert.Equal("invoice/300", Assert.Single(Drain(queue, Hour)).Call.Id.Key);
    }

    [Fact]
    public void A_call_that_has_failed_once_is_repeated_before_those_that_always_fail()
    {
        CallQueue queue = QueueOf(concurrency: 4);
        FailAll(queue, calls: 300);
        FailAll(queue, calls: 1);
        Assert.Equal("invoice/300", Assert.Single(Drain(queue, Hour)).Call.Id.Key);
    }

    [Fact]
    public void A_call_that_was_given_up_is_not_repeated()
    {
        CallQueue queue = QueueOf(concurrency: 4);
        FailAll(queue, calls: 2);
        _test.GiveUp("invoice/0");
        Assert.Equal("invoice/1", Assert.Single(Drain(queue, Hour)).Call.Id.Key);
    }

    private static TriedCall[] Drain(CallQueue queue, TimeSpan now)
    {
        List<TriedCall> begun = [];
        while (queue.Next(now) is { } tried) begun.Add(tried);
        return [.. begun];
    }

    private CallQueue QueueOf(int concurrency) => new(((IServiceHolder)_shop).Service, nameof(Charge), concurrency, RetryPauses.Default);

    private void Place(int count)
    {
        for (; count > 0; count--) _test.Send(new Order(_orders++));
    }

    private void FailAll(CallQueue queue, int calls)
    {
        Place(calls);
        while (queue.Next(TimeSpan.Zero) is { } tried) queue.OnFailed(tried, "down", TimeSpan.Zero);
    }
}
