using DEngine.Sqlite;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;

namespace DEngine.EntityFrameworkCore;

/// <summary>
/// Lets only one instance at a time run the seeder of <c>UseSeeding</c>, which typically adds the rows that it does not find. Migrations need no lock, so a
/// context without a seeder takes none. Unlike the SQLite provider's lock table, the lock ends if its holder is killed.
/// </summary>
internal sealed class SeedingLock(IHistoryRepository history, DatabaseClient client, IDbContextOptions options) : IMigrationsDatabaseLock
{
    private KeyLock? _lock;

    IHistoryRepository IMigrationsDatabaseLock.HistoryRepository => history;

    /// <summary>Acquires the lock if it is not held, which includes a lock that has expired during a long migration.</summary>
    public async Task EnsureHeldAsync(bool blocks, CancellationToken cancellationToken)
    {
        if (options.FindExtension<CoreOptionsExtension>() is null or { Seeder: null, AsyncSeeder: null }) return;
        if (_lock is { Lost.IsCancellationRequested: false }) return;
        try
        {
            _lock = await client.RetryAsync(
                () => client.Engine.Client.LockAsync($"dengine/ef-core/{client.Name}", cancellationToken), retriesWhileHalted: false, blocks, cancellationToken)
                .ConfigureAwait(false);
        }
        catch (StorageFullException)
        {
            // Continue without the lock: the application must be able to start, so that it can delete rows.
        }
    }

    public void Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();

    public ValueTask DisposeAsync() => _lock?.DisposeAsync() ?? ValueTask.CompletedTask;
}
