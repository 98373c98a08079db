using DEngine;
using DEngine.Sqlite;

namespace Microsoft.Extensions.Hosting;

/// <summary>Provides the extension methods that start a new cluster from existing SQLite files.</summary>
public static class DEngineSqliteHostExtensions
{
    /// <summary>
    /// Imports a SQLite file into the empty data directory of the host's node, as the initial state of the application's only database. The file's schema must
    /// show that it contains the latest migration. See docs/guides/sqlite-import.md.
    /// </summary>
    /// <param name="host">The host to which <c>AddDEngineSqlite</c> has added a database. It must not have been started.</param>
    /// <param name="path">The path of the file. If it has a <c>-wal</c> or <c>-journal</c> file, that must be next to it.</param>
    /// <param name="cancellationToken">Cancels the import, which then leaves nothing behind.</param>
    /// <returns>The number of imported rows.</returns>
    /// <exception cref="SqliteImportException">The file cannot be imported. The exception lists every reason.</exception>
    /// <exception cref="IOException">The node already has data or is not a voter of a new cluster, or its disk is full or has failed.</exception>
    /// <example>
    /// <code>
    /// using DEngine;
    ///
    /// var builder = Host.CreateApplicationBuilder(args);
    /// builder.Services.AddDEngine("n1.toml").AddDEngineSqlite&lt;Notes&gt;("notes");
    /// using var host = builder.Build();
    /// if (builder.Configuration["import"] is { } file) await host.ImportSqliteAsync(file);
    /// await host.RunAsync();
    ///
    /// sealed class Notes : ReplicatedDatabase
    /// {
    ///     public Notes() => AddMigration(1, "CREATE TABLE notes (id INTEGER PRIMARY KEY, text TEXT NOT NULL)");
    /// }
    /// </code>
    /// </example>
    public static Task<long> ImportSqliteAsync(this IHost host, string path, CancellationToken cancellationToken = default) =>
        host.ImportSqliteAsync([new SqliteImportSource(path)], cancellationToken);

    /// <summary>
    /// Imports SQLite files into the empty data directory of the host's node, as the initial state of the application's databases. Either all are imported, or
    /// none. See docs/guides/sqlite-import.md.
    /// </summary>
    /// <remarks>
    /// Import on one voter of a new cluster, before its first startup. The other nodes start empty, and copy the rows from it. The import logs its progress,
    /// and never changes its source.
    /// </remarks>
    /// <param name="host">The host to which <c>AddDEngineSqlite</c> has added a database. It must not have been started.</param>
    /// <param name="sources">The files, at most one for each database.</param>
    /// <param name="cancellationToken">Cancels the import, which then leaves nothing behind.</param>
    /// <returns>The number of imported rows.</returns>
    /// <exception cref="ArgumentException">A source names a database or a version that the application does not have.</exception>
    /// <exception cref="SqliteImportException">A file cannot be imported. The exception lists every reason.</exception>
    /// <exception cref="IOException">The node already has data or is not a voter of a new cluster, or its disk is full or has failed.</exception>
    public static Task<long> ImportSqliteAsync(this IHost host, IReadOnlyList<SqliteImportSource> sources, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(host);
        ArgumentNullException.ThrowIfNull(sources);
        if (sources.Count == 0 || sources.Any(static source => string.IsNullOrEmpty(source?.Path)))
            throw new ArgumentException("Specify the path of each file to import.", nameof(sources));
        return Task.Factory.StartNew(
            () => NodeImport.Run(host.Services, sources, cancellationToken), cancellationToken, TaskCreationOptions.LongRunning, TaskScheduler.Default);
    }
}
