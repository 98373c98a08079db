using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Migrations;

namespace DEngine.EntityFrameworkCore;

/// <summary>
/// Lets only one instance at a time run the seeder of <c>UseSeeding</c>, which typically adds the rows that it does not find. Migrations need no lock, so a
/// context without a seeder takes none. Unlike the SQLite provider's lock table, the lock ends if its holder is killed.
/// </summary>
internal sealed class SeedingLock(IHistoryRepository history, DataSourceConnection connection) : IMigrationsDatabaseLock
{
    private KeyLock? _lock;

    /// <summary>The connection that holds the lock for a remote context, whose own connection is closed between its commands.</summary>
    private DEngineConnection? _remote;

    IHistoryRepository IMigrationsDatabaseLock.HistoryRepository => history;

    public static async Task<IMigrationsDatabaseLock> AcquireAsync(
        IHistoryRepository history, DataSourceConnection connection, bool blocks, CancellationToken cancellationToken)
    {
        var seeding = new SeedingLock(history, connection);
        await seeding.EnsureHeldAsync(blocks, cancellationToken).ConfigureAwait(false);
        return seeding;
    }

    /// <summary>Acquires the lock if it is not held, which includes a lock that has expired during a long migration.</summary>
    public async Task EnsureHeldAsync(bool blocks, CancellationToken cancellationToken)
    {
        if (connection.Context.GetService<IDbContextOptions>().FindExtension<CoreOptionsExtension>() is null or { Seeder: null, AsyncSeeder: null }) return;

        // A transaction already excludes other writers, and the holder of this lock could be waiting for it.
        if (_lock is { Lost.IsCancellationRequested: false } || _remote?.Remote!.HoldsSeedingLock == true || connection.Replicated.IsInTransaction) return;
        try
        {
            if (connection.Replicated.Source.Client is { } client)
            {
                _lock = await client.RetryAsync(() => client.LockSeedingAsync(cancellationToken), retriesWhileHalted: false, blocks, cancellationToken)
                    .ConfigureAwait(false);
                return;
            }

            await (_remote ??= connection.Replicated.Source.CreateConnection()).OpenAsync(blocks, cancellationToken).ConfigureAwait(false);
            await _remote.Remote!.LockSeedingAsync(blocks, cancellationToken).ConfigureAwait(false);
        }
        catch (StorageFullException)
        {
            // Continue without the lock: the application must be able to start, so that it can delete rows.
        }
        catch
        {
            _remote?.Close();
            throw;
        }
    }

    public void Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();

    public ValueTask DisposeAsync()
    {
        _remote?.Dispose();
        return _lock?.DisposeAsync() ?? ValueTask.CompletedTask;
    }
}
