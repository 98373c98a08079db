using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Store;
using static DEngine.JsonTypes;

namespace DEngine;

/// <summary>Opens a <see cref="KeyView{T}"/>.</summary>
public static class KeyViewExtensions
{
    /// <summary>Reads all keys under a prefix, and keeps them current in memory until the view is disposed of.</summary>
    /// <param name="client">The store.</param>
    /// <param name="prefix">Of the keys, such as "services/web/".</param>
    /// <param name="read">Makes a value of an entry, such as <c>entry => entry.ValueText</c>. If it throws, that key is <see cref="KeyViewState{T}.Unreadable"/>.</param>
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
        client.OpenViewAsync(prefix, static entry => entry.Json<T>(), cancellationToken);
}

/// <summary>
/// A copy of the keys under a prefix that follows the store. Each state is one that the store has had, so a transaction shows whole or not at all. It goes on
/// across failovers, and reads everything again after a compaction or a restore. During an outage it keeps the last state. Any thread.
/// </summary>
public sealed class KeyView<T> : IAsyncDisposable, IDisposable
{
    private readonly IKeyValueClient _client;
    private readonly KeyRange _keys;
    private readonly Func<KeyValueEntry, T> _read;
    private readonly Action<Exception>? _onError;
    private readonly Background _following = new();

    /// <summary>Null: nothing has been read yet.</summary>
    private volatile KeyViewState<T>? _current;
    private volatile Exception? _error;
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    internal KeyView(IKeyValueClient client, string prefix, Func<KeyValueEntry, T> read, Action<Exception>? onError)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(read);
        (_client, _keys, _read, _onError) = (client, KeyRange.Prefix(StoreBytes.Encode(prefix)), read, onError);
    }

    /// <summary>The newest state. Keep it in a variable to read several keys of one revision.</summary>
    /// <exception cref="NotReadyException">The view is a host's, and the host has not started it yet.</exception>
    public KeyViewState<T> Current => _current ?? throw new NotReadyException("The view has not been read yet: that happens when the application's host starts.");

    /// <summary>
    /// Why the view has stopped following, such as a role that was taken away; null once it follows again. It keeps trying. A client that only waits for a node
    /// has no error.
    /// </summary>
    public Exception? Error => _error;

    /// <summary>The present state, and then each later one. A slow reader gets only the newest. It ends when the view or its client is disposed of.</summary>
    public async IAsyncEnumerable<KeyViewState<T>> ChangesAsync([EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        for (KeyViewState<T>? seen = null; ;)
        {
            cancellationToken.ThrowIfCancellationRequested();
            Task changed = Volatile.Read(ref _changed).Task;
            if (_current is { } state && (seen is null || !state.HasContentOf(seen))) yield return seen = state;
            else if (!await _following.UntilAsync(changed, cancellationToken).ConfigureAwait(false)) yield break;
        }
    }

    /// <summary>Waits until the view has a write, so that its caller reads what it has written.</summary>
    /// <param name="revision">What a write under the prefix has returned.</param>
    /// <param name="cancellationToken">Stops the waiting, which has no other limit.</param>
    /// <exception cref="ObjectDisposedException">The view or its client has been disposed of.</exception>
    public async ValueTask<KeyViewState<T>> WaitForAsync(long revision, CancellationToken cancellationToken = default)
    {
        while (true)
        {
            Task changed = Volatile.Read(ref _changed).Task;
            if (_current is { } state && state.Revision >= revision) return state;
            ObjectDisposedException.ThrowIf(!await _following.UntilAsync(changed, cancellationToken).ConfigureAwait(false), this);
        }
    }

    /// <summary>Ends its watch. <see cref="Current"/> keeps the last state.</summary>
    public ValueTask DisposeAsync() => new(_following.StopAsync());

    /// <summary>The same as <see cref="DisposeAsync"/>, without waiting for it.</summary>
    public void Dispose() => _ = _following.StopAsync();

    /// <inheritdoc cref="Background.StartAsync"/>
    internal Task StartAsync(bool isPatient, CancellationToken cancellationToken) => _following.StartAsync(_client, FollowAsync, OnFailed, isPatient, cancellationToken);

    private async Task FollowAsync(CancellationToken cancellationToken)
    {
        // A read fails in an outage, where a remote watch would wait without limit.
        await _client.GetRangeAsync(_keys, new RangeOptions { Limit = 1, KeysOnly = true }, cancellationToken).ConfigureAwait(false);
        HistoryId? history = History;

        // The watch comes first: it ends at any restore that follows its beginning, and would know nothing of one before it.
        KeyWatch watch = await _client.OpenWatchAsync(_keys, new KeyWatchOptions { WithProgress = true }, cancellationToken).ConfigureAwait(false);
        await using ConfiguredAsyncDisposable closing = ((IAsyncDisposable)watch).ConfigureAwait(false);
        KeyViewState<T> state = Apply(KeyViewState<T>.Empty, [], watch.StartRevision);
        var atStart = new RangeOptions { Revision = watch.StartRevision, Consistency = ReadConsistency.Eventual };
        await foreach (KeyValueEntry[] page in _client.ScanAllAsync(_keys, atStart, cancellationToken).Chunk(atStart.Limit).ConfigureAwait(false))
            state = Apply(state, page.Select(static entry => new KeyEvent(KeyEventType.Put, entry)), watch.StartRevision);
        if (History != history) throw StoreErrors.HistoryChanged();

        Publish(state);
        _following.OnStarted();
        await foreach (WatchBatch batch in watch.WithCancellation(cancellationToken).ConfigureAwait(false))
        {
            state = Apply(state, batch.Events, Math.Max(state.Revision, batch.Revision));
            if (!batch.More) Publish(state);
        }
    }

    private HistoryId? History => StoreCalls.ChannelOf(_client)?.History;

    private KeyViewState<T> Apply(KeyViewState<T> state, IEnumerable<KeyEvent> changes, long revision) => state.With(changes, revision, _keys.Start.Length, _read, _onError);

    private void Publish(KeyViewState<T> state)
    {
        (_current, _error) = (state, null);
        Interlocked.Exchange(ref _changed, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();
    }

    private void OnFailed(Exception error)
    {
        if (error is not RevisionCompactedException && error.GetType() != _error?.GetType()) _onError?.Invoke(error);
        _error = error;
    }
}
