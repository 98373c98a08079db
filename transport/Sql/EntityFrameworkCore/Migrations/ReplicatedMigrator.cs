using Microsoft.EntityFrameworkCore.Migrations;

namespace DEngine.EntityFrameworkCore;

/// <summary>Tells the connection when EF Core's own migrator is running, which chooses the migrations, generates their SQL and calls the seeder.</summary>
internal sealed class ReplicatedMigrator(IMigrator migrator, DataSourceConnection connection) : IMigrator
{
    public void Migrate(string? targetMigration = null)
    {
        using var scope = new MigrationScope(connection, ignoresTransaction: true);
        migrator.Migrate(targetMigration);
    }

    public async Task MigrateAsync(string? targetMigration = null, CancellationToken cancellationToken = default)
    {
        using var scope = new MigrationScope(connection, ignoresTransaction: true);
        await migrator.MigrateAsync(targetMigration, cancellationToken).ConfigureAwait(false);
    }

    public string GenerateScript(
        string? fromMigration = null, string? toMigration = null, MigrationsSqlGenerationOptions options = MigrationsSqlGenerationOptions.Default) =>
        migrator.GenerateScript(fromMigration, toMigration, options);

    public bool HasPendingModelChanges() => migrator.HasPendingModelChanges();
}
