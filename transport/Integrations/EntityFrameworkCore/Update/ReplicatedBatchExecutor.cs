using System.Data.Common;
using DEngine.Sqlite;
using Microsoft.Data.Sqlite;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.EntityFrameworkCore.Update;
using SQLitePCL;

namespace DEngine.EntityFrameworkCore;

/// <summary>Sends all statements of a save as one command, and gives the generated values to the entities.</summary>
internal sealed class ReplicatedBatchExecutor(
    IUpdateSqlGenerator generator, IUpdateAdapterFactory trackers, IRelationalCommandDiagnosticsLogger commandLogger,
    IDiagnosticsLogger<DbLoggerCategory.Update> updateLogger) : IBatchExecutor
{
    public int Execute(IEnumerable<ModificationCommandBatch> commandBatches, IRelationalConnection connection) =>
        SaveAsync(commandBatches, (ReplicatedConnection)connection, blocks: true, CancellationToken.None).GetAwaiter().GetResult();

    public Task<int> ExecuteAsync(
        IEnumerable<ModificationCommandBatch> commandBatches, IRelationalConnection connection, CancellationToken cancellationToken = default) =>
        SaveAsync(commandBatches, (ReplicatedConnection)connection, blocks: false, cancellationToken);

    private static StatementList BuildList(List<RowChange> changes)
    {
        var list = new StatementListBuilder();
        int step = 0;
        try
        {
            for (; step < changes.Count; step++) changes[step].AddTo(list);
        }
        catch (InvalidOperationException failure)
        {
            failure.Data[StatementCommandType.StepKey] = step;
            throw;
        }

        return list.Build();
    }

    /// <summary>Returns the values that each step has returned.</summary>
    private static IEnumerable<object?[]> ReadRows(StatementList list, List<object?>[] reply)
    {
        int[] next = new int[reply.Length];
        return list.Steps.Select(step => Array.ConvertAll(list.Statements[step.Statement].Series, series => reply[series][next[series]++]));
    }

    private async Task<int> SaveAsync(
        IEnumerable<ModificationCommandBatch> batches, ReplicatedConnection connection, bool blocks, CancellationToken cancellationToken)
    {
        List<RowChange> changes = [];
        connection.Open();
        try
        {
            var keys = new GeneratedKeys(trackers.Create());
            foreach (IReadOnlyModificationCommand row in batches.SelectMany(static batch => batch.ModificationCommands))
            {
                changes.Add(new RowChange(row, connection.CreateCommand(), generator, keys));
                keys.AddKeysOf(changes[^1], step: changes.Count - 1);
            }

            if (changes.Count == 0) return 0;
            var events = new SaveEvents(connection, commandLogger, blocks, cancellationToken);
            foreach (RowChange change in changes) await events.OnExecutingAsync(change).ConfigureAwait(false);
            IEnumerable<object?[]> rows = await SendAsync(changes, connection, events, blocks, cancellationToken).ConfigureAwait(false);
            await CompleteAsync(changes, rows, connection, events).ConfigureAwait(false);
            return changes.Count;
        }
        finally
        {
            foreach (RowChange change in changes) change.Command.Dispose();
            connection.Close();
        }
    }

    /// <summary>
    /// Errors of the cluster are not wrapped in a <see cref="DbUpdateException"/>, which applications take to mean that their rows are wrong.
    /// </summary>
    private async Task<IEnumerable<object?[]>> SendAsync(
        List<RowChange> changes, ReplicatedConnection connection, SaveEvents events, bool blocks, CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                StatementList list = BuildList(changes);
                return ReadRows(list, await connection.Session.SendAsync(list, blocks, cancellationToken).ConfigureAwait(false));
            }
            catch (RowCountException failure)
            {
                IReadOnlyList<IUpdateEntry> entries = changes[failure.Step].Source.Entries;
                var conflict = new DbUpdateConcurrencyException(RelationalStrings.UpdateConcurrencyException(1, 0), entries);
                InterceptionResult decision = blocks ? updateLogger.OptimisticConcurrencyException(connection.Context, entries, conflict, null)
                    : await updateLogger.OptimisticConcurrencyExceptionAsync(connection.Context, entries, conflict, null, cancellationToken)
                        .ConfigureAwait(false);
                if (!decision.IsSuppressed) throw conflict;

                // The command was rolled back, so it is sent again without this check.
                changes[failure.Step].Action = StatementAction.Run;
            }
            catch (Exception failure) when (failure is SqliteException || failure.Data.Contains(StatementCommandType.StepKey))
            {
                List<RowChange> suspects = failure.Data[StatementCommandType.StepKey] is int step ? [changes[step]] : changes;
                await events.OnFailedAsync(suspects[^1], failure).ConfigureAwait(false);
                string message = failure is SqliteException { SqliteErrorCode: raw.SQLITE_TOOBIG } ? failure.Message : RelationalStrings.UpdateStoreException;
                throw new DbUpdateException(message, failure, [.. suspects.SelectMany(static row => row.Source.Entries)]);
            }
        }
    }

    private static async Task CompleteAsync(List<RowChange> changes, IEnumerable<object?[]> rows, ReplicatedConnection connection, SaveEvents events)
    {
        using ValueConversion conversion = ValueConversion.Rent();
        var reader = new RelationalDataReader();
        try
        {
            foreach ((RowChange change, object?[] row) in changes.Zip(rows))
            {
                if (row.Length == 0 && change.CommandId is null) continue;
                using DbDataReader values = conversion.Read(row);
                reader.Initialize(connection, change.Command, await events.OnExecutedAsync(change, values).ConfigureAwait(false), Guid.Empty, logger: null);
                if (row.Length > 0 && reader.Read()) change.Source.PropagateResults(reader);
            }
        }
        catch (Exception failure)
        {
            throw new InvalidOperationException(
                "The changes were saved, but the context could not process the result. Do not save them again with this context.", failure);
        }
    }
}
