using System.Diagnostics;
using System.Runtime.CompilerServices;
using DEngine.Protocol.Client;
using DEngine.Protocol.Messages;
using DEngine.Store;
using DEngine.Threads;

namespace DEngine;

/// <summary>
/// Notifies one client's locks, waiters and registrations when a key has been deleted. It reads all their keys every few seconds, many in one request, which
/// needs neither a watch nor the thread pool. <see cref="DeletionWatches"/> only makes the detection faster. Thread-safe.
/// </summary>
internal sealed class KeyMonitor
{
    private const int KeysPerReadMax = 100;
    private const int KeyBytesPerReadMax = 256 << 10;

    /// <summary>The minimum interval between ticks, because each tick iterates over all keys.</summary>
    private static readonly TimeSpan TickDistance = TimeSpan.FromMilliseconds(20);

    /// <summary>The timeout of a read. It limits the reads that accumulate in a client that has no request timeout.</summary>
    private static readonly TimeSpan ReadTimeMax = TimeSpan.FromSeconds(30);

    private static readonly RangeOptions WithoutValue = new() { KeysOnly = true };
    private static readonly ConditionalWeakTable<object, KeyMonitor> Monitors = [];

    private readonly Lock _gate = new();
    private readonly MonotonicClock _clock = new();
    private readonly HashSet<FollowedKey> _keys = [];
    private readonly StoreCaller _store;
    private readonly bool _isDecorated;
    private readonly DeletionWatches _watches;
    private readonly ITimer _timer;
    private TimeSpan _tickAt = TimeSpan.MaxValue;
    private TimeSpan _tickedAt;

    private KeyMonitor(IKeyValueClient client)
    {
        (_store, _isDecorated) = (new StoreCaller(client), client is not IStoreClient);
        _watches = new DeletionWatches(client, _gate, ReadSoon, End);
        _timer = TimerThread.Shared.CreateTimer(_ => Tick(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>Returns the client's monitor. The clients that a host injects share their channel, and therefore their monitor.</summary>
    public static KeyMonitor Of(IKeyValueClient client) => Monitors.GetValue((object?)StoreCalls.ChannelOf(client) ?? client, _ => new KeyMonitor(client));

    /// <inheritdoc cref="KeyPoller(TimeSpan, long, long, TimeSpan)"/>
    public KeyPoller NewPoller(TimeSpan timeToLive, long createRevision, long seenAt) => new(timeToLive, createRevision, seenAt, _clock.Now);

    public void Add(FollowedKey key)
    {
        lock (_gate)
        {
            _keys.Add(key);
            if (key.IsWatched) _watches.Add(key);
            TickBy(key.Poller.NextDeadline);
        }
    }

    /// <returns>False if monitoring of the key has already ended, or the key was already removed.</returns>
    public bool Remove(FollowedKey key)
    {
        lock (_gate)
        {
            if (!_keys.Remove(key)) return false;
            if (key.IsWatched) _watches.Remove(key);
            return true;
        }
    }

    /// <summary>Waits until one of the keys has been deleted.</summary>
    /// <param name="keys">The keys, each with its create revision or <see cref="KeyPoller.AnyCreateRevision"/>.</param>
    /// <param name="seenAt">A revision at which they all exist.</param>
    /// <param name="lease">The caller's lease.</param>
    /// <param name="isWatched">Whether to watch the keys. Pass false if detecting a deletion a few seconds later is enough.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="DEngineException">The store rejects the reads, or has not responded to any of them for the lease's time to live.</exception>
    public async Call<bool> WaitForDeletionAsync(
        IEnumerable<(ReadOnlyMemory<byte> Key, long CreateRevision)> keys, long seenAt, KeyLease lease, bool isWatched, CancellationToken cancellationToken)
    {
        var outcome = new CallSource<bool>();
        FollowedKey[] followed =
            [.. keys.Select(key => new FollowedKey(key.Key, NewPoller(lease.TimeToLive, key.CreateRevision, seenAt), lease, OnEnd) { IsWatched = isWatched })];
        try
        {
            Array.ForEach(followed, Add);
            using CancellationTokenRegistration leaving =
                cancellationToken.UnsafeRegister((_, token) => outcome.Fail(new OperationCanceledException(token)), null);

            // A watch needs the thread pool, so read the keys while the pool is blocked.
            using IDisposable? blocked = isWatched ? PoolProbe.WhileBlocked(() => Array.ForEach(followed, ReadSoon)) : null;
            return await outcome.Call;
        }
        finally
        {
            foreach (FollowedKey key in followed) Remove(key);
        }

        void OnEnd(Exception? error)
        {
            if (error is null) outcome.Complete(true);
            else outcome.Fail(error);
        }
    }

    private static NotReadyException Unconfirmed(FollowedKey key) => new(
        $"The key \"{new KeyValueEntry(key.Key, default, 0).KeyText}\" could not be read for {key.Lease.TimeToLive.TotalSeconds:0.###} s, "
            + "so it may have been deleted. "
        + (key.ReadError?.Message ?? "No up-to-date response was received. Check the cluster's health."));

    /// <summary>Groups the due keys into read requests. Callers that monitor the same key share one slot in a request.</summary>
    private static IEnumerable<FollowedKey[][]> ReadsOf(IEnumerable<FollowedKey> due)
    {
        List<FollowedKey[]> read = [];
        int bytes = 0;
        foreach (IGrouping<string, FollowedKey> callers in due.GroupBy(static key => key.Name))
        {
            read.Add([.. callers]);
            bytes += callers.Key.Length;
            if (read.Count < KeysPerReadMax && bytes < KeyBytesPerReadMax) continue;
            yield return [.. read];
            (read, bytes) = ([], 0);
        }

        if (read.Count > 0) yield return [.. read];
    }

    private void ReadSoon(FollowedKey key)
    {
        lock (_gate)
        {
            key.Poller.ReadSoon(_clock.Now);
            TickBy(key.Poller.NextDeadline);
        }
    }

    /// <summary>Ends the monitoring of a key, and notifies its caller. Call it without holding the lock.</summary>
    private void End(FollowedKey key, Exception? error)
    {
        if (Remove(key)) key.OnEnd(error);
    }

    /// <summary>Schedules a tick for the deadline, unless an earlier one is scheduled. The caller must hold the lock.</summary>
    private void TickBy(TimeSpan deadline)
    {
        if (deadline < _tickedAt + TickDistance) deadline = _tickedAt + TickDistance;
        if (deadline >= _tickAt) return;
        _tickAt = deadline;
        _timer.Change(TimeSpan.FromMilliseconds(Timeouts.Milliseconds(deadline - _clock.Now)), Timeout.InfiniteTimeSpan);
    }

    private void Tick()
    {
        List<FollowedKey> due = [], unconfirmed = [];
        TimeSpan now;
        lock (_gate)
        {
            (_tickAt, _tickedAt) = (TimeSpan.MaxValue, now = _clock.Now);
            foreach (FollowedKey key in _keys)
            {
                PollStep step = key.Poller.Tick(now);
                if (step == PollStep.GiveUp) unconfirmed.Add(key);
                else TickBy(key.Poller.NextDeadline);
                if (step == PollStep.Read) due.Add(key);
            }
        }

        foreach (FollowedKey key in unconfirmed) End(key, Unconfirmed(key));
        foreach (IGrouping<ExecutionContext?, FollowedKey> keys in due.GroupBy(key => _isDecorated ? key.Context : null))
        {
            if (keys.Key is { } context) ExecutionContext.Run(context, _ => Read(keys, now), null);
            else Read(keys, now);
        }
    }

    private void Read(IEnumerable<FollowedKey> keys, TimeSpan now)
    {
        // The reads are not part of the trace of the request that acquired the lock.
        Activity.Current = null;
        foreach (FollowedKey[][] read in ReadsOf(keys)) _ = ReadAsync(read, now);
    }

    /// <summary>Reads a batch of keys. Each key is given as the array of its callers.</summary>
    private async Call<bool> ReadAsync(FollowedKey[][] keys, TimeSpan sentAt)
    {
        TxnResult seen;
        try
        {
            using var timeoutSource = new CancellationTokenSource(ReadTimeMax, TimerThread.Shared);
            Txn read = Txn.Do(keys.Select(static callers => Txn.Get(callers[0].Key, WithoutValue)));
            seen = await _store.CommitAsync(read, ReadConsistency.Linearizable, timeoutSource.Token);
        }
        catch (PermissionDeniedException) when (keys.Length > 1)
        {
            // The user may have permission for only some of the keys, so read each one separately.
            foreach (FollowedKey[] callers in keys) _ = ReadAsync([callers], sentAt);
            return false;
        }
        catch (Exception error)
        {
            // The client or its decorator may throw any exception.
            foreach (FollowedKey key in keys.SelectMany(static callers => callers)) OnReadFailed(key, error);
            return false;
        }

        for (int i = 0; i < keys.Length; i++)
        {
            foreach (FollowedKey key in keys[i]) OnRead(key, sentAt, seen.Revision, seen.Responses[i].Entry?.CreateRevision ?? 0);
        }

        return true;
    }

    private void OnRead(FollowedKey key, TimeSpan sentAt, long revision, long createRevision)
    {
        // The key may also exist in a restored cluster, so check the lineage.
        key.Lease.CheckHistory();
        lock (_gate)
        {
            key.ReadError = null;
            key.Poller.OnRead(sentAt, revision, createRevision);
            if (!key.Poller.IsGone) return;
        }

        End(key, null);
    }

    private void OnReadFailed(FollowedKey key, Exception error)
    {
        bool isTransient = error is OperationCanceledException || (TransientErrors.IsTransientForIdempotentWrite(error) && !key.Lease.HasNodeStopped);
        lock (_gate) key.ReadError = error is OperationCanceledException ? null : error;
        if (!isTransient && !key.ToleratesRejections) End(key, error);
    }
}
