using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Store;

/// <summary>The call forms that a user tries first. Half of the test is that this file compiles.</summary>
public sealed class ShortcutTests(CoordinationNode node) : IClassFixture<CoordinationNode>
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private readonly IKeyValueClient _store = node.Store;
    private readonly string _key = $"{Guid.NewGuid():N}";
    private readonly CancellationToken _token = CancellationToken.None;

    [Fact]
    public async Task Strings_and_bytes_mix_and_a_null_expects_an_absent_key()
    {
        byte[] one = [1], two = [2];
        (byte[]? noBytes, string? noText, KeyValueEntry? noEntry) = (null, null, null);
        Assert.True((await _store.CompareAndSwapAsync(_key + "a", null, one)).Succeeded);
        Assert.True((await _store.CompareAndSwapAsync(_key + "b", noBytes, one)).Succeeded);
        Assert.True((await _store.CompareAndSwapAsync(_key + "c", noText, one)).Succeeded);
        Assert.True((await _store.CompareAndSwapAsync(_key + "d", noEntry?.Value, one)).Succeeded);
        Assert.False((await _store.CompareAndSwapAsync(_key + "e", Array.Empty<byte>(), one)).Succeeded);
        Assert.False((await _store.PutIfAbsentAsync(_key + "a", two)).Succeeded);
        Assert.True((await _store.CompareAndSwapAsync(_key + "a", one, "text")).Succeeded);
        await _store.PutAsync(_key + "b", two, _token);

        string[] keys = [_key + "a", _key + "b", _key + "e"];
        Assert.Equal(["text", "\u0002", null], (await _store.GetManyAsync(keys)).Select(entry => entry?.ValueText));
        Assert.Equal(4, (await _store.GetRangeAsync(KeyRange.Prefix(_key), _token)).Entries.Count);
    }

    [Fact]
    public async Task Every_write_takes_a_lease_or_a_time_to_live()
    {
        long lease = (await _store.GrantLeaseAsync(Hour, _token)).Id;
        await _store.PutAsync(_key + "1", "v", new() { Lease = lease });
        await _store.PutJsonAsync(_key + "2", 7, new() { Lease = lease });
        await _store.PutJsonAsync(_key + "3", 7, Hour);
        await using KeyLease kept = await _store.LeaseAsync(Hour);
        await _store.PutIfAbsentAsync(_key + "4", "v"u8, kept);
        await _store.CompareAndSwapAsync(_key + "5", null, "v", Hour);
        await _store.CompareAndSwapJsonAsync(_key + "6", null, 7, Hour);
        await _store.UpdateJsonAsync<int>(_key + "7", count => count + 1, Hour);
        Assert.False((await _store.PutIfAbsentAsync(_key + "4", "w", Hour)).Succeeded);
        Assert.False((await _store.CompareAndSwapAsync(_key + "5", "w", "x", Hour)).Succeeded);

        IReadOnlyList<KeyValueEntry> entries = (await _store.GetRangeAsync(KeyRange.Prefix(_key))).Entries;
        Assert.Equal(["v", "7", "7", "v", "v", "7", "1"], entries.Select(entry => entry.ValueText));
        foreach (KeyValueEntry entry in entries) Assert.Equal(Hour, (await _store.GetLeaseAsync(entry.Lease, _token))?.TimeToLive);
    }

    [Fact]
    public async Task Calls_with_default_or_target_typed_arguments_still_bind_to_the_released_overloads()
    {
        await _store.PutAsync(_key + "1", "v", default);
        await _store.PutAsync(_key + "2", "v", default(CancellationToken));
        await _store.PutJsonAsync(_key + "3", 1, default);
        await _store.CommitAsync(Txn.Do(Txn.Put(_key + "4", "v", new() { WithPrevious = true })), default);

        Assert.Equal(4, await _store.ScanAllAsync(KeyRange.Prefix(_key), new() { Limit = 1 }).CountAsync(entry => entry.Lease == 0));
        Assert.Equal(1, (await _store.GetJsonAsync<int>(_key + "3", null, _token))?.Value);
        Assert.Equal(2, (await _store.GetManyAsync([_key + "1", _key + "2"], default)).Count);
        Assert.Empty(await _store.GetManyAsync([]));
        Assert.Equal("v", (await _store.GetAsync(_key + "1", default))?.ValueText);
        await using KeyWatch watch = await _store.OpenWatchAsync(_key, new() { WithPrevious = true });
        await using KeyLock? held = await _store.TryLockAsync(_key + "-lock", new() { TimeToLive = Hour }, _token);
        Assert.Equal(Hour, (await _store.GetLeaseAsync(held!.LeaseId))?.TimeToLive);
    }

    [Fact]
    public async Task A_lock_with_a_timeout_waits_only_for_other_holders_and_then_leaves_the_queue()
    {
        KeyLock? first = await _store.TryLockAsync(_key, TimeSpan.FromTicks(1));
        Assert.NotNull(first);
        Assert.Null(await _store.TryLockAsync(_key, TimeSpan.FromMilliseconds(50)));
        Assert.Equal([first.Key], await node.QueueOfAsync(_key));

        Task<KeyLock?> waiting = _store.TryLockAsync(_key, TimeSpan.MaxValue).AsTask();
        await node.UntilQueuedAsync(_key, 2);
        await first.DisposeAsync();
        await using KeyLock? second = await waiting.WaitAsync(EngineCluster.WaitLimit);
        Assert.True(second?.FencingNumber > first.FencingNumber);
    }
}
