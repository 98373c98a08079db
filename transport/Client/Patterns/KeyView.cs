using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using DEngine.Protocol.KeyValue;
using DEngine.Store;
using static DEngine.JsonTypes;

namespace DEngine;

/// <summary>Extension methods that open a <see cref="KeyView{T}"/>.</summary>
public static class KeyViewExtensions
{
    /// <summary>Reads all keys under a prefix, and keeps an in-memory copy up to date until the view is disposed.</summary>
    /// <param name="client">The key-value client.</param>
    /// <param name="prefix">The key prefix, such as "services/web/".</param>
    /// <param name="read">
    /// Converts an entry to a value, such as <c>entry => entry.ValueText</c>. If it throws or returns null, the key is listed in
    /// <see cref="KeyViewState{T}.Unreadable"/>.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait for the first read. It has no effect on the view afterward.</param>
    /// <exception cref="DEngineException">The first read failed. It is always safe to retry.</exception>
    public static async ValueTask<KeyView<T>> OpenViewAsync<T>(
        this IKeyValueClient client, string prefix, Func<KeyValueEntry, T> read, CancellationToken cancellationToken = default)
    {
        var view = new KeyView<T>(client, prefix, read, onError: null);
        await view.StartAsync(retriesThroughOutage: false, cancellationToken).ConfigureAwait(false);
        return view;
    }

    /// <summary>
    /// Reads all keys under a prefix, deserializes their values from JSON, and keeps an in-memory copy up to date until the view is disposed.
    /// </summary>
    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static ValueTask<KeyView<T>> OpenJsonViewAsync<T>(this IKeyValueClient client, string prefix, CancellationToken cancellationToken = default) =>
        client.OpenJsonViewAsync<T>(prefix, JsonSerializerOptions.Default, cancellationToken);

    /// <inheritdoc cref="OpenJsonViewAsync{T}(IKeyValueClient, string, CancellationToken)"/>
    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static ValueTask<KeyView<T>> OpenJsonViewAsync<T>(
        this IKeyValueClient client, string prefix, JsonSerializerOptions json, CancellationToken cancellationToken = default) =>
        client.OpenViewAsync(prefix, StoredJson.ReaderOf<T>(json), cancellationToken);

    /// <inheritdoc cref="OpenJsonViewAsync{T}(IKeyValueClient, string, CancellationToken)"/>
    public static ValueTask<KeyView<T>> OpenJsonViewAsync<T>(
        this IKeyValueClient client, string prefix, JsonTypeInfo<T> type, CancellationToken cancellationToken = default) =>
        client.OpenViewAsync(prefix, entry => entry.Json(type), cancellationToken);
}

/// <summary>
/// An in-memory copy of the keys under a prefix, which is updated automatically. The copy always matches one revision of the store, so a transaction is visible
/// either completely or not at all. This type is thread-safe.
/// </summary>
/// <remarks>
/// The view continues across failovers, and reloads all keys after a compaction or a restore. During an outage it keeps the last state, and sets
/// <see cref="Error"/>.
/// </remarks>
public sealed class KeyView<T> : IAsyncDisposable, IDisposable
{
    /// <summary>How long to wait before requesting a progress notification. The event for a write under the prefix has usually arrived by then.</summary>
    private static readonly TimeSpan ProgressRequestDelay = TimeSpan.FromMilliseconds(50);

    /// <summary>The time after which a progress request is retried, because it may have been lost with its connection.</summary>
    private static readonly TimeSpan ProgressRetryInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly IKeyValueClient _client;
    private readonly KeyRange _keys;
    private readonly Func<KeyValueEntry, T> _read;
    private readonly Action<Exception>? _onError;
    private readonly RestartingWorker _following = new();

    /// <summary>The published state, or null if nothing has been read yet.</summary>
    private volatile Published? _published;
    private volatile Exception? _error;

    /// <summary>The timestamp at which the application's conversion function was called, or 0 if it is not running.</summary>
    private long _readingSince;

    /// <summary>The progress request that all waiting callers share. It is guarded by the lock.</summary>
    private Task? _progressRequest;
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    internal KeyView(IKeyValueClient client, string prefix, Func<KeyValueEntry, T> read, Action<Exception>? onError)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(read);
        (_client, _keys, _read, _onError) = (client, KeyRange.Prefix(StoreBytes.Encode(prefix)), entry => Timed(read, entry), onError);
    }

    /// <summary>Gets the latest snapshot of the view's keys and values. Store it in a variable to read several keys at the same revision.</summary>
    /// <exception cref="NotReadyException">The view is managed by a host that has not started it yet.</exception>
    public KeyViewState<T> Current => _published?.State ?? throw new NotReadyException(
        "The KeyView has not been loaded yet: it is loaded when the application's host starts.");

    /// <summary>
    /// Gets the reason why <see cref="Current"/> may be stale, such as an outage, a cluster at its watch limit, a revoked role, or thread pool starvation. It
    /// is set within about 10 seconds after the problem begins. The view keeps retrying, and this property is null again once the view is up to date.
    /// </summary>
    public Exception? Error => _error ?? _following.Stall ?? StuckRead;

    private NotReadyException? StuckRead =>
        Volatile.Read(ref _readingSince) is not 0 and var since && Stopwatch.GetElapsedTime(since) >= RestartingWorker.StallMax
        ? new("The view is not being updated: the function that converts its values has not returned for several seconds. That function must not block.")
        : null;

    /// <summary>
    /// Returns the current snapshot of the view's keys and values, and then each later snapshot. A slow reader receives only the latest one. The enumeration
    /// ends when the view or its client is disposed.
    /// </summary>
    public async IAsyncEnumerable<KeyViewState<T>> ChangesAsync([EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        for (KeyViewState<T>? seen = null; ;)
        {
            cancellationToken.ThrowIfCancellationRequested();
            Task changed = Volatile.Read(ref _changed).Task;
            if (_published?.State is { } state && (seen is null || !state.HasContentOf(seen))) yield return seen = state;
            else if (!await _following.UntilAsync(changed, cancellationToken).ConfigureAwait(false)) yield break;
        }
    }

    /// <summary>Waits until the view has reached a revision, so that the caller can read its own write.</summary>
    /// <remarks>
    /// While the client is disconnected, this method waits even for an old revision, because the cluster may have been restored from a backup.
    /// </remarks>
    /// <param name="revision">The revision that a write returned.</param>
    /// <param name="cancellationToken">Cancels the wait, which has no timeout.</param>
    /// <exception cref="InvalidRequestException">
    /// The cluster was restored during the wait, so the write may be lost. The code is <see cref="ErrorCodes.HistoryChanged"/>.
    /// </exception>
    /// <exception cref="ObjectDisposedException">The view or its client has been disposed.</exception>
    public async ValueTask<KeyViewState<T>> WaitForAsync(long revision, CancellationToken cancellationToken = default)
    {
        WatchHandle? watchAtCall = _published?.Watch is { IsInCurrentLineage: true } present ? present : null;
        (Task? delay, Task? progressRequest) = (null, null);
        while (true)
        {
            Task changed = Volatile.Read(ref _changed).Task;
            Published? newest = _published;
            if (progressRequest is { IsCompleted: true }) (delay, progressRequest) = (null, null);
            bool isReached = newest?.State.Revision >= revision && newest.Watch.IsInCurrentLineage;
            if (watchAtCall is { HasHistoryChanged: true }) throw RestoredDuringWait(revision);
            if (isReached) return newest!.State;

            // A write that changed none of the view's keys has no event, and unrequested progress notifications are infrequent.
            delay ??= Task.Delay(ProgressRequestDelay, CancellationToken.None);
            if (delay.IsCompleted) progressRequest ??= JoinProgressRequest();
            ObjectDisposedException.ThrowIf(
                !await _following.UntilAsync(Task.WhenAny(changed, progressRequest ?? delay), cancellationToken).ConfigureAwait(false), this);
        }
    }

    /// <summary>Stops updating the view, and closes its watch. The <see cref="Current"/> property keeps the last snapshot of the keys and values.</summary>
    public ValueTask DisposeAsync() => new(_following.StopAsync());

    /// <summary>
    /// Stops updating the view, without waiting for its watch to close. The <see cref="Current"/> property keeps the last snapshot of the keys and values.
    /// </summary>
    public void Dispose() => _ = _following.StopAsync();

    /// <inheritdoc cref="RestartingWorker.StartAsync"/>
    internal Task StartAsync(bool retriesThroughOutage, CancellationToken cancellationToken) =>
        _following.StartAsync(_client, FollowAsync, OnFailed, retriesThroughOutage, cancellationToken);

    private static InvalidRequestException RestoredDuringWait(long revision) => new(
        $"The cluster was restored, or dropped log entries after a majority of the voters lost data, while the view waited for revision {revision}. "
        + "The write at that revision may be lost. Read the keys again.",
        ErrorCodes.HistoryChanged);

    private async Task FollowAsync(CancellationToken cancellationToken)
    {
        // This read fails within the client's own timeout, and lets the client learn its lineage before the watch starts.
        await _client.GetRangeAsync(_keys, new RangeOptions { Limit = 1, KeysOnly = true }, cancellationToken).ConfigureAwait(false);
        var handle = new WatchHandle();
        KeyViewState<T> state = KeyViewState<T>.Empty;
        await foreach ((IReadOnlyList<KeyEvent> events, long revision, bool more) in RangeFollower.FollowAsync(
            _client, _keys, handle, cancellationToken).ConfigureAwait(false))
        {
            state = Apply(state, events, Math.Max(state.Revision, revision));
            if (more) continue;
            Publish(state, handle);
            _following.OnStarted();
        }
    }

    private Task JoinProgressRequest()
    {
        lock (_gate) return _progressRequest is { IsCompleted: false } ? _progressRequest : _progressRequest = Task.Run(RequestProgressAsync);
    }

    /// <summary>Requests a progress notification from the watch, which is published like any other batch.</summary>
    private async Task RequestProgressAsync()
    {
        Task changed = Volatile.Read(ref _changed).Task;
        _published?.Watch.RequestProgress?.Invoke();
        await changed.WaitAsync(ProgressRetryInterval).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private KeyViewState<T> Apply(KeyViewState<T> state, IEnumerable<KeyEvent> changes, long revision) =>
        state.With(changes, revision, _keys.Start.Length, _read, _onError);

    private T Timed(Func<KeyValueEntry, T> read, KeyValueEntry entry)
    {
        Volatile.Write(ref _readingSince, Stopwatch.GetTimestamp());
        try
        {
            return read(entry);
        }
        finally
        {
            Volatile.Write(ref _readingSince, 0);
        }
    }

    private void Publish(KeyViewState<T> state, WatchHandle watch)
    {
        if (watch.HasHistoryChanged) throw StoreErrors.HistoryChanged();
        (_published, _error) = (new Published(state, watch), null);
        Interlocked.Exchange(ref _changed, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();
    }

    private void OnFailed(Exception error)
    {
        if (error is not RevisionCompactedException && error.GetType() != _error?.GetType()) _onError?.Invoke(error);
        _error = error;
    }

    /// <summary>A state, and the watch that knows which lineage the state's revision belongs to.</summary>
    private sealed record Published(KeyViewState<T> State, WatchHandle Watch);
}
