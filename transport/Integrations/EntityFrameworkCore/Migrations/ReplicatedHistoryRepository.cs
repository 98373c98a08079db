using Microsoft.EntityFrameworkCore.Migrations;

namespace DEngine.EntityFrameworkCore;

/// <summary>
/// EF Core's history table, in the format of the SQLite provider. Only a migration's own command creates or changes it, so an instance that has nothing to
/// migrate writes nothing, and can start when the disk is full.
/// </summary>
internal sealed class ReplicatedHistoryRepository(HistoryRepositoryDependencies dependencies) : HistoryRepository(dependencies), IHistoryRepository
{
    private const string NoIdempotentScripts = "SQLite does not support idempotent migration scripts.";

    public override LockReleaseBehavior LockReleaseBehavior => LockReleaseBehavior.Explicit;

    protected override string ExistsSql => $"SELECT count(*) FROM sqlite_schema WHERE type = 'table' AND name = {Literal(TableName)}";

    private ReplicatedConnection Connection => (ReplicatedConnection)Dependencies.Connection;

    /// <summary>Returns a query that yields a row only if the migration is in the table, or, if <c>isListed</c> is false, only if it is not.</summary>
    public string GetConditionSql(string migrationId, bool isListed) =>
        $"SELECT 1 WHERE {(isListed ? "" : "NOT ")}EXISTS (SELECT 1 FROM {SqlGenerationHelper.DelimitIdentifier(TableName)} "
        + $"WHERE {SqlGenerationHelper.DelimitIdentifier(MigrationIdColumnName)} = {Literal(migrationId)} COLLATE NOCASE)";

    bool IHistoryRepository.CreateIfNotExists() => false;

    Task<bool> IHistoryRepository.CreateIfNotExistsAsync(CancellationToken cancellationToken) => Task.FromResult(false);

    public override string GetCreateIfNotExistsScript() => GetCreateScript().Replace("CREATE TABLE ", "CREATE TABLE IF NOT EXISTS ", StringComparison.Ordinal);

    /// <summary>Many applications check for pending migrations before they migrate, so this method waits for the cluster too.</summary>
    public override IReadOnlyList<HistoryRow> GetAppliedMigrations()
    {
        using var scope = new MigrationScope(Connection);
        return base.GetAppliedMigrations();
    }

    /// <inheritdoc cref="GetAppliedMigrations"/>
    public override async Task<IReadOnlyList<HistoryRow>> GetAppliedMigrationsAsync(CancellationToken cancellationToken = default)
    {
        using var scope = new MigrationScope(Connection);
        return await base.GetAppliedMigrationsAsync(cancellationToken).ConfigureAwait(false);
    }

    public override IMigrationsDatabaseLock AcquireDatabaseLock() => LockAsync(blocks: true, CancellationToken.None).GetAwaiter().GetResult();

    public override Task<IMigrationsDatabaseLock> AcquireDatabaseLockAsync(CancellationToken cancellationToken = default) =>
        LockAsync(blocks: false, cancellationToken);

    public override string GetBeginIfNotExistsScript(string migrationId) => throw new NotSupportedException(NoIdempotentScripts);

    public override string GetBeginIfExistsScript(string migrationId) => throw new NotSupportedException(NoIdempotentScripts);

    public override string GetEndIfScript() => throw new NotSupportedException(NoIdempotentScripts);

    protected override bool InterpretExistsResult(object? value) => value is > 0L;

    private async Task<IMigrationsDatabaseLock> LockAsync(bool blocks, CancellationToken cancellationToken)
    {
        var seeding = new SeedingLock(this, Connection.Session.Client, Dependencies.Options);
        await seeding.EnsureHeldAsync(blocks, cancellationToken).ConfigureAwait(false);
        return seeding;
    }

    private string Literal(string text) => Dependencies.TypeMappingSource.FindMapping(typeof(string))!.GenerateSqlLiteral(text);
}
