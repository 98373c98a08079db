using System.Security.Cryptography;
using DEngine.Configuration;
using DEngine.Server.Tests.Processes;
using static DEngine.Server.Tests.FrontEnds.Cases;
using static DEngine.Txn;

namespace DEngine.Server.Tests.FrontEnds;

/// <summary>A request is accepted up to a limit. Beyond it the request is rejected, and changes nothing.</summary>
[Collection(nameof(ThreeNodes))]
public sealed class LimitCases(ThreeNodes cluster)
{
    private readonly string _prefix = $"{Fresh()}/";

    [Theory]
    [EachFrontEnd]
    public async Task The_largest_key_and_value_are_accepted_and_one_byte_more_is_rejected(FrontEnd frontEnd)
    {
        IKeyValueClient store = cluster.Connect(frontEnd);
        byte[] key = System.Text.Encoding.UTF8.GetBytes(_prefix.PadRight(4096, 'k')), value = RandomNumberGenerator.GetBytes(1536 << 10);
        await store.PutAsync(key, value);
        (byte[] longKey, byte[] longValue, byte[] small) = ([.. key, (byte)'k'], [.. value, 0], [1]);

        // A node reports to a native client only that its write is invalid.
        string rejectedWrite = frontEnd == FrontEnd.Native ? ErrorCodes.InvalidRequest : ErrorCodes.TooLarge;
        Task[] writes =
        [
            store.PutAsync(longKey, small).AsTask(), store.PutAsync(key, longValue).AsTask(), store.DeleteAsync(longKey).AsTask(),
            store.CompareAndSwapAsync(key, longValue, small).AsTask(), store.CommitAsync(Do(Delete(key)).Else(Put(longKey, small))).AsTask(),
        ];
        Assert.All(await Task.WhenAll(writes.Select(Cases.OutcomeAsync)), outcome => Assert.Contains(outcome, (string[])[ErrorCodes.TooLarge, rejectedWrite]));
        Assert.Equal(ErrorCodes.TooLarge, await store.GetRangeAsync(longKey).OutcomeAsync());
        Assert.Equal(ErrorCodes.TooLarge, await store.CommitAsync(If(Exists(longKey))).OutcomeAsync());
        if (!frontEnd.IsEtcd()) Assert.Equal(ErrorCodes.TooLarge, await Watching.TryAsync(store, longKey).OutcomeAsync());
        Assert.Contains(await store.GetAsync(longKey).OutcomeAsync(), (string[])[ErrorCodes.TooLarge, rejectedWrite]);
        Assert.Equal(ErrorCodes.InvalidRequest, await store.PutAsync("", "v").OutcomeAsync());
        Assert.Equal(ErrorCodes.InvalidRequest, await store.GetAsync("").OutcomeAsync());

        KeyValueEntry entry = Assert.Single((await store.ScanAsync(_prefix)).Entries);
        Assert.True(entry.Version == 1 && entry.Key.Span.SequenceEqual(key) && entry.Value.Span.SequenceEqual(value));

        // Two values of this size exceed the request limit of etcd's API.
        if (!frontEnd.IsEtcd()) Assert.True((await store.CompareAndSwapAsync(key, value, value)).Succeeded);
    }

    [Theory]
    [EachFrontEnd]
    public async Task A_transaction_has_at_most_128_conditions_128_operations_and_16_levels(FrontEnd frontEnd)
    {
        IKeyValueClient store = cluster.Connect(frontEnd);
        Txn Puts(int count) => Do(Enumerable.Range(0, count).Select(i => Put($"{_prefix}{i}", "v")));
        Txn Conditions(int count) => If(Enumerable.Repeat(Absent(_prefix), count)).Then(Put($"{_prefix}compared", "v"));
        Txn Gets(int count) => Do(Enumerable.Repeat(Get(_prefix), count));
        Txn Nested(int depth) => depth == 1 ? Do(Put($"{_prefix}deep", "v")) : Do(Nested(depth - 1));

        foreach (Txn beyond in (Txn[])[Puts(129), Conditions(129), Gets(129), Nested(17)])
            Assert.Equal(ErrorCodes.InvalidRequest, await store.CommitAsync(beyond).OutcomeAsync());
        Assert.Equal("", await store.ShowAsync(_prefix));
        foreach (Txn within in (Txn[])[Puts(128), Conditions(128), Gets(128), Nested(16)]) Assert.True((await store.CommitAsync(within)).Succeeded);
        Assert.Equal(130, (await store.ScanAsync(_prefix)).Entries.Count);
    }

    [Theory]
    [EachFrontEnd]
    public async Task A_time_to_live_has_at_most_nine_billion_seconds(FrontEnd frontEnd)
    {
        IKeyValueClient store = cluster.Connect(frontEnd);
        TimeSpan longest = TimeSpan.FromSeconds(9_000_000_000);

        Assert.Equal(longest, (await store.GrantLeaseAsync(longest)).TimeToLive);
        Assert.Equal(ErrorCodes.InvalidRequest, await store.GrantLeaseAsync(longest + TimeSpan.FromSeconds(1)).OutcomeAsync());
    }

    [Fact]
    public Task Every_API_applies_the_key_limit_that_the_node_is_configured_with() =>
        FrontEndCluster.RunAsync(1, options => options.Limits.MaxKeyBytes = 16, async small =>
    {
        foreach (IKeyValueClient store in AllFrontEnds.Select(frontEnd => small.Connect(frontEnd)))
        {
            await store.PutAsync(new string('k', 16), "v");
            Assert.Equal(ErrorCodes.TooLarge, await store.GetRangeAsync(new string('k', 17)).OutcomeAsync());
            Assert.Contains(await store.PutAsync(new string('k', 17), "v").OutcomeAsync(), (string[])[ErrorCodes.TooLarge, ErrorCodes.InvalidRequest]);
        }
    });

    [Fact]
    public Task Writes_beyond_the_quota_are_rejected_and_deletions_succeed() =>
        FrontEndCluster.RunAsync(2, options => options.Store.MaxBytes = 1000, async small =>
    {
        await RealCluster.UntilAsync(async () => (await small.Leader.GetStatusAsync()).Store.QuotaBytes > 0);
        string value = new('v', 600);
        foreach (IKeyValueClient store in AllFrontEnds.Select(frontEnd => small.Connect(frontEnd)))
        {
            await store.PutAsync("a", value);

            Assert.Equal(ErrorCodes.StorageFull, await store.PutAsync("b", value).OutcomeAsync());
            Assert.Equal(ErrorCodes.StorageFull, await store.PutIfAbsentAsync("b", value).OutcomeAsync());
            Assert.Equal(ErrorCodes.StorageFull, await store.CommitAsync(Do(Put("b", "small"), Put("c", value))).OutcomeAsync());

            Assert.Equal($"a={value}", await store.ShowAsync(""));
            Assert.True((await store.DeleteAsync("a")).Succeeded);
        }
    });

    [Fact]
    public Task Watches_of_all_APIs_share_one_limit_and_an_ended_watch_frees_its_slot() =>
        FrontEndCluster.RunAsync(1, options => options.Watch.MaxWatcherCount = 1, async small =>
    {
        IKeyValueClient[] stores = [.. AllFrontEnds.Select(frontEnd => small.Connect(frontEnd))];
        foreach (IKeyValueClient holder in stores)
        {
            Task<Watching> place = null!;
            await RealCluster.UntilAsync(async () => await (place = Watching.BeginAsync(holder, "key")).OutcomeAsync() != ErrorCodes.Overloaded);
            await using Watching watch = await place;

            foreach (IKeyValueClient other in stores) Assert.Equal(ErrorCodes.Overloaded, await Watching.TryAsync(other, "key").OutcomeAsync());

            Assert.Equal((await holder.PutAsync("key", "v"), "Put key=v"), await watch.NextAsync());
        }
    });

    [Fact]
    public Task An_overloaded_cluster_rejects_requests_and_a_rejected_write_is_not_applied() => FrontEndCluster.RunAsync(2, OneAtATime, async small =>
    {
        foreach (FrontEnd frontEnd in AllFrontEnds)
        {
            IKeyValueClient store = small.Connect(frontEnd, small.Leader);
            List<string> written = [];
            await store.PutAsync(_prefix, "v");

            await FloodAsync(async key =>
            {
                await store.PutAsync($"{frontEnd}/{key}", "v");
                lock (written) written.Add($"{frontEnd}/{key}");
            });
            await FloodAsync(async key => await store.GetAsync(key));

            Assert.Equal(written.Order(StringComparer.Ordinal),
                await small.Trusted.ScanAllAsync(KeyRange.Prefix($"{frontEnd}/")).Select(entry => entry.KeyText).ToListAsync());
            await store.PutAsync(_prefix, "served again");
        }

        static Task FloodAsync(Func<string, Task> request) => RealCluster.UntilAsync(async () =>
        {
            string[] outcomes = await Task.WhenAll(Enumerable.Range(0, 30).Select(_ => request(Fresh()).OutcomeAsync()));
            Assert.Empty(outcomes.Except([Ok, ErrorCodes.Overloaded]));
            return outcomes.Contains(ErrorCodes.Overloaded);
        });
    });

    private static void OneAtATime(DEngineOptions options) => (options.Backpressure.MaxPendingWrites, options.Backpressure.MaxPendingReads) = (1, 1);
}
