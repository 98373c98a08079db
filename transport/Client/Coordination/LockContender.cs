using System.Text;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Threads;

namespace DEngine;

/// <summary>One caller's key in a <see cref="LockQueue"/>, from its put to its deletion. Requests are retried for as long as the lease is alive.</summary>
internal sealed class LockContender : IAsyncDisposable
{
    private static readonly TimeSpan TimeToLiveDefault = TimeSpan.FromSeconds(10);

    /// <summary>Limits <see cref="TimeUntilFormerHoldersEnd"/>, so that a long lease does not make a lock unavailable for hours after a restore.</summary>
    private static readonly TimeSpan FormerHolderTimeMax = TimeSpan.FromMinutes(1);

    private readonly StoreCaller _store;
    private readonly KeyMonitor _monitor;
    private readonly LockQueue _queue;
    private readonly KeyLease _lease;
    private readonly bool _ownsLease;
    private readonly Task<bool> _turn;
    private readonly Action _endTurn;
    private readonly Lazy<Task> _leaving;

    /// <summary>The put of the key, or null if none has been sent.</summary>
    private Task<bool>? _put;

    /// <summary>The reason for the loss, or null if nothing has been lost or the lease has ended.</summary>
    private volatile string? _lossReason;

    private LockContender(IKeyValueClient client, LockQueue queue, KeyLease lease, bool ownsLease)
    {
        (_store, _queue, _lease, Key, Loss) = (new StoreCaller(client), queue, lease, queue.KeyOf(lease), new Loss(lease.Loss));
        (_monitor, _ownsLease) = (KeyMonitor.Of(client), ownsLease);
        _turn = lease.Turns.Take(queue.Name, out _endTurn);
        _leaving = new Lazy<Task>(() => ownsLease
            ? lease.DisposeAsync().AsTask()
            : Call.After(DeleteKeyAsync().AsTask(), KeyLease.DisposalTimeMax, lease.Time).AsTask());
    }

    public string Key { get; }

    /// <summary>The key's create revision, or 0 until it is known.</summary>
    public long CreateRevision { get; private set; }

    /// <summary>The fencing token, once the contender is the owner.</summary>
    public long FencingToken => FencingTokens.Of(_lease.History.Branch, CreateRevision);

    public long LeaseId => _lease.Id;

    public Loss Loss { get; }

    public TxnCondition HasKey => Txn.CreateRevision(Key).Is(CreateRevision);

    private string KeyLostReason => $"its key {Key} has been deleted, or its lease has ended";

    /// <returns>The contender, which is now the owner, or null if another contender is still the owner when the caller's timeout expires.</returns>
    public static async Call<LockContender?> AcquireAsync(
        IKeyValueClient client, string name, StoreBytes value, KeyLockOptions options, TimeSpan waitTimeout, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(options);
        if (options is { Lease: not null, TimeToLive: not null })
            throw new InvalidRequestException("KeyLockOptions has both a Lease and a TimeToLive. A lease has its own TTL, so set only one of them.");
        var queue = new LockQueue(name);

        // Copy the value, because the put may outlive this call, while the caller's buffer may not.
        byte[] own = value.Memory.ToArray();
        cancellationToken.ThrowIfCancellationRequested();
        KeyLease lease = options.Lease ?? await KeyLease.GrantAsync(client, options.TimeToLive ?? TimeToLiveDefault, TimerThread.Shared, cancellationToken);
        var contender = new LockContender(client, queue, lease, ownsLease: options.Lease is null);
        bool isOwner = false;
        try
        {
            isOwner = await contender.ContendAsync(own, waitTimeout, cancellationToken);
            return isOwner ? contender : null;
        }
        catch (Exception error) when (error is OperationCanceledException or LeaseNotFoundException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw contender.LostWhileWaiting(contender._lossReason ?? $"its lease {lease.Id} has ended, or could not be renewed in time");
        }
        finally
        {
            if (!isOwner) await Call.After(contender.DisposeAsync().AsTask());
        }
    }

    /// <summary>Changes the key's value, and keeps its position in the queue.</summary>
    public async Call<bool> SetValueAsync(StoreBytes value, CancellationToken cancellationToken)
    {
        if (!Loss.Ending.IsCancellationRequested)
        {
            if ((await _store.CommitAsync(Txn.If(HasKey).Then(Put(value)), null, cancellationToken)).Succeeded) return true;
            OnKeyEnded(error: null);
        }

        Loss.AnnounceAndWait();
        throw new KeyLockLostException($"The leader's value was not changed: the leadership of \"{_queue.Name}\" has been lost or resigned. Campaign again.");
    }

    /// <summary>Waits until one of the keys that this contender read at a revision has been deleted.</summary>
    public Call<bool> WaitForAnyDeletionAsync(IEnumerable<KeyValueEntry> ahead, long seenAt, CancellationToken cancellationToken) =>
        _monitor.WaitForDeletionAsync(ahead.Select(static entry => (entry.Key, entry.CreateRevision)), seenAt, _lease, isWatched: true, cancellationToken);

    public ValueTask DisposeAsync()
    {
        // Notify the holder before its successor can start.
        Loss.AnnounceAndWait();
        return new ValueTask(_leaving.Value);
    }

    private bool IsRetryable(DEngineException error) => TransientErrors.IsTransientForIdempotentWrite(error) && !_lease.HasNodeStopped;

    private async Call<bool> ContendAsync(byte[] value, TimeSpan waitTimeout, CancellationToken cancellationToken)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, Loss.Ending);
        Loss.Ending.ThrowIfCancellationRequested();
        using var timeout = new CancellationTokenSource(waitTimeout.TotalMilliseconds > int.MaxValue ? Timeout.InfiniteTimeSpan : waitTimeout, _lease.Time);
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(either.Token, timeout.Token);
        if (!_turn.IsCompleted && !await WaitAsync(token => Call.WaitAsync(_turn, token))) return false;
        _put = PutAsync(value).AsTask();
        await Call.WaitAsync(_put, either.Token);

        // Monitor this key, because a waiter that cannot read anything would otherwise keep its position and block everyone after it.
        FollowedKey place = FollowOwnKey(CreateRevision, isWatched: false);
        bool hasWaitedForFormerHolders = false;
        while (true)
        {
            try
            {
                TxnResult seen = await ReadAsync([Txn.Get(_queue.Keys, LockQueue.PredecessorOf(CreateRevision))], either.Token);
                if (!seen.Succeeded) throw LostWhileWaiting(KeyLostReason);
                if (seen.Responses[0].Entry is not { } predecessor)
                {
                    _lease.CheckHistory();
                    if (!hasWaitedForFormerHolders && TimeUntilFormerHoldersEnd() is { } left)
                    {
                        hasWaitedForFormerHolders = await WaitAsync(token => Call.PauseAsync(left, _lease.Time, token));
                        if (hasWaitedForFormerHolders) continue;
                        return false;
                    }

                    _monitor.Remove(place);
                    Loss.Ending.ThrowIfCancellationRequested();
                    FollowOwnKey(seen.Revision, isWatched: true);
                    return true;
                }

                _queue.ThrowUnlessContender(predecessor);
                if (!await WaitAsync(token => WaitForAnyDeletionAsync([predecessor], seen.Revision, token))) return false;
            }
            catch (DEngineException error) when (IsRetryable(error) || error is RevisionCompactedException)
            {
                await _lease.PauseAsync(either.Token);
            }
        }

        // The timeout applies only to waiting for another holder.
        async Call<bool> WaitAsync(Func<CancellationToken, Call<bool>> wait)
        {
            try
            {
                if (timeout.IsCancellationRequested) return false;
                await wait(waiting.Token);
                return true;
            }
            catch (OperationCanceledException) when (!either.IsCancellationRequested)
            {
                return false;
            }
        }
    }

    /// <summary>
    /// Returns how long a holder from before a restore or an accepted data loss may still rely on the lock, or null if none can. That holder's key may be
    /// lost, so it is assumed to have the same time to live as this contender. A lineage that seems to begin far in the future has a wrong date.
    /// </summary>
    private TimeSpan? TimeUntilFormerHoldersEnd()
    {
        if (_lease.Time.GetUtcNow() - FencingTokens.StartOf(_lease.History.Branch, CreateRevision) is not { } age) return null;
        TimeSpan timeToLive = _lease.TimeToLive < FormerHolderTimeMax ? _lease.TimeToLive : FormerHolderTimeMax;
        return age.Duration() >= timeToLive ? null : age > TimeSpan.Zero ? timeToLive - age : timeToLive;
    }

    /// <summary>Puts the contender's key. It continues after the caller has given up, because only a response shows whether there is a key to delete.</summary>
    private async Call<bool> PutAsync(byte[] value)
    {
        Txn enter = Txn.If(Txn.Absent(Key)).Then(Put(value)).Else(Txn.Get(Key));
        long start = _lease.Time.GetTimestamp();
        while (true)
        {
            try
            {
                // If the key exists, it is from an earlier attempt whose outcome was unknown.
                TxnResult result = await _store.CommitAsync(enter, null, _lease.Loss.Ending);
                if (result.Succeeded || !result.AreValuesUnavailable)
                {
                    CreateRevision = result.Succeeded ? result.Revision : result.Responses[0].Entries[0].CreateRevision;
                    return true;
                }
            }
            catch (DEngineException error) when (IsRetryable(error))
            {
                // Retrying the same transaction reveals the outcome of this attempt. The caller does not wait for that indefinitely.
                if (_lease.Time.GetElapsedTime(start) >= _lease.TimeToLive && !Loss.Ending.IsCancellationRequested) OnKeyEnded(error);
            }

            await _lease.PauseAsync(_lease.Loss.Ending);
        }
    }

    private TxnOperation Put(StoreBytes value) => Txn.Put(Key, value, new PutOptions { Lease = _lease.Id });

    /// <summary>Runs the reads in a transaction that succeeds only if the contender's key still exists.</summary>
    private async Call<TxnResult> ReadAsync(TxnOperation[] reads, CancellationToken cancellationToken)
    {
        while (true)
        {
            // A cluster may be configured to ignore the requested consistency, and may then return a state from before the put.
            TxnResult seen = await _store.CommitAsync(Txn.If(HasKey).Then(reads), ReadConsistency.Linearizable, cancellationToken);
            if (seen.Revision >= CreateRevision) return seen;
            await _lease.PauseAsync(cancellationToken);
        }
    }

    /// <summary>Monitors the contender's key until the lock is lost. The key's deletion causes that loss.</summary>
    private FollowedKey FollowOwnKey(long seenAt, bool isWatched)
    {
        var key = new FollowedKey(Encoding.UTF8.GetBytes(Key), _monitor.NewPoller(_lease.TimeToLive, CreateRevision, seenAt), _lease, OnKeyEnded)
        {
            IsWatched = isWatched,
            ToleratesRejections = true,
        };
        _monitor.Add(key);
        Loss.Ending.UnsafeRegister(_ => _monitor.Remove(key), null);
        return key;
    }

    /// <param name="error">Null if the key has been deleted. Otherwise, the key may still exist.</param>
    private void OnKeyEnded(Exception? error)
    {
        _lossReason = error is null ? KeyLostReason : $"its place in the queue could not be confirmed ({error.Message.TrimEnd('.')})";
        Loss.Announce();
        if (error is null) Loss.Detach();

        // A holder that has been notified does not have to dispose of the lock before it requests it again with the same lease.
        if (error is not null) _ = ReleaseLaterAsync();
        else if (!_ownsLease) _ = _leaving.Value;
    }

    /// <summary>
    /// Releases the lock after a delay, because the lease would otherwise keep a key that no caller relies on. The holder gets as much time to stop as when its
    /// lease is lost.
    /// </summary>
    private async Call<bool> ReleaseLaterAsync() => await Call.After(_lease.PauseForHolderAsync().AsTask()) && await Call.After(DisposeAsync().AsTask());

    private KeyLockLostException LostWhileWaiting(string reason) => new(
        $"The wait for the lock or election \"{_queue.Name}\" failed: {reason}. Retry to get a new place in the queue.");

    /// <summary>
    /// Deletes the contender's key. The caller's lease stays alive and would keep the key forever, so this continues in the background until the key or the
    /// lease is gone.
    /// </summary>
    private async Call<bool> DeleteKeyAsync()
    {
        try
        {
            if (_put is null) return true;
            await Call.After(_put);

            // The next caller with the same lease and name puts the same key. The condition keeps a delayed deletion from removing that caller's key.
            Txn delete = (CreateRevision == 0 ? Txn.If() : Txn.If(HasKey)).Then(Txn.Delete(Key));
            while (!_lease.Loss.Ending.IsCancellationRequested && !_lease.HasNodeStopped)
            {
                try
                {
                    await _store.CommitAsync(delete, null, _lease.Loss.Ending);
                    return true;
                }
                catch (Exception error) when (error is not (InvalidRequestException or PermissionDeniedException))
                {
                    await Call.After(_lease.PauseAsync(_lease.Loss.Ending).AsTask());
                }
            }

            return false;
        }
        finally
        {
            _endTurn();
        }
    }
}
