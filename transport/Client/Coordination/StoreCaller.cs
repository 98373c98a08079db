using DEngine.Protocol.Messages;
using DEngine.Store;
using DEngine.Threads;

namespace DEngine;

/// <summary>
/// Calls any <see cref="IKeyValueClient"/> from one of the client's own threads. An application's decorator may block, so each call to a decorator gets its own
/// thread, and its token's callbacks run on the thread pool.
/// </summary>
internal readonly struct StoreCaller(IKeyValueClient client)
{
    public Call<TxnResult> CommitAsync(Txn transaction, ReadConsistency? consistency, CancellationToken cancellationToken) =>
        CallAsync((store, token) => store.CommitAsync(transaction, consistency, token), cancellationToken);

    public Call<T> CallAsync<T>(Func<IKeyValueClient, CancellationToken, ValueTask<T>> call, CancellationToken cancellationToken) =>
        client is IStoreClient own ? Call.Of(call(own.Unfenced ?? client, cancellationToken)) : CallDecoratorAsync(client, call, cancellationToken);

    /// <inheritdoc cref="StoreCalls.TryRenewLeaseAsync"/>
    public Call<bool?> TryRenewLeaseAsync(long id, CancellationToken cancellationToken) => client is IStoreClient own
        ? own.Calls.TryRenewLeaseAsync(id, cancellationToken)
        : Call.Map(CallAsync((store, token) => store.RenewLeaseAsync(id, token), cancellationToken), static renewed => (bool?)(renewed is not null));

    private static async Call<T> CallDecoratorAsync<T>(
        IKeyValueClient decorator, Func<IKeyValueClient, CancellationToken, ValueTask<T>> call, CancellationToken cancellationToken)
    {
        var relay = new CancellationTokenSource();
        using CancellationTokenRegistration relaying =
            cancellationToken.UnsafeRegister(static source => _ = ((CancellationTokenSource)source!).CancelAsync(), relay);
        try
        {
            return await Call.Of(await Call.Of(DedicatedThread.RunAsync(() => call(decorator, relay.Token).AsTask())));
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            throw new OperationCanceledException(cancellationToken);
        }
    }
}
