using DEngine.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.EntityFrameworkCore.Update;

namespace DEngine.EntityFrameworkCore;

/// <summary>Sends a save outside a transaction as one log entry. Inside a transaction, EF Core's own executor runs the statements.</summary>
internal sealed class ReplicatedBatchExecutor(IBatchExecutor inner, DataSourceConnection own) : IBatchExecutor
{
    /// <summary>
    /// Returns false if the save belongs in a transaction. <see cref="AutoTransactionBehavior.Always"/> asks for one, so that transaction interceptors see
    /// every save, but must not prevent saves until the cluster has been upgraded.
    /// </summary>
    public async Task<bool> SendsOneEntryAsync(bool blocks, CancellationToken cancellationToken)
    {
        if (own.CurrentTransaction is not null || own.Replicated.IsInTransaction) return false;
        if (own.Context.Database.AutoTransactionBehavior != AutoTransactionBehavior.Always) return true;
        if (own.Replicated.Source.Client is not { } client) return false;

        // A replica that is catching up may not know the cluster's feature level yet.
        if (!HasTransactions(client)) (await client.OpenAsync(Consistency.Linearizable, blocks, cancellationToken).ConfigureAwait(false)).Dispose();
        return !HasTransactions(client);
    }

    public int Execute(IEnumerable<ModificationCommandBatch> commandBatches, IRelationalConnection connection) =>
        SendsOneEntryAsync(blocks: true, CancellationToken.None).GetAwaiter().GetResult()
            ? SaveEntry.RunAsync(commandBatches, own, blocks: true, CancellationToken.None).GetAwaiter().GetResult()
            : inner.Execute(commandBatches, connection);

    public async Task<int> ExecuteAsync(
        IEnumerable<ModificationCommandBatch> commandBatches, IRelationalConnection connection, CancellationToken cancellationToken = default) =>
        await SendsOneEntryAsync(blocks: false, cancellationToken).ConfigureAwait(false)
            ? await SaveEntry.RunAsync(commandBatches, own, blocks: false, cancellationToken).ConfigureAwait(false)
            : await inner.ExecuteAsync(commandBatches, connection, cancellationToken).ConfigureAwait(false);

    private static bool HasTransactions(DatabaseClient client) => ((EntityFrameworkDatabase)client.Database.Local).HasTransactions;
}
