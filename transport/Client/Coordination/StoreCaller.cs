using DEngine.Protocol.Messages;
using DEngine.Store;
using DEngine.Threads;

namespace DEngine;

/// <summary>
/// Calls any <see cref="IKeyValueClient"/> from a thread of the client's own. An application's decorator may block, so each call of one gets a thread, and its
/// token's callbacks run in the pool.
/// </summary>
internal readonly struct StoreCaller(IKeyValueClient client)
{
    public Call<TxnResult> CommitAsync(Txn transaction, ReadConsistency? consistency, CancellationToken cancellationToken) =>
        CallAsync((store, token) => store.CommitAsync(transaction, consistency, token), cancellationToken);

    public Call<T> CallAsync<T>(Func<IKeyValueClient, CancellationToken, ValueTask<T>> call, CancellationToken cancellationToken) =>
        client is IStoreClient own ? Call.Of(call(own.Unfenced ?? client, cancellationToken)) : CallDecoratorAsync(client, call, cancellationToken);

    /// <summary>Waits for the deletion of a key that existed at a revision.</summary>
    public Call<bool> UntilDeletedAsync(KeyRange key, long createRevision, long seenAt, CancellationToken cancellationToken)
    {
        StoreCaller store = this;
        return UntilDeletedAsync(key, seenAt, static _ => true, IsDeletedAsync, cancellationToken);

        async Call<bool> IsDeletedAsync() =>
            await store.CommitAsync(Txn.If(Txn.CreateRevision(key).Is(createRevision)), ReadConsistency.Linearizable, cancellationToken) is { Succeeded: false } seen
            && seen.Revision > seenAt;
    }

    /// <summary>Waits for a deletion after a revision. A watch needs the pool, so the store is also read now and then while that is blocked.</summary>
    /// <param name="keys">What is watched.</param>
    /// <param name="seenAt">The revision that the caller has read.</param>
    /// <param name="isAwaited">Whether the deletion of this key ends the wait.</param>
    /// <param name="isDeleted">Reads whether such a key is gone.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    public async Call<bool> UntilDeletedAsync(KeyRange keys, long seenAt, Func<KeyValueEntry, bool> isAwaited, Func<Call<bool>> isDeleted, CancellationToken cancellationToken)
    {
        IKeyValueClient store = client;
        var over = new CancellationTokenSource();
        var outcome = new CallSource<bool>();
        Task reading = Task.CompletedTask;
        try
        {
            using CancellationTokenRegistration leaving = cancellationToken.UnsafeRegister((_, token) => outcome.Fail(new OperationCanceledException(token)), null);
            using IDisposable blocked = PoolCheck.WhenBlocked(() => reading = reading.IsCompleted ? ReadAsync().AsTask() : reading);
            _ = Task.Run(WatchAsync, over.Token);
            return await outcome.Call;
        }
        finally
        {
            _ = over.CancelAsync();
        }

        async Call<bool> ReadAsync()
        {
            try
            {
                if (await isDeleted()) outcome.Complete(true);
            }
            catch (Exception error)
            {
                if (!LockContender.MayPass(error)) outcome.Fail(error);
            }

            return true;
        }

        async Task WatchAsync()
        {
            try
            {
                await store.WatchAsync(keys, new KeyWatchOptions { FromRevision = seenAt + 1, SkipPuts = true }, over.Token)
                    .FirstAsync(batch => batch.Events.Any(change => isAwaited(change.Entry)), over.Token).ConfigureAwait(false);
                outcome.Complete(true);
            }
            catch (Exception error)
            {
                outcome.Fail(error);
            }
        }
    }

    private static async Call<T> CallDecoratorAsync<T>(IKeyValueClient decorator, Func<IKeyValueClient, CancellationToken, ValueTask<T>> call, CancellationToken cancellationToken)
    {
        var relay = new CancellationTokenSource();
        using CancellationTokenRegistration relaying = cancellationToken.UnsafeRegister(static source => _ = ((CancellationTokenSource)source!).CancelAsync(), relay);
        try
        {
            return await Call.Of(await Call.Of(OwnThread.RunAsync(() => call(decorator, relay.Token).AsTask())));
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            throw new OperationCanceledException(cancellationToken);
        }
    }
}
