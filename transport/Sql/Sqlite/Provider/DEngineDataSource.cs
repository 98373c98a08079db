using System.Collections.Concurrent;
using System.Data.Common;
using DEngine.Sqlite;

namespace DEngine;

/// <summary>
/// Creates ADO.NET connections to a replicated SQLite database. For a database of this process's node, <c>AddDEngineDatabase</c> registers it, with the
/// database's name as the key. Another program calls <see cref="Create"/>. It is thread-safe. See docs/guides/ado-net.md.
/// </summary>
public sealed class DEngineDataSource : DbDataSource
{
    private static readonly ConcurrentDictionary<string, DEngineDataSource> ByConnectionString = new(StringComparer.Ordinal);

    internal DEngineDataSource(DatabaseClient client) => (Client, Name, ConnectionString) = (client, client.Name, $"DEngine Database={client.Name}");

    internal DEngineDataSource(RemoteDatabase remote, string redacted) => (Remote, Name, ConnectionString) = (remote, remote.Name, redacted);

    /// <summary>
    /// Gets the connection string without its password or secret. For a database of this process's node, it only names the database, and no provider can
    /// open it. Given an empty string, Microsoft.Data.Sqlite would open a temporary database.
    /// </summary>
    public override string ConnectionString { get; }

    internal string Name { get; }

    /// <summary>Gets the access to this process's node, or null if the database is remote.</summary>
    internal DatabaseClient? Client { get; }

    /// <summary>Gets the pool of connections to other processes, or null if the database is on this process's node.</summary>
    internal RemoteDatabase? Remote { get; }

    /// <summary>
    /// Creates a data source for a program that has no node. It connects to the application's nodes, and pools its connections, so create it once. See
    /// docs/guides/remote-sql.md.
    /// </summary>
    /// <param name="connectionString">The nodes, the database, and any options of the client, such as <c>a:9081,b:9081,database=shop,user=jobs</c>.</param>
    /// <exception cref="ArgumentException">The connection string is invalid.</exception>
    /// <exception cref="IOException">A certificate or the secret cannot be loaded.</exception>
    public static DEngineDataSource Create(string connectionString)
    {
        (DEngineClientOptions options, string database, string redacted) = DEngine.ConnectionString.ParseForDatabase(connectionString);
        return new(new RemoteDatabase(options, database), redacted);
    }

    /// <summary>Returns a new connection that is closed.</summary>
    public new DEngineConnection CreateConnection() => new(this);

    /// <summary>Returns a new connection that is open.</summary>
    /// <inheritdoc cref="DEngineConnection.Open" path="/exception"/>
    public new DEngineConnection OpenConnection() => (DEngineConnection)base.OpenConnection();

    /// <inheritdoc cref="OpenConnection"/>
    public new async ValueTask<DEngineConnection> OpenConnectionAsync(CancellationToken cancellationToken = default) =>
        (DEngineConnection)await base.OpenConnectionAsync(cancellationToken).ConfigureAwait(false);

    /// <summary>Returns the data source that all users of a connection string share.</summary>
    internal static DEngineDataSource Shared(string connectionString)
    {
        ArgumentNullException.ThrowIfNull(connectionString);
        return ByConnectionString.GetOrAdd(connectionString, Create);
    }

    /// <inheritdoc/>
    protected override DbConnection CreateDbConnection() => CreateConnection();

    /// <summary>Closes the idle connections of a remote database.</summary>
    protected override void Dispose(bool disposing)
    {
        Remote?.CloseIdle();
        base.Dispose(disposing);
    }
}
