using System.Text.RegularExpressions;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>Inserts the rows of one table of a snapshot, with exactly the values that they had.</summary>
/// <remarks>
/// A plain INSERT cannot do that in three cases. It computes stored generated columns again, and JSON functions can then give another result than they did for
/// the original statement. For the same reason, it can find that a row violates a constraint. And it converts 1.0 to 1 in a numeric column, where CREATE TABLE
/// AS can have stored 1.0. Such rows go through an alias: a second entry in the schema, for the same B-tree, whose columns have no types, expressions or
/// constraints. The table's indexes are rebuilt afterward.
/// </remarks>
internal sealed partial class TableLoader : IDisposable
{
    /// <summary>Applications cannot use the prefix.</summary>
    private const string Alias = "sqlite_dengine_alias";

    private readonly SqliteConnection _connection;
    private readonly TableLayout _table;

    /// <summary>For each value of a row, whether an insert into the table itself would convert 1.0 to 1. It is empty if the alias cannot be used.</summary>
    private readonly bool[] _prefersIntegers;
    private sqlite3_stmt _insert;
    private bool _usesAlias;

    private TableLoader(SqliteConnection connection, TableLayout table, string sql)
    {
        (_connection, _table) = (connection, table);
        bool hasAllValues = sql == table.InsertSql(withStoredColumns: true);
        _prefersIntegers = !hasAllValues ? []
            : [.. table.Rowid is null ? [] : (bool[])[false],
                .. table.SnapshotColumns(withStoredColumns: true).Select(static column => column.PrefersIntegers)];

        // The table's own conflict clause could replace or ignore a row.
        _insert = hasAllValues && sql != table.InsertSql(withStoredColumns: false)
            ? PrepareAlias()
            : connection.Prepare($"INSERT OR FAIL{sql["INSERT".Length..]}");
    }

    /// <returns>Null unless the statement of a snapshot inserts the rows of a table.</returns>
    public static TableLoader? TryCreate(SqliteConnection connection, string sql) => InsertedTable().Match(sql) is { Success: true } match
        ? new TableLoader(connection, TableLayout.Read(connection, match.Groups[1].Value.Replace("\"\"", "\"", StringComparison.Ordinal)), sql)
        : null;

    public void Insert(BinaryReader row)
    {
        long start = row.BaseStream.Position;
        if (TryInsert(row)) return;
        _insert.Dispose();
        _insert = PrepareAlias();
        row.BaseStream.Position = start;
        Insert(row);
    }

    /// <summary>Called after the last row.</summary>
    public void Complete()
    {
        _insert.Dispose();
        if (!_usesAlias) return;
        _connection.ChangeSchema($"DELETE FROM sqlite_schema WHERE name = '{Alias}'");
        IndexBuilder.Rebuild(_connection, _table);
    }

    public void Dispose() => _insert.Dispose();

    [GeneratedRegex("""^INSERT INTO "((?:[^"]|"")*)" \(""")]
    private static partial Regex InsertedTable();

    private static string Literal(string text) => $"'{text.Replace("'", "''", StringComparison.Ordinal)}'";

    /// <returns>False if the row needs the alias. SQLite checks all constraints before it writes anything, so the table is then unchanged.</returns>
    private bool TryInsert(BinaryReader row)
    {
        bool hasAlternative = !_usesAlias && _prefersIntegers.Length > 0;
        for (int i = 0, count = raw.sqlite3_bind_parameter_count(_insert); i < count; i++)
        {
            bool isWholeReal = DatabaseSnapshotFormat.BindValue(row, _connection, _insert, i + 1);
            if (isWholeReal && hasAlternative && _prefersIntegers[i]) return false;
        }

        try
        {
            _connection.Run(_insert);
            return true;
        }
        catch (SqliteException failure) when (hasAlternative && SqliteErrors.IsSameOnEveryNode(failure))
        {
            return false;
        }
    }

    private sqlite3_stmt PrepareAlias()
    {
        string columns = string.Join(", ", _table.SnapshotColumns(withStoredColumns: true).Select(static column => column.QuotedName));
        string sql = _table.Rowid is null
            ? $"CREATE TABLE {Alias} ({columns}, PRIMARY KEY ({string.Join(", ", _table.Order)})) WITHOUT ROWID"
            : $"CREATE TABLE {Alias} ({columns})";
        _connection.ChangeSchema($"""
            INSERT INTO sqlite_schema SELECT type, '{Alias}', '{Alias}', rootpage, {Literal(sql)}
            FROM sqlite_schema WHERE type = 'table' AND name = {Literal(_table.Name)}
            """);
        _usesAlias = true;
        return _connection.Prepare((_table with { Name = Alias }).InsertSql(withStoredColumns: true));
    }
}
