namespace DEngine.Server.Tests.Situations;

/// <summary>A watch that is read in the background. Its reader's exception reaches whatever waits for it.</summary>
internal sealed class RunningWatch : IAsyncDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly List<WatchBatch> _batches = [];
    private readonly Task _reading;
    private long _revision;

    /// <param name="client">The store.</param>
    /// <param name="prefix">The prefix to watch.</param>
    /// <param name="options">The options of the watch.</param>
    /// <param name="onBatch">Receives the batches instead of <see cref="Batches"/>, for a watch that would have too many to keep.</param>
    public RunningWatch(IKeyValueClient client, string prefix, KeyWatchOptions options, Action<WatchBatch>? onBatch = null) =>
        _reading = ReadAsync(client.WatchAsync(KeyRange.Prefix(prefix), options, _stop.Token), onBatch ?? Keep);

    /// <summary>The revision of the last batch, which may be a progress notification, or 0 before the first.</summary>
    public long Revision => Volatile.Read(ref _revision);

    public WatchBatch[] Batches
    {
        get
        {
            lock (_batches) return [.. _batches];
        }
    }

    /// <summary>The revision of each event so far.</summary>
    public long[] EventRevisions => [.. Batches.SelectMany(batch => batch.Events).Select(change => change.Entry.Revision)];

    public Task UntilAsync(long revision) => Waiting.UntilAsync(
        async () =>
        {
            if (Revision < revision && _reading.IsCompleted) await _reading;
            return Revision >= revision;
        },
        () => $"the watch stays at revision {Revision}, and {revision} has been written");

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stop.Dispose();
    }

    private void Keep(WatchBatch batch)
    {
        lock (_batches) _batches.Add(batch);
    }

    private async Task ReadAsync(IAsyncEnumerable<WatchBatch> batches, Action<WatchBatch> onBatch)
    {
        await foreach (WatchBatch batch in batches.ConfigureAwait(false))
        {
            onBatch(batch);
            Volatile.Write(ref _revision, batch.Revision);
        }

        Assert.Fail("the watch has ended without an exception");
    }
}
