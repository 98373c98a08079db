using DEngine.StateMachines;
using Microsoft.Data.Sqlite;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace DEngine.Sqlite;

/// <summary>
/// Checks SQLite at startup, opens the database to remote callers, and logs failed migrations, because a program that raises the version gets no reply from
/// them.
/// </summary>
internal sealed partial class DatabaseHostedService(string name, IReplicated<ReplicatedDatabase> database, IServiceProvider services, ILogger logger)
    : IHostedService
{
    public Task StartAsync(CancellationToken cancellationToken)
    {
        using SqliteConnection probe = Connections.Open("", SqliteOpenMode.ReadWriteCreate);
        if (!TemporaryFileVfs.IsSupported) VerifyTemporaryDirectory(probe);
        LogVersion(logger, name, SqliteLibrary.Identity);

        // The running migration raises the event, and must not wait for a logger or fail with it.
        database.Local.Runner.MigrationFailed += (version, failure) => _ = Task.Run(() => LogFailure(logger, name, version, failure), CancellationToken.None);
        database.Local.Files.Warnings.Subscribe(message => LogWarning(logger, name, message));
        if (database is IWriteLockSender sender) database.Local.Files.Lock.Attach(sender);
        RemoteSqlOptions remote = services.GetService<IOptionsMonitor<RemoteSqlOptions>>()?.Get(name) ?? new();
        database.Local.Endpoint = SqlExecutor.CreateEndpoint(new DatabaseClient(services, name, database), database.Local, remote);
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Another build of SQLite uses the temporary directory. Without one, the first large command would halt every replica.</summary>
    /// <param name="probe">A temporary database, for which SQLite creates a file once it outgrows its cache.</param>
    private static void VerifyTemporaryDirectory(SqliteConnection probe)
    {
        try
        {
            probe.Run("PRAGMA cache_size = 1; CREATE TABLE probe AS SELECT zeroblob(100000)");
        }
        catch (SqliteException failure)
        {
            throw new IOException("SQLite cannot write temporary files. Set the environment variable SQLITE_TMPDIR to a writable directory.", failure);
        }
    }

    [LoggerMessage(1401, LogLevel.Information, "The database \"{Name}\" uses {Library}.")]
    private static partial void LogVersion(ILogger logger, string name, string library);

    [LoggerMessage(1402, LogLevel.Warning, "The database \"{Name}\" needs attention. {Problem}")]
    private static partial void LogWarning(ILogger logger, string name, string problem);

    [LoggerMessage(1400, LogLevel.Error, "The migration of the database \"{Name}\" to version {Version} failed, and was rolled back. The previous schema stays "
        + "in use. Fix the rows and call MigrateAsync, or add a migration that replaces the failed one.")]
    private static partial void LogFailure(ILogger logger, string name, int version, Exception failure);
}
