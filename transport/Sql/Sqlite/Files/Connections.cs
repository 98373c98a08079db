using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>Helpers for the package's own use of SQLite. All of them throw <see cref="SqliteException"/>.</summary>
internal static class Connections
{
    /// <summary>Makes checkpoints survive a power loss. Commits are not flushed; see <see cref="DatabaseFile.Sync"/>.</summary>
    public const string DurabilityPragmas = "PRAGMA synchronous = NORMAL; PRAGMA fullfsync = ON; PRAGMA checkpoint_fullfsync = ON";

    /// <param name="path">The path of the database.</param>
    /// <param name="mode">How to open it.</param>
    /// <param name="temporaryFiles">The rules for the connection's temporary files. By default, they leave the space that the replica's writes need.</param>
    public static SqliteConnection Open(string path, SqliteOpenMode mode, TemporaryFiles? temporaryFiles = null)
    {
        var connection = new SqliteConnection();
        TemporaryFileVfs? vfs = mode == SqliteOpenMode.Memory || path.Length == 0 ? null
            : TemporaryFileVfs.TryRent(temporaryFiles ?? new TemporaryFiles(path, () => SpaceGuard.HasSpaceOutsideWriter(path)));
        try
        {
            connection.ConnectionString = ConnectionString(path, mode, vfs?.Name);
            connection.Open();
        }
        catch
        {
            vfs?.Return();
            throw;
        }

        connection.StateChange += (_, _) => Interlocked.Exchange(ref vfs, null)?.Return();

        // Otherwise, closing the last connection would copy the whole write-ahead log, on the event loop.
        connection.Configure(raw.SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, true);
        return connection;
    }

    /// <summary>The provider's pool would keep files open after they have been replaced. Queries use a <see cref="ConnectionPool"/>.</summary>
    public static string ConnectionString(string path, SqliteOpenMode mode, string? vfs = null) =>
        new SqliteConnectionStringBuilder { DataSource = path, Mode = mode, Pooling = false, Vfs = vfs }.ToString();

    public static void Configure(this SqliteConnection connection, int option, bool isEnabled) =>
        connection.Check(raw.sqlite3_db_config(connection.Handle, option, isEnabled ? 1 : 0, out _));

    public static void Check(this SqliteConnection connection, int result) => SqliteException.ThrowExceptionForRC(result, connection.Handle);

    public static void Run(this SqliteConnection connection, string sql) => connection.Check(raw.sqlite3_exec(connection.Handle, sql));

    /// <summary>Runs SQL that writes sqlite_schema, and reloads the schema, which stays writable.</summary>
    public static void ChangeSchema(this SqliteConnection connection, string sql) =>
        connection.Run($"{sql}; PRAGMA writable_schema = RESET; PRAGMA writable_schema = ON");

    public static sqlite3_stmt Prepare(this SqliteConnection connection, string sql)
    {
        connection.Check(raw.sqlite3_prepare_v2(connection.Handle, sql, out sqlite3_stmt statement));
        return statement;
    }

    /// <summary>Runs a prepared statement that returns no rows, and resets it.</summary>
    public static void Run(this SqliteConnection connection, sqlite3_stmt statement)
    {
        raw.sqlite3_step(statement);

        // A reset returns the error of the step.
        connection.Check(raw.sqlite3_reset(statement));
    }

    public static List<T> Select<T>(this SqliteConnection connection, string sql, Func<SqliteDataReader, T> map, object? parameter = null)
    {
        using var command = new SqliteCommand(sql, connection);
        if (parameter is not null) command.Parameters.AddWithValue("?1", parameter);
        using SqliteDataReader reader = command.ExecuteReader();
        List<T> rows = [];
        while (reader.Read()) rows.Add(map(reader));
        return rows;
    }

    /// <summary>Runs a pragma for a table or an index. A table of the application could hide the pragma's table-valued function.</summary>
    public static List<T> Pragma<T>(this SqliteConnection connection, string pragma, string name, Func<SqliteDataReader, T> map) =>
        connection.Select($"PRAGMA main.{pragma}({SqlText.Quote(name)})", map);

    public static long SelectNumber(this SqliteConnection connection, string sql) => connection.Select(sql, static row => row.GetInt64(0))[0];

    /// <summary>Begins a read transaction, and returns the schema's version. SQLite fixes a transaction's view of the database at its first read.</summary>
    public static int BeginRead(this SqliteConnection connection)
    {
        connection.Run("BEGIN");
        return (int)connection.SelectNumber("PRAGMA user_version");
    }
}
