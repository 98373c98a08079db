namespace DEngine;

/// <summary>Extension methods that open a <see cref="KeyWatch"/>.</summary>
public static class KeyWatchExtensions
{
    /// <summary>
    /// Opens a watch on a key or range, and waits until it is established. Without <see cref="KeyWatchOptions.FromRevision"/>, the watch includes every write
    /// that is sent after this call completes, and none that was acknowledged before the call began.
    /// </summary>
    /// <param name="client">The key-value client.</param>
    /// <param name="keys">The key or range to watch.</param>
    /// <param name="options">The watch options, or null to watch all changes from now on.</param>
    /// <param name="cancellationToken">Cancels opening the watch. It has no effect once the watch is established.</param>
    /// <returns>The established watch. The caller must dispose it.</returns>
    /// <exception cref="RevisionCompactedException">The start revision has been compacted.</exception>
    /// <exception cref="DEngineException">The watch cannot be opened. The message gives the reason.</exception>
    public static async ValueTask<KeyWatch> OpenWatchAsync(
        this IKeyValueClient client, KeyRange keys, KeyWatchOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        cancellationToken.ThrowIfCancellationRequested();
        var watch = new KeyWatch(client, keys, options ?? new KeyWatchOptions());
        try
        {
            await watch.EstablishAsync(cancellationToken).ConfigureAwait(false);
            return watch;
        }
        catch
        {
            await watch.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }
}

/// <summary>
/// An established watch, returned by <see cref="KeyWatchExtensions.OpenWatchAsync"/>, with the same batches and exceptions as
/// <see cref="IKeyValueClient.WatchAsync"/>. Only one reader at a time can enumerate it. A <c>break</c> or a cancellation ends the enumeration, but not the
/// watch: the next enumeration continues where the last one stopped.
/// </summary>
public sealed class KeyWatch : IAsyncEnumerable<WatchBatch>, IAsyncDisposable
{
    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _closing = new();
    private readonly IAsyncEnumerator<WatchBatch> _batches;
    private readonly bool _withProgress;

    /// <summary>
    /// The next batch, which no reader has taken yet. The task's result is null if there are no more batches. A failed task stays here, so every later reader
    /// gets the same error.
    /// </summary>
    private Task<WatchBatch?>? _next;
    private bool _hasReader;
    private bool _isDisposed;

    internal KeyWatch(IKeyValueClient client, KeyRange keys, KeyWatchOptions options)
    {
        _withProgress = options.WithProgress;
        _batches = client.WatchAsync(keys, options with { WithProgress = true }, _closing.Token).GetAsyncEnumerator(CancellationToken.None);
    }

    /// <summary>Gets the revision after which the watch reports changes. Read at this revision to get the state that those changes apply to.</summary>
    public long StartRevision { get; private set; }

    /// <inheritdoc/>
    /// <exception cref="InvalidOperationException">Another enumeration is in progress.</exception>
    /// <exception cref="ObjectDisposedException">The watch was disposed before or during the enumeration.</exception>
    public async IAsyncEnumerator<WatchBatch> GetAsyncEnumerator(CancellationToken cancellationToken = default)
    {
        if (Interlocked.Exchange(ref _hasReader, true))
            throw new InvalidOperationException("This watch is already being enumerated. Open a separate watch for each reader.");
        try
        {
            while (await PeekAsync(cancellationToken).ConfigureAwait(false) is { } batch)
            {
                lock (_gate) _next = null;
                if (_withProgress || batch.Events.Count > 0) yield return batch;
            }
        }
        finally
        {
            Volatile.Write(ref _hasReader, false);
        }
    }

    /// <summary>Closes the watch, and releases its resources on the node. This method is thread-safe.</summary>
    public async ValueTask DisposeAsync()
    {
        Task? next;
        lock (_gate)
        {
            if (_isDisposed) return;
            (_isDisposed, next) = (true, _next);
        }

        await _closing.CancelAsync().ConfigureAwait(false);
        if (next is not null) await next.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _batches.DisposeAsync().ConfigureAwait(false);
        _closing.Dispose();
    }

    /// <summary>
    /// Waits for the first batch. For a watch with progress notifications, that batch has no events, and gives the revision before the first one that the watch
    /// reports.
    /// </summary>
    internal async Task EstablishAsync(CancellationToken cancellationToken) =>
        StartRevision = await PeekAsync(cancellationToken).ConfigureAwait(false) is { Events.Count: 0 } first
        ? first.Revision
        : throw new NotSupportedException(
            "This IKeyValueClient implementation ignores KeyWatchOptions.WithProgress. With that option, WatchAsync must first return a batch without events.");

    private Task<WatchBatch?> PeekAsync(CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            return (_next ??= MoveAsync()).WaitAsync(cancellationToken);
        }
    }

    private async Task<WatchBatch?> MoveAsync()
    {
        try
        {
            return await _batches.MoveNextAsync().ConfigureAwait(false) ? _batches.Current : null;
        }
        catch (OperationCanceledException) when (_closing.IsCancellationRequested)
        {
            throw new ObjectDisposedException(nameof(KeyWatch));
        }
    }
}
