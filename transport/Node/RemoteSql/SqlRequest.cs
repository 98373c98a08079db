using DEngine.Protocol.Messages;

namespace DEngine.RemoteSql;

/// <summary>A message from a remote SQL connection to its node. The client waits for each response before it sends the next request.</summary>
internal abstract record SqlRequest
{
    /// <summary>Gets whether the node responds to the request.</summary>
    public bool HasResponse => this is not (CloseCursor or RollBack or Cancel);

    /// <summary>Authenticates, and chooses the database. It is the first request, and is sent only once.</summary>
    /// <param name="Database">The name of the database.</param>
    /// <param name="User">The user, or an empty string to be anonymous, or the user of the connection's certificate.</param>
    /// <param name="Password">The user's password.</param>
    internal sealed record Open(string Database, string User, string Password) : SqlRequest;

    /// <summary>Runs a command's text, and returns the first rows of its first result.</summary>
    /// <param name="Sql">One or more statements.</param>
    /// <param name="Parameters">Each value is null, a long, a double, a string or a byte array.</param>
    internal sealed record Execute(string Sql, IReadOnlyList<(string Name, object? Value)> Parameters) : SqlRequest
    {
        /// <summary>Gets the ID that the client has chosen for the results, or 0 if it needs no rows.</summary>
        public int Cursor { get; init; }

        /// <summary>Gets the cursor whose snapshot a query must read, or 0 for none.</summary>
        public int SnapshotOf { get; init; }

        public ReadConsistency Consistency { get; init; } = ReadConsistency.Linearizable;

        /// <summary>Gets whether writes are rejected. A transaction then reads a snapshot, and takes no lock.</summary>
        public bool IsReadOnly { get; init; }

        /// <summary>Gets how long to wait for the write lock, or 0 for no limit.</summary>
        public int LockTimeoutSeconds { get; init; }

        /// <summary>Gets last_insert_rowid() and changes(). The client keeps them, because they outlast its use of a pooled connection.</summary>
        public (long LastRowid, long Changes) Counters { get; init; }
    }

    /// <summary>Returns the next rows of a cursor's current result, or skips to its next result.</summary>
    internal sealed record Fetch(int Cursor, bool MovesToNextResult) : SqlRequest;

    /// <summary>Proposes a command that the client has built, such as a save or a migration of EF Core.</summary>
    internal sealed record Propose(byte[] Command, int LockTimeoutSeconds) : SqlRequest;

    /// <summary>Waits for the lock that EF Core's seeders take. It is held until the connection ends.</summary>
    internal sealed record LockSeeding : SqlRequest;

    /// <summary>Returns the next bytes of the database's snapshot as the reply, or none at its end. The first such request takes the snapshot.</summary>
    internal sealed record Export(ReadConsistency Consistency) : SqlRequest;

    internal sealed record CloseCursor(int Cursor) : SqlRequest;

    /// <summary>Rolls back the open transaction, if there is one.</summary>
    internal sealed record RollBack : SqlRequest;

    /// <summary>Cancels the running request, if there is one. It is the only message that a client sends while it waits for a response.</summary>
    internal sealed record Cancel : SqlRequest;
}
