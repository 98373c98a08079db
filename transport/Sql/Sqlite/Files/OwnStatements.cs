using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>
/// The package's own prepared statements. They are separate from the application's, because SQLite authorizes a statement only when it is prepared.
/// </summary>
internal sealed class OwnStatements(SqliteConnection connection) : IDisposable
{
    private readonly Dictionary<string, sqlite3_stmt> _statements = new(StringComparer.Ordinal);

    public sqlite3_stmt Get(string sql) => _statements.TryGetValue(sql, out sqlite3_stmt? statement) ? statement : _statements[sql] = connection.Prepare(sql);

    public void Run(string sql) => connection.Run(Get(sql));

    public long SelectNumber(string sql)
    {
        sqlite3_stmt select = Get(sql);
        long number = raw.sqlite3_step(select) == raw.SQLITE_ROW ? raw.sqlite3_column_int64(select, 0) : 0;
        connection.Check(raw.sqlite3_reset(select));
        return number;
    }

    public void Dispose()
    {
        foreach (sqlite3_stmt statement in _statements.Values) statement.Dispose();
    }
}
