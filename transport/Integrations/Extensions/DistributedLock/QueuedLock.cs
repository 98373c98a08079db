using DEngine.Threads;
using Medallion.Threading;

namespace DEngine.Extensions.DistributedLock;

/// <summary>
/// A lock or semaphore based on a queue of keys. A caller puts a key under <paramref name="placePrefix"/>, and holds the lock once fewer than
/// <paramref name="maxCount"/> keys in <paramref name="rivals"/> are older than its own. Older keys can only be removed, so that condition stays true.
/// </summary>
internal sealed class QueuedLock(IKeyValueClient store, KeyLockOptions lease, string name, string placePrefix, KeyRange rivals, int maxCount)
    : IDistributedLock, IDistributedSemaphore
{
    public string Name => name;

    public int MaxCount => maxCount;

    public IDistributedSynchronizationHandle Acquire(TimeSpan? timeout, CancellationToken cancellationToken) =>
        TakeAsync(Checked(timeout ?? Timeout.InfiniteTimeSpan), cancellationToken).GetResult();

    public IDistributedSynchronizationHandle? TryAcquire(TimeSpan timeout, CancellationToken cancellationToken) =>
        TryTakeAsync(Checked(timeout), cancellationToken).GetResult();

    public ValueTask<IDistributedSynchronizationHandle> AcquireAsync(TimeSpan? timeout, CancellationToken cancellationToken) =>
        TakeAsync(Checked(timeout ?? Timeout.InfiniteTimeSpan), cancellationToken);

    public ValueTask<IDistributedSynchronizationHandle?> TryAcquireAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        TryTakeAsync(Checked(timeout), cancellationToken);

    /// <summary>Validates a timeout. The interfaces require the exception to be thrown by the call itself, not by its task.</summary>
    private static TimeSpan Checked(TimeSpan timeout) => timeout == Timeout.InfiniteTimeSpan || timeout.TotalMilliseconds is >= 0 and <= int.MaxValue
        ? timeout
        : throw new ArgumentOutOfRangeException(nameof(timeout), timeout, "The timeout must be between zero and 24 days, or Timeout.InfiniteTimeSpan.");

    private async Call<IDistributedSynchronizationHandle> TakeAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        await TryTakeAsync(timeout, cancellationToken) ?? throw new TimeoutException($"Timed out after {timeout} waiting for the lock \"{name}\".");

    private async Call<IDistributedSynchronizationHandle?> TryTakeAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        using var timeoutSource = new CancellationTokenSource(timeout, TimerThread.Shared);

        // A lock with a unique name is acquired immediately. It provides the lease, the retry after an unknown outcome, and the notification of a loss.
        LockContender contender =
            (await LockContender.AcquireAsync(store, $"{placePrefix}{Guid.NewGuid():N}", default, lease, Timeout.InfiniteTimeSpan, cancellationToken))!;
        bool isHeld = false;
        try
        {
            using var aborted = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, contender.Loss.Ending);
            isHeld = await WaitForTurnAsync(contender, timeoutSource.Token, aborted.Token);
            return isHeld ? new DEngineLockHandle(contender) : null;
        }
        catch (OperationCanceledException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            return contender.Loss.Ending.IsCancellationRequested ? throw QueueKeyLostError() : null;
        }
        finally
        {
            if (!isHeld) await Call.After(contender.DisposeAsync().AsTask());
        }
    }

    /// <summary>
    /// Waits until this caller holds the lock. The timeout cancels only the wait for others, never a read, so a free lock is acquired with any timeout.
    /// </summary>
    private async Call<bool> WaitForTurnAsync(LockContender contender, CancellationToken timeout, CancellationToken aborted)
    {
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(timeout, aborted);
        while (true)
        {
            try
            {
                (TxnResponse older, long revision) = await ReadOlderAsync(contender, aborted);
                aborted.ThrowIfCancellationRequested();
                if (older.Entries.Count < maxCount && !older.More) return true;
                if (timeout.IsCancellationRequested) return false;

                // No slot can become free until one of the keys directly ahead is deleted, so a release makes only the next waiters read again.
                await contender.WaitForAnyDeletionAsync(older.Entries, revision, waiting.Token);
            }
            catch (DEngineException error) when (TransientErrors.IsTransientForCurrentRead(error) && !timeout.IsCancellationRequested)
            {
                await Call.PauseAsync(TransientErrors.RetryDelay, TimerThread.Shared, aborted);
            }
        }
    }

    private async Call<(TxnResponse Older, long Revision)> ReadOlderAsync(LockContender contender, CancellationToken aborted)
    {
        var nearest = new RangeOptions { OrderBy = RangeOrder.CreateRevision, Descending = true, KeysOnly = true, Limit = maxCount };
        Txn read = Txn.If(contender.HasKey).Then(Txn.Get(rivals, nearest with { MaxCreateRevision = contender.CreateRevision - 1 }));
        TxnResult result = await new StoreCaller(store).CommitAsync(read, Consistency.Linearizable, aborted);

        // A cluster may be configured to ignore the consistency.
        if (result.Revision < contender.CreateRevision)
            throw new NotReadyException($"The node has not yet applied the request for the lock \"{name}\". Retry the operation.");
        if (!result.Succeeded) throw QueueKeyLostError();
        foreach (KeyValueEntry rival in result.Responses[0].Entries)
        {
            if (rival.Lease != 0) continue;
            throw new InvalidRequestException(
                $"The key \"{rival.KeyText}\" has no lease, and would block the lock \"{name}\" forever. Delete it, or use a dedicated prefix for locks.");
        }

        return (result.Responses[0], result.Revision);
    }

    private KeyLockLostException QueueKeyLostError() =>
        new($"Failed to acquire the lock \"{name}\": the waiter's lease expired or was revoked, or its key was deleted. Retry the operation.");
}
