using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Store;

/// <summary>A watch that has begun, and is read only when the test asks.</summary>
internal sealed class Watcher : IAsyncDisposable
{
    private readonly CancellationTokenSource _timeout = new(EngineCluster.WaitLimit);
    private readonly IAsyncEnumerator<WatchBatch> _batches;

    private Watcher(IKeyValueClient client, KeyRange keys, KeyWatchOptions options) =>
        _batches = client.WatchAsync(keys, options with { WithProgress = true }, _timeout.Token).GetAsyncEnumerator();

    /// <summary>The revision of the first progress batch.</summary>
    public long BegunAt { get; private set; }

    public static async Task<Watcher> BeginAsync(IKeyValueClient client, KeyRange keys, KeyWatchOptions? options = null)
    {
        var watcher = new Watcher(client, keys, options ?? new KeyWatchOptions());
        WatchBatch first = await watcher.NextAsync();
        Assert.Empty(first.Events);
        watcher.BegunAt = first.Revision;
        return watcher;
    }

    /// <summary>Formats a batch as "Put a=1 (was 0), Delete b".</summary>
    public static string Describe(WatchBatch batch) => string.Join(", ", batch.Events.Select(change =>
        $"{change.Type} {change.Entry.KeyText}{(change.Type == KeyEventType.Put ? $"={change.Entry.ValueText}" : "")}"
        + (change.Previous is { } was ? $" (was {was.ValueText})" : "")));

    public async Task<WatchBatch> NextAsync()
    {
        Assert.True(await _batches.MoveNextAsync());
        return _batches.Current;
    }

    /// <summary>The next batch that has events.</summary>
    public async Task<WatchBatch> NextChangeAsync()
    {
        while (true)
        {
            if (await NextAsync() is { Events.Count: > 0 } batch) return batch;
        }
    }

    public async Task ExpectAsync(params string[] batches)
    {
        foreach (string expected in batches) Assert.Equal(expected, Describe(await NextChangeAsync()));
    }

    public Task CancelAsync() => _timeout.CancelAsync();

    public async ValueTask DisposeAsync()
    {
        await _batches.DisposeAsync();
        _timeout.Dispose();
    }
}
