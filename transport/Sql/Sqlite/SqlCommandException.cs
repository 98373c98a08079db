using SQLitePCL;

namespace DEngine;

/// <summary>
/// The exception that is thrown when an SQL statement in a command or a migration of a <see cref="ReplicatedDatabase"/> fails. The command or migration was
/// rolled back on every node. If this node has run it, <see cref="Exception.InnerException"/> has SQLite's own message.
/// </summary>
/// <param name="message">The error message.</param>
/// <param name="sqliteExtendedErrorCode">SQLite's extended result code.</param>
/// <param name="inner">The exception that the statement threw on this node, or null if it is not known.</param>
public sealed class SqlCommandException(string message, int sqliteExtendedErrorCode, Exception? inner = null) : Exception(message, inner)
{
    /// <summary>
    /// Gets SQLite's primary result code, such as 19 (<c>SQLITE_CONSTRAINT</c>). It is 23 (<c>SQLITE_AUTH</c>) for SQL that cannot be replicated.
    /// </summary>
    public int SqliteErrorCode => SqliteExtendedErrorCode & 0xFF;

    /// <summary>Gets SQLite's extended result code, such as 2067 (<c>SQLITE_CONSTRAINT_UNIQUE</c>).</summary>
    public int SqliteExtendedErrorCode => sqliteExtendedErrorCode;

    /// <summary>Gets whether a constraint was violated: a primary key, a foreign key, UNIQUE, NOT NULL, CHECK, or RAISE in a trigger.</summary>
    public bool IsConstraintViolation => SqliteErrorCode == raw.SQLITE_CONSTRAINT;
}
