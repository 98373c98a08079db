using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.EntityFrameworkCore.Update;

namespace DEngine.EntityFrameworkCore;

/// <summary>Sends a save outside a transaction as one log entry. Inside a transaction, EF Core's own executor runs the statements.</summary>
internal sealed class ReplicatedBatchExecutor(IBatchExecutor inner, DataSourceConnection own) : IBatchExecutor
{
    public bool SendsOneEntry => own.CurrentTransaction is null && !own.Replicated.IsInTransaction;

    public int Execute(IEnumerable<ModificationCommandBatch> commandBatches, IRelationalConnection connection) => SendsOneEntry
        ? SaveEntry.RunAsync(commandBatches, own, blocks: true, CancellationToken.None).GetAwaiter().GetResult()
        : inner.Execute(commandBatches, connection);

    public Task<int> ExecuteAsync(
        IEnumerable<ModificationCommandBatch> commandBatches, IRelationalConnection connection, CancellationToken cancellationToken = default) => SendsOneEntry
        ? SaveEntry.RunAsync(commandBatches, own, blocks: false, cancellationToken)
        : inner.ExecuteAsync(commandBatches, connection, cancellationToken);
}
