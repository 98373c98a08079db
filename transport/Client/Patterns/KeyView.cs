using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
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
/// across failovers, and reads everything again after a compaction or a restore. During an outage it keeps the last state. Any thread.
/// </summary>
public sealed class KeyView<T> : IAsyncDisposable, IDisposable
{
    /// <summary>The event of a write under the prefix has mostly come by then.</summary>
    private static readonly TimeSpan EventPatience = TimeSpan.FromMilliseconds(50);

    private static readonly TimeSpan AskingInterval = TimeSpan.FromSeconds(1);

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
    /// <param name="revision">What a write has returned.</param>
    /// <param name="cancellationToken">Stops the waiting, which has no other limit.</param>
    /// <exception cref="ObjectDisposedException">The view or its client has been disposed of.</exception>
    public async ValueTask<KeyViewState<T>> WaitForAsync(long revision, CancellationToken cancellationToken = default)
    {
        Task? patience = null;
        while (true)
        {
            Task changed = Volatile.Read(ref _changed).Task;
            KeyViewState<T>? state = _current;
            if (state?.Revision >= revision) return state;

            // A write that changed nothing here has no event, and progress comes only now and then.
            if (patience is { IsCompleted: true })
            {
                if (state is not null && await IsUnchangedAtAsync(state, revision, cancellationToken).ConfigureAwait(false)) return Apply(state, [], revision);
                patience = Task.Delay(AskingInterval, CancellationToken.None);
            }

            patience ??= Task.Delay(EventPatience, CancellationToken.None);
            ObjectDisposedException.ThrowIf(!await _following.UntilAsync(Task.WhenAny(changed, patience), cancellationToken).ConfigureAwait(false), this);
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

    /// <summary>No key is newer than the state, and none has gone. False also if the store cannot say.</summary>
    private async Task<bool> IsUnchangedAtAsync(KeyViewState<T> state, long revision, CancellationToken cancellationToken)
    {
        var newer = new RangeOptions { Revision = revision, MinRevision = state.Revision + 1, Limit = 1, KeysOnly = true, WithCount = true };
        try
        {
            RangeResult page = await _client.GetRangeAsync(_keys, newer, cancellationToken).ConfigureAwait(false);
            return page.Entries.Count == 0 && page.Count == state.Count + state.Unreadable.Count && _error is null;
        }
        catch (DEngineException)
        {
            return false;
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
