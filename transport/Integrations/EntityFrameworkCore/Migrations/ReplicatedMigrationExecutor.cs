using System.Data;
using DEngine.Sqlite;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Storage;

namespace DEngine.EntityFrameworkCore;

/// <summary>Sends a migration as one command, which does nothing if the history table shows that another instance has already run it.</summary>
internal sealed class ReplicatedMigrationExecutor : IMigrationCommandExecutor
{
    /// <summary>Adds the commands to a script, and sends it.</summary>
    /// <returns>False if a condition in the script has stopped it.</returns>
    public static async Task<bool> RunAsync(
        ScriptBuilder script, IEnumerable<MigrationCommand> commands, IRelationalConnection connection, bool blocks, CancellationToken cancellationToken)
    {
        foreach (MigrationCommand command in commands) script.AddScript(command.CommandText);
        DatabaseSession session = ((ReplicatedConnection)connection).Session;

        // The condition makes a retry safe. After a halt, a retry would only halt the database again as soon as an operator has skipped the migration.
        ValueTask<List<object?>[]> reply = script.HasCondition
            ? session.Client.RetryAsync(SendAsync, retriesWhileHalted: false, blocks, cancellationToken)
            : SendAsync();
        return !script.HasStopped(await reply.ConfigureAwait(false));

        ValueTask<List<object?>[]> SendAsync() => session.SendAsync(script.Build(), blocks, cancellationToken);
    }

    public void ExecuteNonQuery(IEnumerable<MigrationCommand> migrationCommands, IRelationalConnection connection) =>
        ExecuteNonQuery([.. migrationCommands], connection, new MigrationExecutionState(), commitTransaction: true);

    public int ExecuteNonQuery(
        IReadOnlyList<MigrationCommand> migrationCommands, IRelationalConnection connection, MigrationExecutionState executionState, bool commitTransaction,
        IsolationLevel? isolationLevel = null) =>
        MigrateAsync(migrationCommands, connection, executionState, blocks: true, CancellationToken.None).GetAwaiter().GetResult();

    public Task ExecuteNonQueryAsync(
        IEnumerable<MigrationCommand> migrationCommands, IRelationalConnection connection, CancellationToken cancellationToken = default) =>
        MigrateAsync([.. migrationCommands], connection, new MigrationExecutionState(), blocks: false, cancellationToken);

    public Task<int> ExecuteNonQueryAsync(
        IReadOnlyList<MigrationCommand> migrationCommands, IRelationalConnection connection, MigrationExecutionState executionState, bool commitTransaction,
        IsolationLevel? isolationLevel = null, CancellationToken cancellationToken = default) =>
        MigrateAsync(migrationCommands, connection, executionState, blocks: false, cancellationToken);

    private static async Task<int> MigrateAsync(
        IReadOnlyList<MigrationCommand> commands, IRelationalConnection connection, MigrationExecutionState state, bool blocks,
        CancellationToken cancellationToken)
    {
        var script = new ScriptBuilder();
        if (state.CurrentMigrationId is { } id)
        {
            var history = (ReplicatedHistoryRepository)connection.Context.GetService<IHistoryRepository>();
            bool isReverting = commands[^1].CommandText == history.GetDeleteScript(id);
            script.AddScript(history.GetCreateIfNotExistsScript());
            script.StopIf(history.GetConditionSql(id, isListed: !isReverting));
        }

        bool hasRun = await RunAsync(script, commands, connection, blocks, cancellationToken).ConfigureAwait(false);
        state.AnyOperationPerformed |= hasRun;
        if (state.DatabaseLock is SeedingLock seeding) await seeding.EnsureHeldAsync(blocks, cancellationToken).ConfigureAwait(false);
        return hasRun ? 1 : 0;
    }
}
