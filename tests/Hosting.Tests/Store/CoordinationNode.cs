using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Store;

/// <summary>One node that all tests of a class share. Each test uses its own key and lock names.</summary>
public sealed class CoordinationNode : IAsyncLifetime
{
    private EngineCluster _cluster = null!;

    public IKeyValueClient Store => _cluster.Any.Client;

    public static Task UntilCancelledAsync(CancellationToken token) => EngineCluster.UntilAsync(() => token.IsCancellationRequested);

    public async Task InitializeAsync() => _cluster = await EngineCluster.StartAsync(1);

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    /// <summary>The keys of a lock or an election, oldest first.</summary>
    public async Task<string[]> QueueOfAsync(string name) =>
        [.. (await Store.GetRangeAsync(KeyRange.Prefix(name + "/"), new() { OrderBy = RangeOrder.CreateRevision })).Entries.Select(entry => entry.KeyText)];

    public Task UntilQueuedAsync(string name, int count) => EngineCluster.UntilAsync(async () => (await QueueOfAsync(name)).Length == count);

    /// <summary>Compacts all history up to now.</summary>
    public async Task CompactAsync()
    {
        await Store.PutAsync("filler", "1");
        await Store.CompactAsync(await Store.PutAsync("filler", "2"));
    }
}
