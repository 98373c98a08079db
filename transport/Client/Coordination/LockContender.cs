using DEngine.Protocol.Messages;

namespace DEngine;

/// <summary>One caller's key in a <see cref="LockQueue"/>, from its put to its deletion. Requests are repeated for as long as the lease lives.</summary>
internal sealed class LockContender : IAsyncDisposable
{
    private static readonly TimeSpan TimeToLiveDefault = TimeSpan.FromSeconds(10);

    private readonly IKeyValueClient _client;
    private readonly LockQueue _queue;
    private readonly KeyLease _lease;
    private readonly bool _ownsLease;
    private readonly CancellationTokenSource _lost = new();
    private readonly CancellationTokenRegistration _leaseEnding;
    private readonly Task _turn;
    private readonly Action _endTurn;
    private readonly Lazy<Task> _leaving;

    /// <summary>Null: no put has been sent.</summary>
    private Task? _put;

    private LockContender(IKeyValueClient client, LockQueue queue, KeyLease lease, bool ownsLease)
    {
        (_client, _queue, _lease, _ownsLease, Key) = (client, queue, lease, ownsLease, queue.KeyOf(lease));
        _leaseEnding = lease.Ending.Register(Lose);
        _turn = lease.Turns.Take(queue.Name, out _endTurn);
        _leaving = new Lazy<Task>(LeaveAsync);
    }

    public string Key { get; }

    /// <summary>Of the key; 0 until it is known.</summary>
    public long CreateRevision { get; private set; }

    public long LeaseId => _lease.Id;

    public CancellationToken Lost => _lost.Token;

    public TxnCondition HasKey => Txn.CreateRevision(Key).Is(CreateRevision);

    /// <returns>The owner; null: another one is, and the caller does not wait.</returns>
    public static async Task<LockContender?> AcquireAsync(
        IKeyValueClient client, string name, StoreBytes value, KeyLockOptions options, bool waits, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(options);
        if (options is { Lease: not null, TimeToLive: not null })
            throw new InvalidRequestException("KeyLockOptions has both a Lease and a TimeToLive. A lease has its own time to live: leave one of them out.");
        var queue = new LockQueue(name);
        cancellationToken.ThrowIfCancellationRequested();
        KeyLease lease = options.Lease ?? await client.LeaseAsync(options.TimeToLive ?? TimeToLiveDefault, cancellationToken).ConfigureAwait(false);
        var contender = new LockContender(client, queue, lease, ownsLease: options.Lease is null);
        bool isOwner = false;
        try
        {
            // The put may outlive this call, and the caller's buffer need not.
            isOwner = await contender.ContendAsync(value.Memory.ToArray(), waits, cancellationToken).ConfigureAwait(false);
            return isOwner ? contender : null;
        }
        catch (Exception error) when (error is OperationCanceledException or LeaseNotFoundException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw contender.LostWhileWaiting($"its lease {lease.Id} has ended, or could not be renewed in time");
        }
        finally
        {
            if (!isOwner) await contender.DisposeAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Changes the key's value, and keeps its place.</summary>
    public async ValueTask SetValueAsync(StoreBytes value, CancellationToken cancellationToken)
    {
        if (!Lost.IsCancellationRequested && (await _client.CommitAsync(Txn.If(HasKey).Then(Put(value)), null, cancellationToken).ConfigureAwait(false)).Succeeded) return;
        Lose();
        throw new KeyLockLostException($"Nothing was proclaimed: the leadership of \"{_queue.Name}\" has been lost or resigned. Campaign again.");
    }

    public ValueTask DisposeAsync()
    {
        // The holder is told before its successor can begin.
        Lose();
        return new ValueTask(_leaving.Value);
    }

    private static bool MayPass(Exception error) => error is NoLeaderException or NotReadyException or OverloadedException or UnknownOutcomeException;

    private async Task<bool> ContendAsync(byte[] value, bool waits, CancellationToken cancellationToken)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, Lost);
        Lost.ThrowIfCancellationRequested();
        if (!waits && !_turn.IsCompleted) return false;
        await _turn.WaitAsync(either.Token).ConfigureAwait(false);
        _put = PutAsync(value);
        await _put.WaitAsync(either.Token).ConfigureAwait(false);
        while (true)
        {
            try
            {
                TxnResult seen = await ReadAsync([Txn.Get(_queue.Keys, LockQueue.PredecessorOf(CreateRevision))], either.Token).ConfigureAwait(false);
                if (!seen.Succeeded) throw LostWhileWaiting($"its key {Key} has been deleted, or its lease has ended");
                if (seen.Responses[0].Entry is not { } predecessor)
                {
                    Lost.ThrowIfCancellationRequested();
                    _ = WatchOwnKeyAsync(seen.Revision);
                    return true;
                }

                if (predecessor.Lease == 0) throw _queue.BlockedBy(predecessor);
                if (!waits) return false;
                await UntilDeletedAsync(predecessor.Key, seen.Revision, either.Token).ConfigureAwait(false);
            }
            catch (DEngineException error) when (MayPass(error) || error is RevisionCompactedException)
            {
                await _lease.PauseAsync(either.Token).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Goes on when the caller has left: only an answer tells whether there is a key to delete.</summary>
    private async Task PutAsync(byte[] value)
    {
        Txn enter = Txn.If(Txn.Absent(Key)).Then(Put(value)).Else(Txn.Get(Key));
        while (true)
        {
            try
            {
                // A key that exists is from an earlier try whose outcome was unknown.
                TxnResult result = await _client.CommitAsync(enter, null, _lease.Lost).ConfigureAwait(false);
                if (result.Succeeded || !result.AreValuesUnavailable)
                {
                    CreateRevision = result.Succeeded ? result.Revision : result.Responses[0].Entries[0].CreateRevision;
                    return;
                }
            }
            catch (DEngineException error) when (MayPass(error))
            {
                // The same transaction finds out what came of this one.
            }

            await _lease.PauseAsync(_lease.Lost).ConfigureAwait(false);
        }
    }

    private TxnOperation Put(StoreBytes value) => Txn.Put(Key, value, new PutOptions { Lease = _lease.Id });

    /// <summary>Succeeds if the key is still there.</summary>
    private async Task<TxnResult> ReadAsync(TxnOperation[] reads, CancellationToken cancellationToken)
    {
        while (true)
        {
            // A cluster may be configured to ignore the consistency, and then answer from before the put.
            TxnResult seen = await _client.CommitAsync(Txn.If(HasKey).Then(reads), ReadConsistency.Linearizable, cancellationToken).ConfigureAwait(false);
            if (seen.Revision >= CreateRevision) return seen;
            await _lease.PauseAsync(cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task UntilDeletedAsync(KeyRange key, long seenAt, CancellationToken cancellationToken)
    {
        var deletions = new KeyWatchOptions { FromRevision = seenAt + 1, SkipPuts = true };
        await _client.WatchAsync(key, deletions, cancellationToken).FirstAsync(static batch => batch.Events.Count > 0, cancellationToken).ConfigureAwait(false);
    }

    private async Task WatchOwnKeyAsync(long seenAt)
    {
        for (bool isFirst = true; !Lost.IsCancellationRequested; isFirst = false)
        {
            try
            {
                TxnResult? seen = isFirst ? null : await ReadAsync([], Lost).ConfigureAwait(false);
                if (seen is not { Succeeded: false }) await UntilDeletedAsync(Key, seen?.Revision ?? seenAt, Lost).ConfigureAwait(false);
                Lose();
            }
            catch (DEngineException error) when (error.Code == ErrorCodes.HistoryChanged)
            {
                // The cluster may have lost the key, and may give its revision to another.
                Lose();
            }
            catch (Exception)
            {
                // A watch that has ended says nothing about the key. If the cluster stays away, the lease is lost.
                await _lease.PauseAsync(Lost).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    /// <summary>The token is cancelled at once, and the application's callbacks run on another thread.</summary>
    private void Lose() => _ = _lost.CancelAsync();

    private KeyLockLostException LostWhileWaiting(string reason) => new($"The wait for \"{_queue.Name}\" has failed: {reason}. Ask again to get a new place in the queue.");

    private async Task LeaveAsync()
    {
        _leaseEnding.Unregister();
        if (_ownsLease) await _lease.DisposeAsync().ConfigureAwait(false);
        else await DeleteKeyAsync().WaitAsync(KeyLease.DisposalTimeMax, _lease.Time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>The caller's lease lives on and would keep the key for ever, so this goes on in the background until the key or the lease is gone.</summary>
    private async Task DeleteKeyAsync()
    {
        try
        {
            if (_put is null) return;
            await _put.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

            // With the condition, a deletion that arrives late spares the key of the next turn.
            Txn delete = (CreateRevision == 0 ? Txn.If() : Txn.If(HasKey)).Then(Txn.Delete(Key));
            while (!_lease.Lost.IsCancellationRequested)
            {
                try
                {
                    await _client.CommitAsync(delete, null, _lease.Lost).ConfigureAwait(false);
                    return;
                }
                catch (Exception error) when (error is not (InvalidRequestException or PermissionDeniedException))
                {
                    await _lease.PauseAsync(_lease.Lost).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                }
            }
        }
        finally
        {
            _endTurn();
        }
    }
}
