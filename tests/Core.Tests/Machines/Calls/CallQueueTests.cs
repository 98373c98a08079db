using DEngine.Core.StateMachine.Services;

namespace DEngine.Core.Tests.Calls;

/// <summary>
/// A call is a request that a replicated service makes to an external system, and its outcome is then written to the log. Calls run
/// concurrently, none starves, and an outcome that the log rejects is kept and proposed again (U12). An inherited call is one that was
/// already pending when the node became leader.
/// </summary>
public sealed class CallQueueTests
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private readonly Shop _shop = new();
    private readonly ServiceTest<Books> _test;
    private int _orders;

    public CallQueueTests() => (_test = ServiceTest.Of(_shop)).ReloadsState = false;

    private ServiceCore Service => ((IServiceHolder)_shop).Service;

    [Fact]
    public void No_more_attempts_run_than_allowed_and_a_replaced_state_begins_none_twice()
    {
        CallQueue queue = QueueOf(concurrency: 3);
        PlaceOrders(2);
        TriedCall[] running = Drain(queue, TimeSpan.Zero);
        _test.ReloadsState = true;
        PlaceOrders(3);

        Assert.Equal(["invoice/0", "invoice/1", "invoice/2"], running.Concat(Drain(queue, TimeSpan.Zero)).Select(tried => tried.Call.Id.Key));
    }

    [Fact]
    public void Each_pause_is_twice_the_last_up_to_the_longest()
    {
        CallQueue queue = QueueOf(concurrency: 1);
        PlaceOrders(1);
        List<double> pauses = [];
        for (TimeSpan now = TimeSpan.Zero; pauses.Count < 90; now = queue.RetryAt!.Value)
        {
            queue.OnFailed(Assert.Single(Drain(queue, now)), "down", now);
            pauses.Add((queue.RetryAt!.Value - now).TotalSeconds);
            Assert.Equal(pauses.Count >= 5, queue.FindFailing() is not null);
        }

        Assert.Equal([0.1, 0.2, 0.4, 0.8], pauses[..4]);
        Assert.Equal(30, pauses[^1]);
    }

    [Theory]
    [InlineData(2)]
    [InlineData(16)]
    public void Retries_that_hang_leave_a_slot_for_a_new_call(int concurrency)
    {
        CallQueue queue = QueueOf(concurrency);
        FailAll(queue, calls: 50);
        Assert.NotEmpty(Drain(queue, Hour));
        PlaceOrders(1);
        Assert.Equal("invoice/50", Assert.Single(Drain(queue, Hour)).Call.Id.Key);
    }

    [Fact]
    public void A_stream_of_new_calls_does_not_starve_a_retry()
    {
        CallQueue queue = QueueOf(concurrency: 1);
        FailAll(queue, calls: 1);
        PlaceOrders(10);
        TriedCall first = Assert.Single(Drain(queue, Hour));
        Respond(queue, first);
        Assert.Contains("invoice/0", Drain(queue, Hour).Append(first).Select(tried => tried.Call.Id.Key));
    }

    [Fact]
    public void A_system_that_is_down_gets_one_retry_at_a_time_and_concurrent_retries_after_the_first_success()
    {
        CallQueue queue = QueueOf(concurrency: 100);
        FailAll(queue, calls: 300);
        TriedCall probe = Assert.Single(Drain(queue, Hour));
        Assert.NotNull(queue.FindFailing());
        Respond(queue, probe);
        Assert.Equal(75, Drain(queue, Hour).Length);
    }

    [Fact]
    public void After_a_change_of_leader_old_calls_that_hang_delay_neither_the_newest_nor_a_new_one()
    {
        PlaceOrders(300);
        CallQueue queue = QueueOf(concurrency: 16);
        Assert.Equal("invoice/299", Drain(queue, Hour)[0].Call.Id.Key);
        PlaceOrders(1);
        Assert.Equal("invoice/300", Assert.Single(Drain(queue, Hour)).Call.Id.Key);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_retry_starts_after_its_own_pause_whether_inherited_calls_fail_or_hang(bool inheritedCallsHang)
    {
        PlaceOrders(3_000);
        CallQueue queue = QueueOf(concurrency: 16);
        while (queue.Next(Hour) is { } inherited)
        {
            if (!inheritedCallsHang) queue.OnFailed(inherited, "down", Hour);
        }

        PlaceOrders(1);
        TimeSpan now = Hour;
        for (int failures = 1; failures <= 12; failures++)
        {
            queue.OnFailed(Assert.Single(Drain(queue, now), tried => tried.Call.Id.Key == "invoice/3000"), "down", now);
            now += RetryBackoff.Default.After(failures);
        }
    }

    [Fact]
    public void Retries_of_newer_calls_do_not_starve_an_inherited_call()
    {
        PlaceOrders(1);
        CallQueue queue = QueueOf(concurrency: 1);
        FailAll(queue, calls: 10);
        List<string> retried = [];
        for (int turn = 0; turn < 2; turn++)
        {
            TriedCall tried = Assert.Single(Drain(queue, Hour));
            retried.Add(tried.Call.Id.Key);
            queue.OnFailed(tried, "down", Hour);
        }

        Assert.Contains("invoice/0", retried);
    }

    [Fact]
    public void An_inherited_call_ends_one_minute_after_its_deadline_and_delays_no_newer_call_that_is_due_first()
    {
        PlaceOrders(1);
        BeginTerm();
        _test.Advance(TimeSpan.FromSeconds(10));
        PlaceOrders(1);
        _test.Advance(Shop.CallTimeout + TimeSpan.FromSeconds(49));
        Assert.Equal(["1 Unknown"], _test.State.Results);

        BeginTerm();
        _test.Advance(TimeSpan.FromSeconds(2));
        Assert.Equal(["1 Unknown", "0 Unknown"], _test.State.Results);
    }

    [Fact]
    public void A_node_that_is_elected_again_keeps_its_outcome_past_the_grace_period()
    {
        CallQueue queue = QueueOf(concurrency: 1);
        PlaceOrders(2);
        Reject(queue, Assert.Single(Drain(queue, TimeSpan.Zero)));
        queue.Close();
        BeginTerm();
        _test.Advance(Shop.CallTimeout * 3);
        queue = QueueOf(concurrency: 1);
        _test.Advance(Shop.CallTimeout);

        Assert.Equal(["1 Unknown"], _test.State.Results);
        Assert.Equal("invoice/0", queue.NextOffer(Hour)?.Call.Id.Key);
    }

    [Fact]
    public void A_call_that_has_failed_once_is_retried_before_those_that_always_fail()
    {
        CallQueue queue = QueueOf(concurrency: 4);
        FailAll(queue, calls: 300);
        FailAll(queue, calls: 1);
        Assert.Equal("invoice/300", Assert.Single(Drain(queue, Hour)).Call.Id.Key);
    }

    [Fact]
    public void A_call_that_was_given_up_is_not_retried()
    {
        CallQueue queue = QueueOf(concurrency: 4);
        FailAll(queue, calls: 2);
        _test.GiveUp("invoice/0");
        Assert.Equal("invoice/1", Assert.Single(Drain(queue, Hour)).Call.Id.Key);
    }

    [Fact]
    public void A_due_call_waits_for_at_most_two_retries_for_each_call_before_it_however_many_others_fail()
    {
        CallQueue queue = QueueOf(concurrency: 1);
        FailAll(queue, calls: 10);
        List<string> repeats = [];
        for (TimeSpan now = Hour; repeats.Count < 20; now += TimeSpan.FromSeconds(1))
        {
            PlaceOrders(1);
            TriedCall tried = Assert.Single(Drain(queue, now));
            if (tried.Failures > 0) repeats.Add(tried.Call.Id.Key);
            queue.OnFailed(tried, "down", now);
        }

        Assert.Subset(repeats.ToHashSet(), Enumerable.Range(0, 10).Select(order => $"invoice/{order}").ToHashSet());
    }

    [Fact]
    public void A_rejected_outcome_takes_no_slot_and_outlives_its_deadline_and_a_lapse_of_the_tenure()
    {
        CallQueue queue = QueueOf(concurrency: 1);
        PlaceOrders(2);
        Reject(queue, Assert.Single(Drain(queue, TimeSpan.Zero)));
        queue.OnFailed(Assert.Single(Drain(queue, TimeSpan.Zero)), "down", TimeSpan.Zero);
        _test.Advance(Shop.CallTimeout * 2);
        queue.Close();
        _test.Advance(Shop.CallTimeout);
        queue = QueueOf(concurrency: 1);
        _test.Advance(Shop.CallTimeout);

        Assert.Equal(["1 Unknown"], _test.State.Results);
        Assert.Empty(Drain(queue, Hour));
        Assert.Equal("invoice/0", queue.NextOffer(Hour)?.Call.Id.Key);
    }

    [Fact]
    public void No_attempt_begins_while_a_call_is_being_given_up()
    {
        CallQueue queue = QueueOf(concurrency: 4);
        FailAll(queue, calls: 1);
        PlaceOrders(1);
        _test.Advance(Shop.CallTimeout / 2);
        PlaceOrders(1);
        Service.LastDeadlineCheckTime = Shop.CallTimeout * 1.25;
        Assert.Equal("invoice/2", Assert.Single(Drain(queue, Hour)).Call.Id.Key);
        _test.Advance(Shop.CallTimeout * 0.75);
        Assert.Equal(["0 Unknown", "1 Unknown"], _test.State.Results);
    }

    [Fact]
    public void A_permanently_rejected_outcome_does_not_keep_others_from_the_log()
    {
        CallQueue queue = QueueOf(concurrency: 1);
        PlaceOrders(2);
        while (queue.Next(TimeSpan.Zero) is { } tried) Reject(queue, tried);
        queue.OnRejected(queue.NextOffer(Hour)!, "too long", Hour);
        Assert.Equal("invoice/1", queue.NextOffer(queue.OfferAt!.Value)?.Call.Id.Key);
    }

    [Fact]
    public void No_attempt_begins_while_rejected_outcomes_take_16_MiB()
    {
        CallQueue queue = QueueOf(concurrency: 1);
        PlaceOrders(100);
        int asked = 0;
        for (; queue.Next(TimeSpan.Zero) is { } tried; asked++) Reject(queue, tried, bytes: 256 << 10);
        Assert.Equal(64, asked);
        queue.OnEnded(queue.NextOffer(Hour)!);
        Assert.Single(Drain(queue, Hour));
    }

    private static TriedCall[] Drain(CallQueue queue, TimeSpan now)
    {
        List<TriedCall> begun = [];
        while (queue.Next(now) is { } tried) begun.Add(tried);
        return [.. begun];
    }

    private static void Respond(CallQueue queue, TriedCall tried)
    {
        queue.OnOutcome(tried, tried.Call.EndAs(CallOutcome.Answered), Hour);
        queue.OnEnded(tried);
    }

    private static void Reject(CallQueue queue, TriedCall tried, int bytes = 0)
    {
        queue.OnOutcome(tried, tried.Call.EndAs(CallOutcome.Answered, new byte[bytes]), TimeSpan.Zero);
        queue.OnRejected(tried, "not raised", TimeSpan.Zero);
    }

    private CallQueue QueueOf(int concurrency)
    {
        var type = (CallType)Service.Messages.Find(nameof(Charge))!;
        return type.Queue = new CallQueue(Service, type, concurrency, RetryBackoff.Default);
    }

    /// <summary>Makes all pending calls belong to an earlier term.</summary>
    private void BeginTerm() => Service.TermStartIndex = Service.Applied.PendingCalls.All[^1].Id.Index + 1;

    private void PlaceOrders(int count)
    {
        for (; count > 0; count--) _test.Send(new Order(_orders++));
    }

    private void FailAll(CallQueue queue, int calls)
    {
        PlaceOrders(calls);
        while (queue.Next(TimeSpan.Zero) is { } tried) queue.OnFailed(tried, "down", TimeSpan.Zero);
    }
}
