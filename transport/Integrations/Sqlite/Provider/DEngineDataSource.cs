using System.Data.Common;
using DEngine.Sqlite;

namespace DEngine;

/// <summary>
/// Creates ADO.NET connections to a replicated SQLite database of this process's node. <c>AddDEngineDatabase</c> registers it, with the database's name as the
/// key. It is thread-safe, and holds nothing that has to be disposed of. See docs/guides/ado-net.md.
/// </summary>
public sealed class DEngineDataSource : DbDataSource
{
    internal DEngineDataSource(DatabaseClient client) => Client = client;

    /// <summary>
    /// Gets a string that names the database, and that no provider can open. Given an empty string, Microsoft.Data.Sqlite would open a temporary database.
    /// </summary>
    public override string ConnectionString => $"DEngine Database={Client.Name}";

    internal DatabaseClient Client { get; }

    /// <summary>Returns a new connection that is closed.</summary>
    public new DEngineConnection CreateConnection() => new(this);

    /// <summary>Returns a new connection that is open.</summary>
    /// <exception cref="InvalidOperationException">The caller is inside a <see cref="System.Transactions.TransactionScope"/>.</exception>
    public new DEngineConnection OpenConnection() => (DEngineConnection)base.OpenConnection();

    /// <inheritdoc cref="OpenConnection"/>
    public new async ValueTask<DEngineConnection> OpenConnectionAsync(CancellationToken cancellationToken = default) =>
        (DEngineConnection)await base.OpenConnectionAsync(cancellationToken).ConfigureAwait(false);

    /// <inheritdoc/>
    protected override DbConnection CreateDbConnection() => CreateConnection();
}
