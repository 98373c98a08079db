using DEngine.Core.StateMachine.Services;
using DEngine.Core.Tests.Machines;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Services;

namespace DEngine.Core.Tests.StateMachine.Services;

/// <summary>An idempotency key is recognized for its whole retention period, even after its reply has been evicted.</summary>
public sealed class EvictedKeyTests
{
    private static readonly IdempotencyBounds Bounds = IdempotencyBounds.Default with { BytesMax = 1000, AgeMin = TimeSpan.Zero, EvictedMax = 160 };

    private RememberedKeys _keys = RememberedKeys.Empty;

    [Theory]
    [InlineData(9, false)]
    [InlineData(8, true)]
    public void From_level_0_9_on_a_late_retry_is_not_applied_again(byte minor, bool isApplied)
    {
        var original = new LoneService(new Counter());
        original.Core.KeyBounds = Bounds;
        original.Context = original.Context with { Level = new FeatureLevel(0, minor) };
        for (int i = 0; i < 100; i++) Assert.Equal($"{i + 1}", original.Send("Add", "{}", $"key {i}").Text);

        LoneService restored = original.RestoredIn(new Counter());
        Assert.Equal(original.Snapshot(), restored.Snapshot());
        foreach (LoneService replica in (LoneService[])[original, restored])
        {
            replica.Context = replica.Context with { Time = TimeSpan.FromHours(24) };
            ServiceReply[] retries = [replica.Send("Add", "{}", "key 0"), replica.Send("Add", "{}", "\"key 50\"")];
            Assert.All(retries, retry => Assert.Equal(isApplied ? ServiceStatus.Ok : ServiceStatus.KeyReused, retry.Status));
            Assert.Equal(isApplied ? "103" : "101", replica.Send("Add", "{}", "new").Text);

            replica.Context = replica.Context with { Time = TimeSpan.FromHours(25.1) };
            Assert.Equal(ServiceStatus.Ok, replica.Send("Add", "{}", "key 1").Status);
        }
    }

    [Fact]
    public void Every_key_of_the_last_day_is_recognized_and_older_ones_take_no_space()
    {
        const int PerHour = 1000;
        for (int i = 0; i < 30 * PerHour; i++) Remember("user", i, TimeSpan.FromHours(i / (double)PerHour));

        TimeSpan now = TimeSpan.FromHours(30);
        Assert.All(Enumerable.Range(6 * PerHour, 24 * PerHour), i => Assert.True(Knows("user", i, now)));
        Assert.All(Enumerable.Range(0, 5 * PerHour), i => Assert.False(Knows("user", i, now)));
        Assert.False(Knows("other", 20 * PerHour, now));
        Assert.InRange(_keys.Evicted.Count, 23 * PerHour, 25 * PerHour);
    }

    [Fact]
    public void A_caller_with_too_many_keys_is_rejected_until_they_expire_while_others_are_served()
    {
        int sent = 0;
        while (!_keys.HasTooManyEvicted(TimeSpan.Zero, Bounds, "busy")) Remember("busy", sent++, TimeSpan.Zero);
        Assert.Equal(Bounds.EvictedMax * 3 / 4, _keys.Evicted.Count);
        Assert.False(_keys.HasTooManyEvicted(TimeSpan.Zero, Bounds, "quiet"));
        Assert.True(_keys.HasTooManyEvicted(TimeSpan.FromHours(24), Bounds, "busy"));
        Assert.False(_keys.HasTooManyEvicted(TimeSpan.FromHours(25.1), Bounds, "busy"));
    }

    [Fact]
    public void The_keys_of_event_handlers_do_not_use_up_the_space_of_callers()
    {
        string handlers = RememberedKeys.HandlersOf("Add");
        for (int i = 0; i < 1000; i++) Remember(handlers, i, TimeSpan.FromMinutes(10 * i));
        Assert.InRange(_keys.Evicted.Count, 1, Bounds.EvictedMax / 16);
        Assert.True(Knows(handlers, 994, TimeSpan.FromMinutes(10_000)));
    }

    private void Remember(string caller, int key, TimeSpan time) =>
        _keys = _keys.With(new RememberedKey(RememberedKeys.KeyOf(caller, $"{key}"), 0, time, []), Bounds, FeatureLevel.Seventh);

    private bool Knows(string caller, int key, TimeSpan time) =>
        _keys.Find(RememberedKeys.KeyOf(caller, $"{key}")) is not null || _keys.IsEvicted(caller, $"{key}", time);

    private sealed record Add : ICommand<int>;

    private sealed class Counter : ReplicatedService<int>
    {
        public Counter()
            : base(0) => AddCommand<Add, int>((count, _, _) => (count + 1, count + 1));
    }
}
