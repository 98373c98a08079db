using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>
/// Checks deferred foreign keys at the end of a command. SQLite would check them only at the commit, which depends on how this node batches commands.
/// </summary>
/// <remarks>
/// SQLite counts violations, and rejects a commit unless the count is zero. Its status reports only a positive count, but some statements leave a negative one,
/// such as an update of a row that is its own parent. Adding one violation reveals that, because the count is then still not positive.
/// </remarks>
internal sealed class DeferredKeys(SqliteConnection connection, OwnStatements own)
{
    /// <summary>Applications cannot use the prefix. The table has no rowids, so writing it does not change last_insert_rowid().</summary>
    private const string Probe = "sqlite_dengine_probe";

    private bool? _areDeclared;

    /// <summary>Call it before the connection becomes defensive.</summary>
    public void Register() => connection.Run($"""
        PRAGMA writable_schema = ON;
        CREATE TEMP TABLE {Probe} (id PRIMARY KEY, parent REFERENCES {Probe} DEFERRABLE INITIALLY DEFERRED) WITHOUT ROWID;
        PRAGMA writable_schema = OFF
        """);

    public void ForgetSchema() => _areDeclared = null;

    /// <returns>The error that a commit would fail with, or null. After an error, the caller must roll back to a savepoint, which restores the count.</returns>
    public SqliteException? FindViolation(SqlScope scope)
    {
        if (IsCountPositive())
            return new SqliteException("SQLite Error 19: 'FOREIGN KEY constraint failed'.", raw.SQLITE_CONSTRAINT, raw.SQLITE_CONSTRAINT_FOREIGNKEY);
        if (scope == SqlScope.Migration) connection.Configure(raw.SQLITE_DBCONFIG_ENABLE_FKEY, true);
        else if (!(_areDeclared ??= AreDeclared())) return null;

        own.Run($"INSERT INTO temp.{Probe} VALUES (1, 2)");
        if (!IsCountPositive()) return new NegativeCountException();
        own.Run($"DELETE FROM temp.{Probe}");
        return null;
    }

    private bool AreDeclared() => SchemaObject.ReadWhere(connection, "type = 'table' AND sql LIKE '%DEFERRED%'").Count > 0;

    private bool IsCountPositive()
    {
        connection.Check(raw.sqlite3_db_status(connection.Handle, raw.SQLITE_DBSTATUS_DEFERRED_FKS, out int isPositive, out _, 0));
        return isPositive != 0;
    }

    /// <summary>The failure of a command for which release 0.8.0 replies with success, and then halts because it cannot commit.</summary>
    internal sealed class NegativeCountException() : SqliteException(
        "SQLite reports a violation of a deferred foreign key. That can also happen if a statement updates the key of a row that references itself, so "
            + "exclude the rows whose key does not change.",
        raw.SQLITE_CONSTRAINT, raw.SQLITE_CONSTRAINT_FOREIGNKEY);
}
