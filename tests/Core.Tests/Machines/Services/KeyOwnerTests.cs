using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Identity;

namespace DEngine.Core.Tests.StateMachine.Services;

/// <summary>One caller's idempotency keys neither block nor evict another caller's.</summary>
public sealed class KeyOwnerTests
{
    private static readonly IdempotencyBounds Bounds = IdempotencyBounds.Default with { BytesMax = 100_000 };

    private RememberedKeys _keys = RememberedKeys.Empty;
    private int _sent;

    [Fact]
    public void Callers_that_flood_are_rejected_while_a_quiet_one_is_served()
    {
        Flood("first", seconds: 0, FeatureLevel.Fifth);
        Flood("second", seconds: 1, FeatureLevel.Fifth);
        Assert.All(Enumerable.Range(0, 5), _ => Assert.NotNull(TrySend("quiet", seconds: 2, FeatureLevel.Fifth)));
        Assert.InRange(_keys.Bytes, Bounds.BytesMax, Bounds.BytesMax * 5 / 4);
    }

    [Theory]
    [InlineData(5, true)]
    [InlineData(4, false)]
    public void From_level_0_5_on_a_flood_does_not_evict_a_quiet_callers_key(byte minor, bool isKept)
    {
        var level = new FeatureLevel(0, minor);
        string quiet = TrySend("quiet", seconds: 0, level)!;
        for (int minute = 2; minute < 6; minute++) Assert.InRange(Flood("noisy", 60 * minute, level), 100, 1000);
        Assert.Equal(isKept, _keys.Find(quiet) is not null);
    }

    [Fact]
    public void A_replica_from_a_snapshot_forgets_the_same_keys()
    {
        foreach (string user in (string[])["a", "b", "c", "a", "b"]) Flood(user, seconds: _sent / 10, FeatureLevel.Fifth);
        RememberedKeys restored = _keys.All.Aggregate(RememberedKeys.Empty, static (keys, key) => keys.Restored(key));
        var large = new RememberedKey(RememberedKeys.KeyOf("c", "large"), 0, TimeSpan.FromHours(1), new byte[60_000]);
        Assert.Equal(KeysAfter(_keys), KeysAfter(restored));

        string[] KeysAfter(RememberedKeys keys) => [.. keys.With(large, Bounds, FeatureLevel.Fifth).All.Select(static key => key.Key)];
    }

    /// <returns>The number of keys that were accepted before the first rejection.</returns>
    private int Flood(string user, int seconds, FeatureLevel level) =>
        Enumerable.Range(0, 10_000).TakeWhile(_ => TrySend(user, seconds, level) is not null).Count();

    private string? TrySend(string user, int seconds, FeatureLevel level)
    {
        if (_keys.IsFullAt(TimeSpan.FromSeconds(seconds), Bounds, user, level)) return null;
        string key = RememberedKeys.KeyOf(user, $"{_sent++}");
        _keys = _keys.With(new RememberedKey(key, 0, TimeSpan.FromSeconds(seconds), []), Bounds, level);
        return key;
    }
}
