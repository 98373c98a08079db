using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>Inserts the rows of one table of a snapshot, with exactly the values that they had.</summary>
/// <remarks>
/// A plain INSERT cannot do that in three cases. It computes stored generated columns again, and JSON functions can then give another result than they did for
/// the original statement. For the same reason, it can find that a row violates a constraint. And it converts 1.0 to 1 in a numeric column, where CREATE TABLE
/// AS can have stored 1.0. Such rows go through an alias: a second entry in the schema, for the same B-tree, whose columns have no conversions, expressions or
/// constraints. The table's indexes are rebuilt afterward. A snapshot below feature level 0.8 lacks the stored generated columns, so its alias computes them,
/// and has no constraints either. A large table with indexes uses the alias too, because sorting an index once is much cheaper than inserting its keys in
/// random order.
/// </remarks>
internal sealed class TableLoader : IDisposable
{
    /// <summary>Applications cannot use the prefix.</summary>
    private const string Alias = "sqlite_dengine_alias";

    /// <summary>The indexes of a smaller table fit in the cache. Each alias makes SQLite read the whole schema again, so it does not pay off there.</summary>
    private const long LargeTableBytes = 1 << 20;

    private readonly SqliteConnection _connection;
    private readonly TableLayout _table;

    /// <summary>Whether a row of the snapshot has every stored value, so that none has to be computed.</summary>
    private readonly bool _hasAllValues;

    /// <summary>For each value of a row, whether an insert into the table itself would convert 1.0 to 1, and one into the alias would not.</summary>
    private readonly bool[] _prefersIntegers;
    private sqlite3_stmt _insert;
    private bool _usesAlias;
    private long _loadedBytes;

    private TableLoader(SqliteConnection connection, TableLayout table, string sql)
    {
        (_connection, _table) = (connection, table);
        _hasAllValues = sql == table.InsertSql(withStoredColumns: true);
        _prefersIntegers = !_hasAllValues ? []
            : [.. table.Rowid is null ? [] : (bool[])[false],
                .. table.SnapshotColumns(withStoredColumns: true).Select(static column => column.PrefersIntegers)];

        // The table's own conflict clause could replace or ignore a row.
        _insert = _hasAllValues && sql != table.InsertSql(withStoredColumns: false)
            ? PrepareAlias()
            : connection.Prepare($"INSERT OR FAIL{sql["INSERT".Length..]}");
    }

    /// <returns>Null unless the statement of a snapshot inserts the rows of a table.</returns>
    public static TableLoader? TryCreate(SqliteConnection connection, string sql) => sql.StartsWith("INSERT INTO \"", StringComparison.Ordinal)
        ? new TableLoader(connection, TableLayout.Read(connection, SqlTokenizer.Read(sql).ElementAt(2).Value), sql)
        : null;

    public void Insert(BinaryReader row)
    {
        long start = row.BaseStream.Position;
        if (!TryInsert(row))
        {
            SwitchToAlias();
            row.BaseStream.Position = start;
            Insert(row);
            return;
        }

        bool wasSmall = _loadedBytes < LargeTableBytes;
        _loadedBytes += row.BaseStream.Position - start;
        if (wasSmall && _loadedBytes >= LargeTableBytes && !_usesAlias && IndexBuilder.ReadIndexes(_connection, _table).Count > 0) SwitchToAlias();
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

    /// <returns>False if the row needs the alias. SQLite checks all constraints before it writes anything, so the table is then unchanged.</returns>
    private bool TryInsert(BinaryReader row)
    {
        for (int i = 0, count = raw.sqlite3_bind_parameter_count(_insert); i < count; i++)
        {
            bool isWholeReal = DatabaseSnapshotFormat.BindValue(row, _connection, _insert, i + 1);
            if (isWholeReal && !_usesAlias && _hasAllValues && _prefersIntegers[i]) return false;
        }

        try
        {
            _connection.Run(_insert);
            return true;
        }
        catch (SqliteException failure) when (!_usesAlias && SqliteErrors.IsSameOnEveryNode(failure))
        {
            return false;
        }
    }

    private void SwitchToAlias()
    {
        _insert.Dispose();
        _insert = PrepareAlias();
    }

    private sqlite3_stmt PrepareAlias()
    {
        string columns = string.Join(", ", _hasAllValues ? DefineStoredColumns() : DefineComputingColumns());
        string sql = _table.Rowid is null
            ? $"CREATE TABLE {Alias} ({columns}, PRIMARY KEY ({string.Join(", ", _table.Order)})) WITHOUT ROWID"
            : $"CREATE TABLE {Alias} ({columns})";
        _connection.ChangeSchema($"""
            INSERT INTO sqlite_schema SELECT type, '{Alias}', '{Alias}', rootpage, {SqlText.Literal(sql)}
            FROM sqlite_schema WHERE type = 'table' AND name = {SqlText.Literal(_table.Name)}
            """);
        _usesAlias = true;
        return _connection.Prepare((_table with { Name = Alias }).InsertSql(withStoredColumns: _hasAllValues));
    }

    /// <summary>Defines the table's stored columns with only the types that save space: an INTEGER PRIMARY KEY is stored only as the rowid.</summary>
    private IEnumerable<string> DefineStoredColumns()
    {
        // Any other primary key of a table with rowids has an index.
        bool keyIsRowid = _table.Rowid is not null && !IndexBuilder.ReadIndexes(_connection, _table).Exists(static index => index.IsPrimaryKey);
        return _table.SnapshotColumns(withStoredColumns: true).Select(column =>
            column.QuotedName + (keyIsRowid && column.IsKey ? " INTEGER PRIMARY KEY" : column.PrefersReals ? " REAL" : ""));
    }

    /// <summary>Defines the table's columns with only what the value of a generated column depends on: types, collations and expressions.</summary>
    private IEnumerable<string> DefineComputingColumns()
    {
        List<(string Name, SqlToken[] Expression)> generated =
            SchemaObject.ReadAll(_connection, _table.Name).First(static item => item.Type == "table").ReadGeneratedColumns();
        bool isStrict = _connection.Pragma("table_list", _table.Name, static row => row.GetBoolean(5))[0];
        foreach (SchemaColumn column in _table.Columns)
        {
            _connection.Check(
                raw.sqlite3_table_column_metadata(_connection.Handle, "main", _table.Name, column.Name, out _, out string collation, out _, out _, out _));

            // ANY converts no value in a STRICT table, but would do so in the alias.
            bool isUntyped = column.Type.Length == 0 || (isStrict && column.Type.Equals("ANY", StringComparison.OrdinalIgnoreCase));
            string definition = $"{column.QuotedName} {(isUntyped ? "" : SqlText.Quote(column.Type))} COLLATE {SqlText.Quote(collation)}";
            yield return generated.Find(item => item.Name == column.Name).Expression is [var first, ..] expression
                ? $"{definition} AS ({first.Sql[first.Start..expression[^1].End]}) {(column.IsStored ? "STORED" : "VIRTUAL")}"
                : definition;
        }
    }
}
