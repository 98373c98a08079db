using DEngine.Protocol.Messages;

namespace DEngine.Sqlite;

/// <summary>The reads and writes of one connection, on this process's node or on a remote one. Like the connection, it is not thread-safe.</summary>
internal abstract class DatabaseSession
{
    public virtual ReadConsistency Consistency { get; set; } = DEngine.Consistency.Linearizable;

    /// <summary>Gets or sets whether the context is migrating or seeding its database. Its queries are then linearizable, and wait for the cluster.</summary>
    public bool IsMigrating { get; set; }

    /// <inheritdoc cref="DatabaseClient.SendAsync"/>
    public abstract ValueTask<List<object?>[]> SendAsync(StatementList list, TimeSpan lockTimeout, bool blocks, CancellationToken cancellationToken);

    /// <summary>Ends the queries whose results the application has abandoned. They would keep SQLite's write-ahead log from being truncated.</summary>
    public abstract void Close();
}
