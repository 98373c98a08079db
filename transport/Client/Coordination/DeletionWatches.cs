using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using DEngine.Protocol.Client;

namespace DEngine;

/// <summary>
/// The watches with which a <see cref="KeyMonitor"/> learns of a key's deletion sooner than by polling. The first keys each get their own watch,
/// so that releasing a lock wakes only the next waiter. Further keys that start with the same byte share a watch on their common prefix, so that
/// no watch covers the whole store. A watch may fail, or may cover keys for which the user has no permission, but its keys are still polled.
/// </summary>
/// <param name="client">The key-value client.</param>
/// <param name="gate">The monitor's lock, which is held when <see cref="Add"/> and <see cref="Remove"/> are called.</param>
/// <param name="readSoon">Called with a key whose deletion the watch may have missed.</param>
/// <param name="end">Called, without the lock, with a key that has been deleted or whose cluster has been restored.</param>
internal sealed class DeletionWatches(IKeyValueClient client, Lock gate, Action<FollowedKey> readSoon, Action<FollowedKey, Exception?> end)
{
    /// <summary>The maximum number of single-key watches.</summary>
    public const int SingleWatchesMax = 32;

    /// <summary>The delay after permission for a watch is denied. Permissions seldom change, and a node logs what it denies.</summary>
    private static readonly TimeSpan PauseAfterDenial = TimeSpan.FromMinutes(1);

    private readonly Dictionary<string, Watch> _singles = [];
    private readonly Dictionary<byte, Watch> _shared = [];

    public void Add(FollowedKey key)
    {
        Watch? watch = WatchOf(key);
        bool isNew = watch is null;
        watch ??= _singles.Count < SingleWatchesMax ? _singles[key.Name] = new Watch(KeyRange.Key(key.Key), []) : Widen(key.Key);
        if (!watch.Callers.TryGetValue(key.Name, out HashSet<FollowedKey>? callers)) watch.Callers[key.Name] = callers = [];
        callers.Add(key);
        if (isNew) _ = Task.Run(() => RunAsync(watch));
        else if (key.Poller.SeenAt < watch.Revision) readSoon(key);
    }

    public void Remove(FollowedKey key)
    {
        Watch watch = WatchOf(key)!;
        HashSet<FollowedKey> callers = watch.Callers[key.Name];
        callers.Remove(key);
        if (callers.Count == 0) watch.Callers.Remove(key.Name);
        if (watch.Callers.Count > 0) return;
        if (!_singles.Remove(key.Name)) _shared.Remove(key.Key.Span[0]);
        watch.Close();
    }

    /// <returns>
    /// The key's watch, or null if the key needs a new one. A key stays with its watch, and a new key prefers a single-key watch to a shared one.
    /// </returns>
    private Watch? WatchOf(FollowedKey key)
    {
        if (_singles.TryGetValue(key.Name, out Watch? single)) return single;
        if (!_shared.TryGetValue(key.Key.Span[0], out Watch? shared)) return null;
        return shared.Callers.ContainsKey(key.Name) || (_singles.Count == SingleWatchesMax && shared.Keys.Contains(key.Key.Span)) ? shared : null;
    }

    /// <summary>Replaces the shared watch for this key's first byte with one that also covers the key.</summary>
    private Watch Widen(ReadOnlyMemory<byte> key)
    {
        Watch? narrower = _shared.GetValueOrDefault(key.Span[0]);
        narrower?.Close();
        ReadOnlyMemory<byte> prefix = narrower is null ? key : key[..key.Span.CommonPrefixLength(narrower.Keys.Start.Span)];
        return _shared[key.Span[0]] = new Watch(KeyRange.Prefix(prefix), narrower?.Callers ?? []);
    }

    private async Task RunAsync(Watch watch)
    {
        // The watch is not part of the trace of the request that happened to start it.
        Activity.Current = null;
        while (Begin(watch) is { } options)
        {
            TimeSpan pause = KeyPoller.IntervalMax;
            try
            {
                await foreach (WatchBatch batch in client.WatchAsync(watch.Keys, options, watch.Closed).ConfigureAwait(false))
                {
                    foreach (FollowedKey key in DeletedBy(batch, watch)) end(key, null);
                    if (watch.Closed.IsCancellationRequested) return;
                }
            }
            catch (DEngineException error) when (error.Code == ErrorCodes.HistoryChanged)
            {
                // The cluster may have lost the keys, and may reuse their revisions for other keys.
                FollowedKey[] keys;
                lock (gate) keys = watch.Closed.IsCancellationRequested ? [] : [.. watch.AllCallers];
                foreach (FollowedKey key in keys) end(key, error);
            }
            catch (Exception error)
            {
                // A failed watch says nothing about its keys. If the cause persists and matters, the reads will run into it too.
                if (error is PermissionDeniedException) pause = PauseAfterDenial;
            }

            await Task.Delay(pause, watch.Closed).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>
    /// Returns options that start the watch after the newest revision that any caller has seen. For the other callers, a read covers the gap.
    /// </summary>
    /// <returns>The options, or null if the watch has been closed.</returns>
    private KeyWatchOptions? Begin(Watch watch)
    {
        lock (gate)
        {
            if (watch.Closed.IsCancellationRequested) return null;
            watch.Revision = watch.AllCallers.Max(static key => key.Poller.SeenAt);
            foreach (FollowedKey key in watch.AllCallers.Where(key => key.Poller.SeenAt < watch.Revision)) readSoon(key);
            return new KeyWatchOptions { FromRevision = watch.Revision + 1, SkipPuts = true };
        }
    }

    private List<FollowedKey> DeletedBy(WatchBatch batch, Watch watch)
    {
        List<FollowedKey> deleted = [];
        lock (gate)
        {
            watch.Revision = batch.Revision;
            foreach (KeyEvent deletion in batch.Events)
            {
                if (!watch.Callers.TryGetValue(FollowedKey.NameOf(deletion.Entry.Key.Span), out HashSet<FollowedKey>? callers)) continue;
                foreach (FollowedKey key in callers) key.Poller.OnDeleted(batch.Revision);
                deleted.AddRange(callers.Where(static key => key.Poller.IsGone));
            }
        }

        return deleted;
    }

    [SuppressMessage("Design", "CA1001", Justification = "The source has no timer, and its token outlives the watch.")]
    private sealed class Watch(KeyRange keys, Dictionary<string, HashSet<FollowedKey>> callers)
    {
        private readonly CancellationTokenSource _closing = new();

        public KeyRange Keys => keys;

        /// <summary>The callers, keyed by <see cref="FollowedKey.Name"/>.</summary>
        public Dictionary<string, HashSet<FollowedKey>> Callers => callers;

        public IEnumerable<FollowedKey> AllCallers => callers.Values.SelectMany(static ofKey => ofKey);

        /// <summary>A caller that joins now is notified of the deletions after this revision.</summary>
        public long Revision { get; set; }

        public CancellationToken Closed => _closing.Token;

        /// <summary>Cancels the watch. The token's callbacks may belong to a decorator of the client, so they run on the thread pool.</summary>
        public void Close() => _ = _closing.CancelAsync();
    }
}
