using System.Data.Common;
using System.Transactions;
using DEngine.Sqlite;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;
using Microsoft.EntityFrameworkCore.Migrations.Operations;
using Microsoft.EntityFrameworkCore.Storage;

namespace DEngine.EntityFrameworkCore;

/// <summary>Implements <c>EnsureCreated</c>, <c>EnsureDeleted</c> and <c>CanConnect</c>. The database itself exists as long as its cluster does.</summary>
internal sealed class ReplicatedDatabaseCreator(RelationalDatabaseCreatorDependencies dependencies, DataSourceConnection connection)
    : RelationalDatabaseCreator(dependencies)
{
    private const string OwnObjects = $"FROM sqlite_schema WHERE {SchemaObject.OfApplication}";
    private const string AnyTable = $"SELECT 1 {OwnObjects} AND type = 'table'";

    /// <summary>Views and virtual tables have no root page, and come first. A virtual table drops the tables that store it.</summary>
    private const string DropScript = $"""
        SELECT group_concat(format('DROP %s IF EXISTS "%w";', type, name), '') FROM (SELECT * {OwnObjects} AND type IN ('table', 'view') ORDER BY rootpage)
        """;

    /// <summary>Waits for the cluster, and returns true. Migrations begin with this call, even in services that the application has replaced.</summary>
    public override bool Exists() => ExistsAsync(blocks: true, CancellationToken.None).GetAwaiter().GetResult();

    /// <inheritdoc cref="Exists"/>
    public override Task<bool> ExistsAsync(CancellationToken cancellationToken = default) => ExistsAsync(blocks: false, cancellationToken);

    public override bool CanConnect() => CanConnectAsync(blocks: true, CancellationToken.None).GetAwaiter().GetResult();

    public override Task<bool> CanConnectAsync(CancellationToken cancellationToken = default) => CanConnectAsync(blocks: false, cancellationToken);

    public override bool HasTables() => QueryAsync(AnyTable, blocks: true, CancellationToken.None).GetAwaiter().GetResult() is not null;

    public override async Task<bool> HasTablesAsync(CancellationToken cancellationToken = default) =>
        await QueryAsync(AnyTable, blocks: false, cancellationToken).ConfigureAwait(false) is not null;

    public override void Create()
    {
    }

    public override void Delete() => EnsureDeleted();

    public override Task DeleteAsync(CancellationToken cancellationToken = default) => EnsureDeletedAsync(cancellationToken);

    public override bool EnsureDeleted() => DropAllAsync(blocks: true, CancellationToken.None).GetAwaiter().GetResult();

    public override Task<bool> EnsureDeletedAsync(CancellationToken cancellationToken = default) => DropAllAsync(blocks: false, cancellationToken);

    public override bool EnsureCreated() => EnsureCreatedAsync(blocks: true, CancellationToken.None).GetAwaiter().GetResult();

    public override Task<bool> EnsureCreatedAsync(CancellationToken cancellationToken = default) => EnsureCreatedAsync(blocks: false, cancellationToken);

    private async Task<bool> ExistsAsync(bool blocks, CancellationToken cancellationToken)
    {
        using var scope = new MigrationScope(connection);
        return await QueryAsync("SELECT 1", blocks, cancellationToken).ConfigureAwait(false) is not null;
    }

    private async Task<bool> CanConnectAsync(bool blocks, CancellationToken cancellationToken)
    {
        try
        {
            return await QueryAsync("SELECT 1", blocks, cancellationToken).ConfigureAwait(false) is not null;
        }
        catch (Exception failure) when (!Dependencies.ExceptionDetector.IsCancellation(failure, cancellationToken))
        {
            return false;
        }
    }

    private async Task<bool> DropAllAsync(bool blocks, CancellationToken cancellationToken)
    {
        if (connection.Replicated.Source.Client is not { IsTemporary: true })
        {
            throw new InvalidOperationException(
                "A replicated database cannot be deleted while its cluster runs. To start from scratch, stop all nodes and delete their data directories. "
                + "In a test, set DEngine:Temporary to true, which gives the test its own node.");
        }

        using var scope = new MigrationScope(connection);
        if (await QueryAsync(DropScript, blocks, cancellationToken).ConfigureAwait(false) is not string drops) return false;
        var operation = new SqlOperation { Sql = $"PRAGMA foreign_keys = 0; {drops} PRAGMA foreign_keys = 1;", SuppressTransaction = true };
        await ExecuteAsync(Dependencies.MigrationsSqlGenerator.Generate([operation]), blocks, cancellationToken).ConfigureAwait(false);
        return true;
    }

    private async Task<bool> EnsureCreatedAsync(bool blocks, CancellationToken cancellationToken)
    {
        using var withoutAmbient = new TransactionScope(TransactionScopeOption.Suppress, TransactionScopeAsyncFlowOption.Enabled);
        using var scope = new MigrationScope(connection);
        bool hasCreated = await QueryAsync(AnyTable, blocks, cancellationToken).ConfigureAwait(false) is null
            && await TryCreateTablesAsync(blocks, cancellationToken).ConfigureAwait(false);

        CoreOptionsExtension? options = Dependencies.ContextOptions.FindExtension<CoreOptionsExtension>();
        if (options is null or { Seeder: null, AsyncSeeder: null }) return hasCreated;
        if (blocks ? options.Seeder is null : options.AsyncSeeder is null) throw new InvalidOperationException(CoreStrings.MissingSeeder);
        IHistoryRepository history = connection.Context.GetService<IHistoryRepository>();
        IMigrationsDatabaseLock seeding = await SeedingLock.AcquireAsync(history, connection, blocks, cancellationToken).ConfigureAwait(false);
        if (blocks)
        {
            using (seeding) options.Seeder!(connection.Context, hasCreated);
            return hasCreated;
        }

        await using (seeding.ConfigureAwait(false)) await options.AsyncSeeder!(connection.Context, hasCreated, cancellationToken).ConfigureAwait(false);
        return hasCreated;
    }

    /// <returns>False if another instance has created the tables in the meantime.</returns>
    private async Task<bool> TryCreateTablesAsync(bool blocks, CancellationToken cancellationToken)
    {
        IReadOnlyList<MigrationCommand> commands = GetCreateTablesCommands();
        if (!connection.Replicated.IsInTransaction)
            return await new MigrationEntry(connection, commands) { Condition = AnyTable }.RunAsync(blocks, cancellationToken).ConfigureAwait(false);
        await ExecuteAsync(commands, blocks, cancellationToken).ConfigureAwait(false);
        return true;
    }

    private async Task ExecuteAsync(IReadOnlyList<MigrationCommand> commands, bool blocks, CancellationToken cancellationToken)
    {
        if (blocks) Dependencies.MigrationCommandExecutor.ExecuteNonQuery(commands, connection);
        else await Dependencies.MigrationCommandExecutor.ExecuteNonQueryAsync(commands, connection, cancellationToken).ConfigureAwait(false);
    }

    /// <returns>The first value of the first row, or null if there is no row.</returns>
    private async Task<object?> QueryAsync(string query, bool blocks, CancellationToken cancellationToken)
    {
        await connection.OpenAsync(blocks, cancellationToken).ConfigureAwait(false);
        try
        {
            using DbCommand command = connection.DbConnection.CreateCommand();
            command.CommandText = query;
            return blocks ? command.ExecuteScalar() : await command.ExecuteScalarAsync(cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            await connection.CloseAsync(blocks).ConfigureAwait(false);
        }
    }
}
