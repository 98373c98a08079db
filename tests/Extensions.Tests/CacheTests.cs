using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Caching.Hybrid;

namespace DEngine.Extensions.Tests;

public sealed class CacheTests(SharedNode node) : StoreTest(node)
{
    private static readonly DistributedCacheEntryOptions Sliding = new() { SlidingExpiration = TimeSpan.FromHours(1) };

    private readonly Clock _clock = new();

    [Fact]
    public void Instances_share_entries_and_distinguish_an_empty_entry_from_a_missing_one()
    {
        IDistributedCache one = Cache(Remote), other = Cache(Embedded);
        one.Set("k", []);
        Assert.Empty(other.Get("k")!);
        other.Remove("k");
        one.Refresh("k");
        Assert.Null(one.Get("k"));
    }

    [Fact]
    public async Task Expired_entries_are_removed_from_the_store_without_being_read()
    {
        await Cache(Remote).SetAsync("a", [1], new() { AbsoluteExpirationRelativeToNow = TimeSpan.FromTicks(1) });
        await Cache(Remote).SetAsync("s", [1], new() { SlidingExpiration = TimeSpan.FromTicks(1) });
        await UntilStoredAsync(0);
    }

    [Fact]
    public void Sliding_does_not_outlast_the_absolute_expiry()
    {
        IDistributedCache cache = Cache(Remote);
        cache.SetString("k", "v", new() { SlidingExpiration = TimeSpan.FromHours(1), AbsoluteExpiration = _clock.Now.AddMinutes(70) });
        _clock.Now += TimeSpan.FromMinutes(50);
        Assert.Equal("v", cache.GetString("k"));
        _clock.Now += TimeSpan.FromMinutes(20);
        Assert.Null(cache.GetString("k"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_read_or_a_refresh_gives_a_sliding_entry_more_time(bool reads)
    {
        IDistributedCache cache = Cache(Remote);
        await cache.SetAsync("k", [1], Sliding);
        long lease = Assert.Single(await StoredAsync()).Lease;
        await UntilAsync(async () =>
        {
            await Embedded.PutAsync("tick", "");
            TimeSpan before = (await Embedded.GetLeaseAsync(lease))!.Remaining;
            await (reads ? cache.GetAsync("k") : cache.RefreshAsync("k"));
            return (await Embedded.GetLeaseAsync(lease))!.Remaining > before;
        });
    }

    [Fact]
    public async Task Sliding_does_not_undo_a_concurrent_change_and_leaves_no_lease()
    {
        IDistributedCache other = Cache(Embedded);
        await other.SetStringAsync("k", "old", Sliding);
        long lease = Assert.Single(await StoredAsync()).Lease;
        await Cache(Intercepted.Before(Remote, nameof(Remote.RenewLeaseAsync), _ => other.SetStringAsync("k", "new"))).GetAsync("k");
        Assert.Equal("new", await other.GetStringAsync("k"));
        Assert.Null(await Embedded.GetLeaseAsync(lease));
    }

    [Fact]
    public void A_role_that_only_reads_gets_a_sliding_entry()
    {
        Prefix = "read-only/cache";
        Cache(Embedded).SetString("k", "v", Sliding);
        Assert.Equal("v", Cache(Remote).GetString("k"));
        Assert.Throws<PermissionDeniedException>(() => Cache(Remote).Refresh("k"));
    }

    [Fact]
    public void The_farthest_expiries_do_not_overflow()
    {
        IDistributedCache cache = Cache(Remote);
        cache.SetString("a", "1", new() { AbsoluteExpiration = DateTimeOffset.MaxValue });
        cache.SetString("b", "2", new() { AbsoluteExpirationRelativeToNow = TimeSpan.MaxValue, SlidingExpiration = TimeSpan.MaxValue / 2 });
        Assert.Equal("12", cache.GetString("a") + cache.GetString("b"));
    }

    [Fact]
    public async Task Misuse_of_the_cache_throws_descriptive_exceptions()
    {
        await Embedded.PutAsync(Prefix + "foreign", "a text of another program");
        Assert.Contains(Prefix + "foreign", Assert.Throws<InvalidDataException>(() => Cache(Remote).Get("foreign")).Message);
        Assert.Throws<ArgumentOutOfRangeException>(() => Cache(Remote).Set("k", [], new() { AbsoluteExpiration = _clock.Now }));
        Assert.Contains("AddDEngine", Assert.Throws<InvalidOperationException>(() => Cache(null)).Message);
    }

    [Fact]
    public async Task HybridCache_shares_values_and_invalidated_tags()
    {
        await Hybrid().SetAsync("k", "first", tags: ["tag"]);
        await UntilStoredAsync(1);
        Assert.Equal("first", await Hybrid().GetOrCreateAsync("k", _ => ValueTask.FromResult("second"), tags: ["tag"]));
        await Hybrid().RemoveByTagAsync("tag");
        Assert.Equal("third", await Hybrid().GetOrCreateAsync("k", _ => ValueTask.FromResult("third"), tags: ["tag"]));

        HybridCache Hybrid() => Application(Remote, app => app.Services.AddDEngineCache(Prefix).AddHybridCache()).Services.GetRequiredService<HybridCache>();
    }

    private IDistributedCache Cache(IKeyValueClient? store) =>
        Application(store, app => app.Services.AddSingleton<TimeProvider>(_clock).AddDEngineCache(Prefix)).Services.GetRequiredService<IDistributedCache>();

    private sealed class Clock : TimeProvider
    {
        public DateTimeOffset Now { get; set; } = DateTimeOffset.UnixEpoch;

        public override DateTimeOffset GetUtcNow() => Now;
    }
}
