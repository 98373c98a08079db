using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using DEngine.Protocol.KeyValue;
using DEngine.Store;
using static DEngine.JsonTypes;

namespace DEngine;

/// <summary>Opens a <see cref="KeyView{T}"/>.</summary>
public static class KeyViewExtensions
{
    /// <summary>Reads all keys under a prefix, and keeps them current in memory until the view is disposed of.</summary>
    /// <param name="client">The store.</param>
    /// <param name="prefix">Of the keys, such as "services/web/".</param>
    /// <param name="read">Makes a value of an entry, such as <c>entry => entry.ValueText</c>. If it throws or gives null, that key is <see cref="KeyViewState{T}.Unreadable"/>.</param>
    /// <param name="cancellationToken">Stops the waiting. It has no effect on the view afterwards.</param>
    /// <exception cref="DEngineException">The first read has failed; asking again is always safe.</exception>
    public static async ValueTask<KeyView<T>> OpenViewAsync<T>(
        this IKeyValueClient client, string prefix, Func<KeyValueEntry, T> read, CancellationToken cancellationToken = default)
    {
        var view = new KeyView<T>(client, prefix, read, onError: null);
        await view.StartAsync(isPatient: false, cancellationToken).ConfigureAwait(false);
        return view;
    }

    /// <summary>The same as <see cref="OpenViewAsync"/>, for values that are JSON.</summary>
    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static ValueTask<KeyView<T>> OpenJsonViewAsync<T>(this IKeyValueClient client, string prefix, CancellationToken cancellationToken = default) =>
        client.OpenJsonViewAsync(prefix, Of<T>(), cancellationToken);

    /// <inheritdoc cref="OpenJsonViewAsync{T}(IKeyValueClient, string, CancellationToken)"/>
    [RequiresUnreferencedCode(NeedsReflection), RequiresDynamicCode(NeedsReflection)]
    public static ValueTask<KeyView<T>> OpenJsonViewAsync<T>(this IKeyValueClient client, string prefix, JsonSerializerOptions json, CancellationToken cancellationToken = default) =>
        client.OpenJsonViewAsync(prefix, Of<T>(json), cancellationToken);

    /// <inheritdoc cref="OpenJsonViewAsync{T}(IKeyValueClient, string, CancellationToken)"/>
    public static ValueTask<KeyView<T>> OpenJsonViewAsync<T>(this IKeyValueClient client, string prefix, JsonTypeInfo<T> type, CancellationToken cancellationToken = default) =>
        client.OpenViewAsync(prefix, entry => entry.Json(type), cancellationToken);
}

/// <summary>
/// A copy of the keys under a prefix that follows the store. Each state is one that the store has had, so a transaction shows whole or not at all. It goes on
/// across failovers, and reads everything again after a compaction or a restore. During an outage it keeps the last state, and sets <see cref="Error"/>.
/// Any thread.
/// </summary>
public sealed class KeyView<T> : IAsyncDisposable, IDisposable
{
    /// <summary>The event of a write under the prefix has mostly come by then.</summary>
    private static readonly TimeSpan EventPatience = TimeSpan.FromMilliseconds(50);

    /// <summary>A request for progress is repeated after so long, because it may have been lost with its connection.</summary>
    private static readonly TimeSpan ProgressPatience = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly IKeyValueClient _client;
    private readonly KeyRange _keys;
    private readonly Func<KeyValueEntry, T> _read;
    private readonly Action<Exception>? _onError;
    private readonly Background _following = new();

    /// <summary>Null: nothing has been read yet.</summary>
    private volatile Published? _published;
    private volatile Exception? _error;

    /// <summary>When the application's function was called, while it runs; otherwise 0.</summary>
    private long _readingSince;

    /// <summary>The request for progress that all waiting callers share. Under the gate.</summary>
    private Task<Published?>? _asking;
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    internal KeyView(IKeyValueClient client, string prefix, Func<KeyValueEntry, T> read, Action<Exception>? onError)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(read);
        (_client, _keys, _read, _onError) = (client, KeyRange.Prefix(StoreBytes.Encode(prefix)), entry => Timed(read, entry), onError);
    }

    /// <summary>The newest state. Keep it in a variable to read several keys of one revision.</summary>
    /// <exception cref="NotReadyException">The view is a host's, and the host has not started it yet.</exception>
    public KeyViewState<T> Current => _published?.State ?? throw new NotReadyException("The view has not been read yet: that happens when the application's host starts.");

    /// <summary>
    /// Why <see cref="Current"/> may be stale, such as an outage, a cluster with no free watch, a role that was taken away, or a blocked thread pool. It is set
    /// within about 10 s. The view keeps trying, and this is null again once it is current.
    /// </summary>
    public Exception? Error => _error ?? _following.Stall ?? StuckRead;

    private NotReadyException? StuckRead => Volatile.Read(ref _readingSince) is not 0 and var since && Stopwatch.GetElapsedTime(since) >= Background.StallMax
        ? new("The function that makes this view's values has not returned for several seconds, so the view is not following the store. It must not block.")
        : null;

    /// <summary>The present state, and then each later one. A slow reader gets only the newest. It ends when the view or its client is disposed of.</summary>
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

    /// <summary>Waits until the view has a write, so that its caller reads what it has written.</summary>
    /// <remarks>While the client has no node it waits even for an old revision, because the cluster may come back restored from a backup.</remarks>
    /// <param name="revision">What a write has returned.</param>
    /// <param name="cancellationToken">Stops the waiting, which has no other limit.</param>
    /// <exception cref="InvalidRequestException"><see cref="ErrorCodes.HistoryChanged"/>: the cluster was restored during the wait, so the write may be gone.</exception>
    /// <exception cref="ObjectDisposedException">The view or its client has been disposed of.</exception>
    public async ValueTask<KeyViewState<T>> WaitForAsync(long revision, CancellationToken cancellationToken = default)
    {
        WatchHandle? watchAtCall = _published?.Watch is { IsOfPresentHistory: true } present ? present : null;
        (Task? patience, Task<Published?>? asking) = (null, null);
        while (true)
        {
            Task changed = Volatile.Read(ref _changed).Task;
            Published? newest = _published;
            if (asking is { IsCompleted: true })
            {
                if (await asking.ConfigureAwait(false) is { } confirmed && confirmed.State.Revision >= revision) newest = confirmed;
                (patience, asking) = (null, null);
            }

            bool isReached = newest?.State.Revision >= revision && newest.Watch.IsOfPresentHistory;
            if (watchAtCall is { HasHistoryChanged: true }) throw RestoredDuringWait(revision);
            if (isReached) return newest!.State;

            // A write that changed nothing here has no event, and progress comes unasked only now and then.
            patience ??= Task.Delay(EventPatience, CancellationToken.None);
            if (patience.IsCompleted) asking ??= JoinAsking();
            ObjectDisposedException.ThrowIf(!await _following.UntilAsync(Task.WhenAny(changed, asking ?? patience), cancellationToken).ConfigureAwait(false), this);
        }
    }

    /// <summary>Ends its watch. <see cref="Current"/> keeps the last state.</summary>
    public ValueTask DisposeAsync() => new(_following.StopAsync());

    /// <summary>The same as <see cref="DisposeAsync"/>, without waiting for it.</summary>
    public void Dispose() => _ = _following.StopAsync();

    /// <inheritdoc cref="Background.StartAsync"/>
    internal Task StartAsync(bool isPatient, CancellationToken cancellationToken) => _following.StartAsync(_client, FollowAsync, OnFailed, isPatient, cancellationToken);

    private static InvalidRequestException RestoredDuringWait(long revision) => new(
        $"The cluster was restored or has accepted a loss while the view waited for revision {revision}, so that write may be gone. Read the keys again.",
        ErrorCodes.HistoryChanged);

    private async Task FollowAsync(CancellationToken cancellationToken)
    {
        // The read fails within the client's own timeout, and tells the client its history before the watch begins.
        await _client.GetRangeAsync(_keys, new RangeOptions { Limit = 1, KeysOnly = true }, cancellationToken).ConfigureAwait(false);
        var handle = new WatchHandle();
        KeyViewState<T> state = KeyViewState<T>.Empty;
        await foreach ((IReadOnlyList<KeyEvent> events, long revision, bool more) in RangeFollower.FollowAsync(_client, _keys, handle, cancellationToken).ConfigureAwait(false))
        {
            state = Apply(state, events, Math.Max(state.Revision, revision));
            if (more) continue;
            Publish(state, handle);
            _following.OnStarted();
        }
    }

    private Task<Published?> JoinAsking()
    {
        lock (_gate) return _asking is { IsCompleted: false } ? _asking : _asking = Task.Run(AskAsync);
    }

    /// <summary>Asks the watch for progress, which it publishes like any batch.</summary>
    /// <returns>If the watch cannot be asked, the state at a later revision if a read has confirmed that; otherwise null.</returns>
    private async Task<Published?> AskAsync()
    {
        Task changed = Volatile.Read(ref _changed).Task;
        Published? last = _published;
        if (last?.Watch.RequestProgress?.Invoke() != true && _error is null && last is { Watch.IsOfPresentHistory: true })
            return await ConfirmByScanAsync(last).ConfigureAwait(false);
        await changed.WaitAsync(ProgressPatience).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return null;
    }

    /// <summary>For nodes of 0.3 and older. The state still holds if no key is newer than it, and none has gone. The node walks the whole prefix to find that out.</summary>
    private async Task<Published?> ConfirmByScanAsync(Published last)
    {
        KeyViewState<T> state = last.State;
        var newer = new RangeOptions { MinRevision = state.Revision + 1, Limit = 1, KeysOnly = true, WithCount = true };
        try
        {
            RangeResult page = await _client.GetRangeAsync(_keys, newer, CancellationToken.None).ConfigureAwait(false);
            bool isUnchanged = page.Revision > state.Revision && page.Entries.Count == 0 && page.Count == state.Count + state.Unreadable.Count;
            return isUnchanged ? last with { State = Apply(state, [], page.Revision) } : null;
        }
        catch (Exception error) when (error is DEngineException or ObjectDisposedException)
        {
            return null;
        }
    }

    private KeyViewState<T> Apply(KeyViewState<T> state, IEnumerable<KeyEvent> changes, long revision) => state.With(changes, revision, _keys.Start.Length, _read, _onError);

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

    /// <summary>A state, and the watch that knows which history its revision belongs to.</summary>
    private sealed record Published(KeyViewState<T> State, WatchHandle Watch);
}
