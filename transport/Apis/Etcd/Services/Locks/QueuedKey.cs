using DEngine.Protocol.Messages;
using Grpc.Core;

namespace DEngine.Etcd.Services.Locks;

/// <summary>
/// A client's key in the queue of a lock or an election. Unlike with a <see cref="KeyLock"/>, the client renews the lease and deletes the key.
/// </summary>
/// <param name="Key">The key, as named by <see cref="LockQueue"/>.</param>
/// <param name="CreateRevision">The key's create revision, which determines its position in the queue.</param>
/// <param name="Lease">The client's lease, or one that was granted for it.</param>
internal sealed record QueuedKey(byte[] Key, long CreateRevision, long Lease)
{
    /// <summary>The TTL of the lease that etcd grants to a client that specifies none.</summary>
    private static readonly TimeSpan TimeToLiveDefault = TimeSpan.FromSeconds(60);

    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(100);

    private TxnCondition Exists => Txn.CreateRevision(Key).Is(CreateRevision);

    /// <summary>
    /// Enqueues a key, and completes when it is the first in its queue. If the wait ends in any other way, the key is deleted, unless another call has used it.
    /// </summary>
    /// <param name="node">The node. The wait ends when it stops.</param>
    /// <param name="call">The call on whose behalf the key is written.</param>
    /// <param name="queue">The queue of the lock or election.</param>
    /// <param name="lease">The lease ID, or 0 to grant a new lease.</param>
    /// <param name="value">The key's value. A key that already exists keeps its position.</param>
    /// <param name="cancellationToken">Canceled when the client has disconnected.</param>
    public static async Task<QueuedKey> AcquireAsync(
        EtcdNode node, EtcdCall call, LockQueue queue, long lease, ReadOnlyMemory<byte> value, CancellationToken cancellationToken)
    {
        if (lease == 0) lease = (await call.Store.GrantLeaseAsync(TimeToLiveDefault, id: 0, cancellationToken).ConfigureAwait(false)).Id;
        (QueuedKey queued, bool isCreated) = await EnterAsync(call, queue.KeyOf(lease), lease, value).ConfigureAwait(false);
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, node.Stopping);
        try
        {
            while (!await queued.WaitOnceAsync(call, queue, cancellationToken, ending.Token).ConfigureAwait(false)) ending.Token.ThrowIfCancellationRequested();
            return queued;
        }
        catch when (isCreated)
        {
            // Another call with the same lease may hold the lock through the same key, in which case it has put the key again. A key that is not deleted here
            // expires with its lease.
            Txn leave = Txn.If(Txn.Revision(queued.Key).Is(queued.CreateRevision)).Then(Txn.Delete(queued.Key));
            Task deleting = call.Store.CommitAsync(leave, null, CancellationToken.None).AsTask();
            await deleting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }
    }

    /// <summary>
    /// Puts the key into the queue. It continues even if the client disconnects, because only the result shows whether there is a key to delete.
    /// </summary>
    private static async Task<(QueuedKey Queued, bool IsCreated)> EnterAsync(EtcdCall call, byte[] key, long lease, ReadOnlyMemory<byte> value)
    {
        TxnOperation put = Txn.Put(key, value, new PutOptions { Lease = lease });
        Txn enter = Txn.If(Txn.Absent(key)).Then(put).Else(Txn.Get(key, new RangeOptions { KeysOnly = true }), put);
        TxnResult result = await call.Store.CommitAsync(enter, null, CancellationToken.None).ConfigureAwait(false);
        if (result is { Succeeded: false, AreValuesUnavailable: true }) throw EtcdErrors.TimedOut();
        return (new QueuedKey(key, result.Succeeded ? result.Revision : result.Responses[0].Entries[0].CreateRevision, lease), result.Succeeded);
    }

    /// <remarks>A stopping node cancels only the wait for other keys, so a lock that is free is still acquired.</remarks>
    /// <returns>True if the key is the first, or false if the queue must be read again.</returns>
    private async Task<bool> WaitOnceAsync(EtcdCall call, LockQueue queue, CancellationToken disconnected, CancellationToken cancellationToken)
    {
        try
        {
            Txn look = Txn.If(Exists).Then(Txn.Get(queue.Keys, LockQueue.PredecessorOf(CreateRevision)));
            TxnResult seen = await call.Store.CommitAsync(look, ReadConsistency.Linearizable, disconnected).ConfigureAwait(false);
            if (!seen.Succeeded) throw new RpcException(new Status(StatusCode.Unknown, "mutex: session is expired"));
            if (seen.Responses[0].Entry is not { } predecessor) return true;
            await call.Store.WatchAsync(predecessor.Key, new KeyWatchOptions { FromRevision = seen.Revision + 1, SkipPuts = true }, cancellationToken)
                .FirstAsync(static batch => batch.Events.Count > 0, cancellationToken).ConfigureAwait(false);
            return false;
        }
        catch (DEngineException error) when (TransientErrors.IsTransientForCurrentRead(error)
            && call.View.Standing == EngineStatus.MemberStanding && !call.View.HasStopped)
        {
            // The key keeps its position across a leader change.
        }

        await Task.Delay(RetryPause, cancellationToken).ConfigureAwait(false);
        return false;
    }
}
