using DEngine.Protocol.Messages;
using Grpc.Core;

namespace DEngine.Etcd.Services.Locks;

/// <summary>A client's key in the queue of a lock or an election. Unlike with a <see cref="KeyLock"/>, the client renews the lease and deletes the key.</summary>
/// <param name="Key">As <see cref="LockQueue"/> names it.</param>
/// <param name="CreateRevision">Its place in the queue.</param>
/// <param name="Lease">The client's, or one that was granted for it.</param>
internal sealed record QueuedKey(byte[] Key, long CreateRevision, long Lease)
{
    /// <summary>Of the lease that etcd grants to a client that names none.</summary>
    private static readonly TimeSpan TimeToLiveDefault = TimeSpan.FromSeconds(60);

    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(100);

    private TxnCondition Exists => Txn.CreateRevision(Key).Is(CreateRevision);

    /// <summary>Completes when the key is the first of its queue. If the wait ends in any other way, a key that no other call has used is deleted.</summary>
    /// <param name="node">Its stop ends the wait.</param>
    /// <param name="call">On whose behalf.</param>
    /// <param name="queue">Of the lock or election.</param>
    /// <param name="lease">0: one is granted.</param>
    /// <param name="value">Of the key. A key that exists keeps its place.</param>
    /// <param name="cancellationToken">The client has left.</param>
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
            // Another call with this lease may hold the lock by the same key, and has then put it again. A key that stays ends with its lease.
            Txn leave = Txn.If(Txn.Revision(queued.Key).Is(queued.CreateRevision)).Then(Txn.Delete(queued.Key));
            Task deleting = call.Store.CommitAsync(leave, null, CancellationToken.None).AsTask();
            await deleting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }
    }

    /// <summary>Goes on when the client has left: only the answer tells whether there is a key to delete.</summary>
    private static async Task<(QueuedKey Queued, bool IsCreated)> EnterAsync(EtcdCall call, byte[] key, long lease, ReadOnlyMemory<byte> value)
    {
        TxnOperation put = Txn.Put(key, value, new PutOptions { Lease = lease });
        Txn enter = Txn.If(Txn.Absent(key)).Then(put).Else(Txn.Get(key, new RangeOptions { KeysOnly = true }), put);
        TxnResult result = await call.Store.CommitAsync(enter, null, CancellationToken.None).ConfigureAwait(false);
        if (result is { Succeeded: false, AreValuesUnavailable: true }) throw EtcdErrors.TimedOut();
        return (new QueuedKey(key, result.Succeeded ? result.Revision : result.Responses[0].Entries[0].CreateRevision, lease), result.Succeeded);
    }

    /// <remarks>The node's stop ends only the wait for others, so a lock that is free is had.</remarks>
    /// <returns>True: the key is the first. False: the queue is to be read again.</returns>
    private async Task<bool> WaitOnceAsync(EtcdCall call, LockQueue queue, CancellationToken left, CancellationToken cancellationToken)
    {
        try
        {
            Txn look = Txn.If(Exists).Then(Txn.Get(queue.Keys, LockQueue.PredecessorOf(CreateRevision)));
            TxnResult seen = await call.Store.CommitAsync(look, ReadConsistency.Linearizable, left).ConfigureAwait(false);
            if (!seen.Succeeded) throw new RpcException(new Status(StatusCode.Unknown, "mutex: session is expired"));
            if (seen.Responses[0].Entry is not { } predecessor) return true;
            await call.Store.WatchAsync(predecessor.Key, new KeyWatchOptions { FromRevision = seen.Revision + 1, SkipPuts = true }, cancellationToken)
                .FirstAsync(static batch => batch.Events.Count > 0, cancellationToken).ConfigureAwait(false);
            return false;
        }
        catch (DEngineException error) when (PassingErrors.OfReadFromPresent(error)
            && call.View.Standing == EngineStatus.MemberStanding && !call.View.HasStopped)
        {
            // The key keeps its place through a change of leader.
        }

        await Task.Delay(RetryPause, cancellationToken).ConfigureAwait(false);
        return false;
    }
}
