using System.Data;
using DEngine.Sqlite;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Storage;

namespace DEngine.EntityFrameworkCore;

/// <summary>
/// Sends a migration as one entry, which does nothing if the history table shows that another instance has already run it. Inside the application's
/// transaction, EF Core's own executor runs the commands.
/// </summary>
internal sealed class ReplicatedMigrationExecutor(IMigrationCommandExecutor inner, DataSourceConnection own) : IMigrationCommandExecutor
{
    public void ExecuteNonQuery(IEnumerable<MigrationCommand> migrationCommands, IRelationalConnection connection) =>
        ExecuteNonQuery([.. migrationCommands], connection, new MigrationExecutionState(), commitTransaction: true);

    public int ExecuteNonQuery(
        IReadOnlyList<MigrationCommand> migrationCommands, IRelationalConnection connection, MigrationExecutionState executionState, bool commitTransaction,
        IsolationLevel? isolationLevel = null) => SendsOneEntry(connection, executionState)
        ? MigrateAsync(migrationCommands, executionState, blocks: true, CancellationToken.None).GetAwaiter().GetResult()
        : inner.ExecuteNonQuery(migrationCommands, connection, executionState, commitTransaction, isolationLevel);

    public Task ExecuteNonQueryAsync(
        IEnumerable<MigrationCommand> migrationCommands, IRelationalConnection connection, CancellationToken cancellationToken = default) =>
        ExecuteNonQueryAsync([.. migrationCommands], connection, new MigrationExecutionState(), commitTransaction: true, null, cancellationToken);

    public Task<int> ExecuteNonQueryAsync(
        IReadOnlyList<MigrationCommand> migrationCommands, IRelationalConnection connection, MigrationExecutionState executionState, bool commitTransaction,
        IsolationLevel? isolationLevel = null, CancellationToken cancellationToken = default) => SendsOneEntry(connection, executionState)
        ? MigrateAsync(migrationCommands, executionState, blocks: false, cancellationToken)
        : inner.ExecuteNonQueryAsync(migrationCommands, connection, executionState, commitTransaction, isolationLevel, cancellationToken);

    /// <summary>Returns a query that yields a row if the migration is in the history table, or, if <c>isListed</c> is false, if it is not.</summary>
    /// <remarks>The application can rename the table and its columns, and only the statement that deletes a row reveals those names.</remarks>
    private static string GetConditionSql(IHistoryRepository history, string migrationId, bool isListed)
    {
        string delete = history.GetDeleteScript(migrationId);
        return SqlTokenizer.ReadStatements(delete).Select(static tokens => tokens.ToArray()).ToList() is [[var verb, .., var last]] && verb.Is("DELETE")
            ? $"SELECT 1 WHERE {(isListed ? "" : "NOT ")}EXISTS (SELECT 1 {delete[verb.End..last.End].TrimStart()} COLLATE NOCASE)"
            : throw new InvalidOperationException(
                "The migration was not applied, because the history repository's GetDeleteScript is not one DELETE statement. A replicated database derives "
                + "from that statement how to check whether another instance has already applied a migration.");
    }

    /// <summary>A transaction in the execution state is the migrator's, and not the application's.</summary>
    private bool SendsOneEntry(IRelationalConnection connection, MigrationExecutionState state) =>
        connection == own && (state.Transaction is not null || !own.Replicated.IsInTransaction);

    private async Task<int> MigrateAsync(
        IReadOnlyList<MigrationCommand> commands, MigrationExecutionState state, bool blocks, CancellationToken cancellationToken)
    {
        // A migrator that the application has replaced begins a real transaction, whose lock the entry would wait for.
        if (state.Transaction is { } transaction)
        {
            if (blocks) transaction.Commit();
            else await transaction.CommitAsync(cancellationToken).ConfigureAwait(false);
            await transaction.DisposeAsync().ConfigureAwait(false);
            state.Transaction = null;
        }

        var entry = new MigrationEntry(own, commands);
        if (state.CurrentMigrationId is { } id)
        {
            IHistoryRepository history = own.Context.GetService<IHistoryRepository>();
            bool isReverting = commands[^1].CommandText == history.GetDeleteScript(id);
            (entry.Preparation, entry.Condition) = (history.GetCreateIfNotExistsScript(), GetConditionSql(history, id, isListed: !isReverting));
        }

        bool hasRun = await entry.RunAsync(blocks, cancellationToken).ConfigureAwait(false);
        state.AnyOperationPerformed |= hasRun;
        if (state.DatabaseLock is SeedingLock seeding) await seeding.EnsureHeldAsync(blocks, cancellationToken).ConfigureAwait(false);
        return hasRun ? 1 : 0;
    }
}
