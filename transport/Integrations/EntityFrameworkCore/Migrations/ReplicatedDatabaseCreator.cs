using System.Data.Common;
using DEngine.Sqlite;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Storage;

namespace DEngine.EntityFrameworkCore;

/// <summary>Implements <c>EnsureCreated</c> and <c>CanConnect</c>. The database itself exists as long as its cluster does.</summary>
internal sealed class ReplicatedDatabaseCreator(RelationalDatabaseCreatorDependencies dependencies) : RelationalDatabaseCreator(dependencies)
{
    private const string AnyTable = $"""
        SELECT 1 FROM sqlite_schema WHERE type = 'table' AND name NOT LIKE 'sqlite\_%' ESCAPE '\' AND name <> '{WriteConnection.ReceiptTable}'
        """;

    private ReplicatedConnection Connection => (ReplicatedConnection)Dependencies.Connection;

    /// <summary>Returns true, or throws if the cluster cannot serve a query.</summary>
    public override bool Exists() => HasRowAsync("SELECT 1", blocks: true, CancellationToken.None).GetAwaiter().GetResult();

    public override Task<bool> ExistsAsync(CancellationToken cancellationToken = default) => HasRowAsync("SELECT 1", blocks: false, cancellationToken);

    public override bool HasTables() => HasRowAsync(AnyTable, blocks: true, CancellationToken.None).GetAwaiter().GetResult();

    public override Task<bool> HasTablesAsync(CancellationToken cancellationToken = default) => HasRowAsync(AnyTable, blocks: false, cancellationToken);

    public override void Create()
    {
    }

    public override void Delete() => throw new InvalidOperationException(
        "A replicated database cannot be deleted while its cluster runs. To start from scratch, stop all nodes and delete their data directories.");

    public override bool EnsureCreated() => EnsureCreatedAsync(blocks: true, CancellationToken.None).GetAwaiter().GetResult();

    public override Task<bool> EnsureCreatedAsync(CancellationToken cancellationToken = default) => EnsureCreatedAsync(blocks: false, cancellationToken);

    private async Task<bool> EnsureCreatedAsync(bool blocks, CancellationToken cancellationToken)
    {
        using var scope = new MigrationScope(Connection);
        bool hasCreated = false;
        if (!await HasRowAsync(AnyTable, blocks, cancellationToken).ConfigureAwait(false))
        {
            var script = new ScriptBuilder();
            script.StopIf(AnyTable);
            IReadOnlyList<MigrationCommand> commands = GetCreateTablesCommands();
            hasCreated = await ReplicatedMigrationExecutor.RunAsync(script, commands, Connection, blocks, cancellationToken).ConfigureAwait(false);
        }

        CoreOptionsExtension? options = Dependencies.ContextOptions.FindExtension<CoreOptionsExtension>();
        if (options is null or { Seeder: null, AsyncSeeder: null }) return hasCreated;
        if (blocks ? options.Seeder is null : options.AsyncSeeder is null) throw new InvalidOperationException(CoreStrings.MissingSeeder);
        IHistoryRepository history = Connection.Context.GetService<IHistoryRepository>();
        if (blocks)
        {
            using (history.AcquireDatabaseLock()) options.Seeder!(Connection.Context, hasCreated);
            return hasCreated;
        }

        await using ((await history.AcquireDatabaseLockAsync(cancellationToken).ConfigureAwait(false)).ConfigureAwait(false))
            await options.AsyncSeeder!(Connection.Context, hasCreated, cancellationToken).ConfigureAwait(false);
        return hasCreated;
    }

    private async Task<bool> HasRowAsync(string query, bool blocks, CancellationToken cancellationToken)
    {
        using DbCommand command = Connection.CreateCommand();
        command.CommandText = query;
        return (blocks ? command.ExecuteScalar() : await command.ExecuteScalarAsync(cancellationToken).ConfigureAwait(false)) is not null;
    }
}
