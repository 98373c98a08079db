using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.FrontEnds;

/// <summary>An open watch whose start the node has confirmed. A test reads its events as text, one revision at a time.</summary>
internal sealed class Watching : IAsyncDisposable
{
    private readonly CancellationTokenSource _timeout = new(RealCluster.WaitLimit);
    private readonly IAsyncEnumerator<WatchBatch> _batches;

    private Watching(IKeyValueClient store, KeyRange keys, KeyWatchOptions options) =>
        _batches = store.WatchAsync(keys, options with { WithProgress = true }, _timeout.Token).GetAsyncEnumerator();

    public static async Task<Watching> BeginAsync(IKeyValueClient store, KeyRange keys, KeyWatchOptions? options = null)
    {
        Watching watch = new(store, keys, options ?? new());
        try
        {
            Assert.True(await watch._batches.MoveNextAsync());
            Assert.Empty(watch._batches.Current.Events);
            return watch;
        }
        catch
        {
            await watch.DisposeAsync();
            throw;
        }
    }

    /// <summary>Begins a watch, and ends it.</summary>
    public static async Task TryAsync(IKeyValueClient store, KeyRange keys) => await (await BeginAsync(store, keys)).DisposeAsync();

    /// <summary>Returns the next revision that has events, formatted as "Put a=2 (was 1), Delete b" without the prefix.</summary>
    public async Task<(long Revision, string Events)> NextAsync(string prefix = "")
    {
        do Assert.True(await _batches.MoveNextAsync(), "the watch has ended without an error");
        while (_batches.Current.Events.Count == 0);
        return (_batches.Current.Revision, string.Join(", ", _batches.Current.Events.Select(change =>
            $"{change.Type} {change.Entry.KeyText[prefix.Length..]}{(change.Type == KeyEventType.Put ? $"={change.Entry.ValueText}" : "")}"
            + (change.Previous is { } previous ? $" (was {previous.ValueText})" : ""))));
    }

    public async ValueTask DisposeAsync()
    {
        await _batches.DisposeAsync();
        _timeout.Dispose();
    }
}
