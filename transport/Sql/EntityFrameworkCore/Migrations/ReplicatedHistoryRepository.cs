using Microsoft.EntityFrameworkCore.Migrations;

namespace DEngine.EntityFrameworkCore;

/// <summary>Wraps the SQLite provider's history repository, or the application's replacement, which still define the table and its SQL.</summary>
/// <param name="inner">The wrapped repository.</param>
/// <param name="connection">The context's connection.</param>
/// <param name="isForMigrator">
/// Whether the caller is EF Core's migrator. A migration's own entry creates and changes the table, and needs no lock. So an instance that has nothing to
/// migrate writes nothing, and can start when the disk is full.
/// </param>
internal sealed class ReplicatedHistoryRepository(IHistoryRepository inner, DataSourceConnection connection, bool isForMigrator) : IHistoryRepository
{
    public LockReleaseBehavior LockReleaseBehavior => isForMigrator ? LockReleaseBehavior.Explicit : inner.LockReleaseBehavior;

    private bool IsCreatedByMigration => isForMigrator && !connection.Replicated.IsInTransaction;

    public bool CreateIfNotExists() => !IsCreatedByMigration && inner.CreateIfNotExists();

    public Task<bool> CreateIfNotExistsAsync(CancellationToken cancellationToken = default) =>
        IsCreatedByMigration ? Task.FromResult(false) : inner.CreateIfNotExistsAsync(cancellationToken);

    /// <summary>Many applications check for pending migrations before they migrate, so this method waits for the cluster too.</summary>
    public IReadOnlyList<HistoryRow> GetAppliedMigrations()
    {
        using var scope = new MigrationScope(connection);
        return inner.GetAppliedMigrations();
    }

    /// <inheritdoc cref="GetAppliedMigrations"/>
    public async Task<IReadOnlyList<HistoryRow>> GetAppliedMigrationsAsync(CancellationToken cancellationToken = default)
    {
        using var scope = new MigrationScope(connection);
        return await inner.GetAppliedMigrationsAsync(cancellationToken).ConfigureAwait(false);
    }

    public IMigrationsDatabaseLock AcquireDatabaseLock() => isForMigrator
        ? SeedingLock.AcquireAsync(this, connection, blocks: true, CancellationToken.None).GetAwaiter().GetResult()
        : inner.AcquireDatabaseLock();

    public Task<IMigrationsDatabaseLock> AcquireDatabaseLockAsync(CancellationToken cancellationToken = default) =>
        isForMigrator ? SeedingLock.AcquireAsync(this, connection, blocks: false, cancellationToken) : inner.AcquireDatabaseLockAsync(cancellationToken);

    public bool Exists() => inner.Exists();

    public Task<bool> ExistsAsync(CancellationToken cancellationToken = default) => inner.ExistsAsync(cancellationToken);

    public void Create() => inner.Create();

    public Task CreateAsync(CancellationToken cancellationToken = default) => inner.CreateAsync(cancellationToken);

    public string GetCreateScript() => inner.GetCreateScript();

    public string GetCreateIfNotExistsScript() => inner.GetCreateIfNotExistsScript();

    public string GetInsertScript(HistoryRow row) => inner.GetInsertScript(row);

    public string GetDeleteScript(string migrationId) => inner.GetDeleteScript(migrationId);

    public string GetBeginIfNotExistsScript(string migrationId) => inner.GetBeginIfNotExistsScript(migrationId);

    public string GetBeginIfExistsScript(string migrationId) => inner.GetBeginIfExistsScript(migrationId);

    public string GetEndIfScript() => inner.GetEndIfScript();
}
