namespace DEngine.Core.Tests.Calls;

/// <summary>Calls and timers as an application's unit test sees them. The state is saved and read back after every step.</summary>
public sealed class ServiceTestTests
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1), Millisecond = TimeSpan.FromMilliseconds(1);

    private readonly ServiceTest<Books> _test = ServiceTest.Of(new Shop());

    private string[] ClosedOffers => [.. _test.Events.Cast<Closed>().Select(closed => closed.Name)];

    [Fact]
    public void A_call_ends_once_with_a_response_a_failure_or_an_unknown_outcome()
    {
        foreach (int order in new[] { 1, 2, 3, 4 }) Assert.True(_test.Send(new Order(order)));
        Assert.Equal(new TestCall("invoice/1", new Charge(1, 100)), _test.Calls[0]);

        _test.Answer("invoice/2", new Receipt("r-2"));
        _test.Fail("invoice/1", "declined");
        _test.GiveUp("invoice/4");
        _test.Advance(Shop.CallTimeout - Millisecond);
        Assert.Equal("invoice/3", Assert.Single(_test.Calls).Key);
        _test.Advance(Millisecond);

        Assert.Equal(["2 Answered r-2", "1 Failed declined", "4 Unknown", "3 Unknown"], _test.State.Results);
        Assert.Throws<ArgumentException>(() => _test.Answer("invoice/2", new Receipt("again")));
    }

    [Fact]
    public void A_pending_key_cannot_be_called_again_and_a_command_that_throws_makes_no_call()
    {
        _test.Send(new Order(1));
        Assert.Contains("invoice/1", Assert.Throws<InvalidOperationException>(() => _test.Send(new Order(1))).Message, StringComparison.Ordinal);
        Assert.Throws<ArgumentException>(() => _test.Send(new Order(2, Cents: -1)));
        Assert.Single(_test.Calls);

        _test.Fail("invoice/1", "declined");
        Assert.True(_test.Send(new Order(1)));
    }

    [Fact]
    public void A_response_of_another_type_is_rejected()
    {
        _test.Send(new Order(1));
        Assert.Contains("Receipt", Assert.Throws<ArgumentException>(() => _test.Answer("invoice/1", 7)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Each_timer_fires_at_its_own_time_and_the_clock_does_not_drift()
    {
        DateTimeOffset start = _test.UtcNow;
        _test.Send(new Offer("late", 3 * Minute));
        _test.Send(new Offer("dated", Date: start + (2 * Minute)));
        _test.Send(new Offer("early", Minute));
        Assert.Equal(["early", "dated", "late"], _test.Timers.Select(timer => timer.Key));

        _test.Advance(Minute - Millisecond);
        Assert.Empty(_test.Events);
        _test.Advance(Millisecond);
        Assert.Equal(["early"], ClosedOffers);
        _test.Advance(9 * Minute);

        Assert.Equal([Minute + Millisecond, 2 * Minute, (3 * Minute) + Millisecond], _test.Events.Cast<Closed>().Select(closed => closed.Time));
        Assert.Equal((10 * Minute, start + (10 * Minute)), (_test.Time, _test.UtcNow));
    }

    [Fact]
    public void An_outage_counts_toward_the_deadline_and_the_grace_period_of_a_call()
    {
        TimeSpan grace = Shop.CallTimeout < Minute ? Shop.CallTimeout : Minute;
        _test.Send(new Order(1));
        _test.Outage(Shop.CallTimeout);
        _test.Send(new Order(2));
        _test.Advance(grace - Millisecond);
        Assert.Empty(_test.State.Results);
        _test.Advance(Millisecond);
        Assert.Equal("1 Unknown", _test.State.Results[0]);
    }

    [Fact]
    public void An_outage_delays_a_timer_with_a_delay_and_not_one_with_a_date()
    {
        DateTimeOffset date = _test.UtcNow + (10 * Minute);
        _test.Send(new Offer("delayed", 10 * Minute));
        _test.Send(new Offer("dated", Date: date));
        _test.Outage(7 * Minute);
        _test.AdvanceTo(date - Millisecond);
        Assert.Empty(_test.Events);
        _test.AdvanceTo(date);

        Assert.Equal(new Closed("dated", 3 * Minute, date), Assert.Single(_test.Events));
        Assert.Equal(new TestTimer("delayed", 7 * Minute, new Close("delayed")), Assert.Single(_test.Timers));
    }

    [Fact]
    public void A_date_between_two_milliseconds_is_not_early()
    {
        DateTimeOffset date = _test.UtcNow + Minute + TimeSpan.FromTicks(1);
        _test.Send(new Offer("dated", Date: date));
        _test.Advance(2 * Minute);
        Assert.InRange(_test.Events.Cast<Closed>().Single().Date, date, date + Millisecond);
    }

    [Fact]
    public void A_command_can_come_at_a_deadline_before_its_timer()
    {
        _test.Send(new Offer("sale", Minute));
        _test.AdvanceWithoutTimers(Minute);
        Assert.True(_test.Send(new Withdraw("sale")));
        _test.Advance(Minute);
        Assert.Empty(_test.Events);
    }

    [Fact]
    public void Both_kinds_of_timer_share_their_keys()
    {
        _test.Send(new Offer("sale", Minute));
        _test.Send(new Offer("sale", Date: _test.UtcNow + (5 * Minute)));
        Assert.Equal(5 * Minute, Assert.Single(_test.Timers).TimeLeft);
        Assert.True(_test.Send(new Withdraw("sale")));
        Assert.Empty(_test.Timers);
    }

    [Fact]
    public void The_special_time_values_of_dotnet_mean_never_or_immediately_or_are_rejected()
    {
        _test.Advance(Minute);
        _test.Send(new Offer("longest", TimeSpan.MaxValue));
        _test.Send(new Offer("last", Date: DateTimeOffset.MaxValue));
        _test.Send(new Offer("first", Date: DateTimeOffset.MinValue));
        _test.Send(new Offer("shortest", TimeSpan.MinValue));
        Assert.Throws<ArgumentOutOfRangeException>(() => _test.Send(new Offer("infinite", Timeout.InfiniteTimeSpan)));
        _test.Advance(TimeSpan.FromDays(3650));

        Assert.Equal(["first", "shortest"], ClosedOffers);
        Assert.Throws<ArgumentOutOfRangeException>(() => _test.Advance(Timeout.InfiniteTimeSpan));
        Assert.Throws<ArgumentOutOfRangeException>(() => _test.Advance(TimeSpan.MaxValue));
    }

    [Fact]
    public void An_exception_from_a_timer_fails_the_test()
    {
        _test.Send(new Offer("sale", Minute));
        _test.Send(new Break(true));
        Assert.Throws<KeyNotFoundException>(() => _test.Advance(2 * Minute));
        Assert.Empty(_test.Events);
    }

    [Fact]
    public void A_query_knows_its_caller_and_a_repeated_idempotency_key_returns_the_first_reply()
    {
        _test.Caller = "ada";
        _test.Advance(Minute);
        Assert.Equal("ada at 00:01:00", _test.Query(new Asker()));
        Assert.True(_test.Send(new Order(1), "k"));
        Assert.True(_test.Send(new Order(1), "k"));
        Assert.Throws<ArgumentException>(() => _test.Send(new Order(2), "k"));
    }

    [Fact]
    public void A_release_takes_over_work_in_progress_and_cannot_be_rolled_back_after_its_version_upgrade()
    {
        _test.Send(new Order(1));
        ServiceTest<Books> next = _test.Release(new Shop(version: 2)).Release(new Shop(version: 1)).Release(new Shop(version: 2));
        next.RaiseVersion();
        next.Answer("invoice/1", new Receipt("r"));

        Assert.Equal(["raised from 1", "1 Answered r"], next.State.Results);
        Assert.Throws<InvalidOperationException>(() => next.Release(new Shop(version: 1)));
        Assert.Throws<InvalidOperationException>(() => _test.Send(new Order(2)));
    }

    [Fact]
    public void A_state_that_a_restart_would_lose_fails_the_test()
    {
        ServiceTest<Shape> test = ServiceTest.Of(new Drawing());
        Assert.Contains("JsonDerivedType", Assert.ThrowsAny<Exception>(() => test.Send(new Draw())).Message, StringComparison.Ordinal);
    }

    private record Shape(int Sides);

    private sealed record Circle(int Radius) : Shape(0);

    private sealed record Draw : ICommand<bool>;

    private sealed class Drawing : ReplicatedService<Shape>
    {
        public Drawing()
            : base(new Shape(3)) => AddCommand<Draw, bool>((_, _, _) => (new Circle(5), true));
    }
}
