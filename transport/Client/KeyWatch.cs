namespace DEngine;

/// <summary>Opens a watch, and waits until it is established.</summary>
public static class KeyWatchExtensions
{
    /// <summary>
    /// Like <see cref="IKeyValueClient.WatchAsync"/>, but it completes when the watch is established. Without <see cref="KeyWatchOptions.FromRevision"/>, the
    /// watch has every write that is sent after that, and none that was acknowledged before this call.
    /// </summary>
    /// <param name="client">The store.</param>
    /// <param name="keys">What to watch.</param>
    /// <param name="options">Null: the changes from now on.</param>
    /// <param name="cancellationToken">Stops the waiting. It has no effect on the watch afterwards.</param>
    /// <returns>The caller disposes of it.</returns>
    /// <exception cref="RevisionCompactedException">The store no longer keeps the first revision.</exception>
    /// <exception cref="DEngineException">The watch cannot begin; the message says why.</exception>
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
/// An established watch, from <see cref="KeyWatchExtensions.OpenWatchAsync"/>. It has the batches and the errors of <see cref="IKeyValueClient.WatchAsync"/>.
/// One reader at a time may enumerate it. A <c>break</c> or a cancellation ends only that enumeration, and the next one goes on behind it.
/// </summary>
public sealed class KeyWatch : IAsyncEnumerable<WatchBatch>, IAsyncDisposable
{
    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _closing = new();
    private readonly IAsyncEnumerator<WatchBatch> _batches;
    private readonly bool _withProgress;

    /// <summary>The batch that no reader has taken yet; it is null if there are no more. A failure stays here for every later reader.</summary>
    private Task<WatchBatch?>? _next;
    private bool _hasReader;
    private bool _isDisposed;

    internal KeyWatch(IKeyValueClient client, KeyRange keys, KeyWatchOptions options)
    {
        _withProgress = options.WithProgress;
        _batches = client.WatchAsync(keys, options with { WithProgress = true }, _closing.Token).GetAsyncEnumerator(CancellationToken.None);
    }

    /// <summary>The watch has the changes after this revision. A read at it gives the state that they change.</summary>
    public long StartRevision { get; private set; }

    /// <inheritdoc/>
    /// <exception cref="InvalidOperationException">Another enumeration is under way.</exception>
    /// <exception cref="ObjectDisposedException">The watch has been disposed of, also while the reader was waiting.</exception>
    public async IAsyncEnumerator<WatchBatch> GetAsyncEnumerator(CancellationToken cancellationToken = default)
    {
        if (Interlocked.Exchange(ref _hasReader, true)) throw new InvalidOperationException("This watch has a reader already. Open one watch for each reader.");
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

    /// <summary>Ends the watch, and frees its place at the node. Any thread.</summary>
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

    /// <summary>The first batch of a watch with progress has no events, and names the revision before its first.</summary>
    internal async Task EstablishAsync(CancellationToken cancellationToken) => StartRevision = await PeekAsync(cancellationToken).ConfigureAwait(false) is { Events.Count: 0 } first
        ? first.Revision
        : throw new NotSupportedException("This client's WatchAsync does not begin with a batch of progress, as KeyWatchOptions.WithProgress asks it to.");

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
