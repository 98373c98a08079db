using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite;

/// <summary>Describes how to read the rows of a table in a fixed order, and how to insert them again.</summary>
/// <param name="Name">The name of the table.</param>
/// <param name="Rowid">A name for the rowid that no column hides, or null for a WITHOUT ROWID table.</param>
/// <param name="Columns">The columns, in the order of their declaration.</param>
/// <param name="Order">The terms for ORDER BY that match the table's B-tree.</param>
internal sealed record TableLayout(string Name, string? Rowid, List<SchemaColumn> Columns, string[] Order)
{
    /// <summary>
    /// The tables that a snapshot does not contain as ordinary ones, as an SQL list. Of the planner's statistics, only sqlite_stat1 is replicated, because
    /// the other tables depend on the build of SQLite.
    /// </summary>
    public const string SpecialTables = $"('sqlite_sequence', 'sqlite_stat2', 'sqlite_stat3', 'sqlite_stat4', '{WriteConnection.ReceiptTable}')";

    /// <summary>Gets the quoted names of the generated columns that are not stored.</summary>
    public IEnumerable<string> VirtualColumns => Columns.Where(static column => !column.IsStored).Select(static column => column.QuotedName);

    /// <summary>
    /// Reads the names of the application's tables, including those in which virtual tables store their data, in the order of their creation.
    /// </summary>
    public static List<string> ReadNames(SqliteConnection connection) =>
        SchemaObject.ReadWhere(connection, $"type = 'table' AND rootpage > 0 AND name NOT IN {SpecialTables}").ConvertAll(static table => table.Name);

    public static IEnumerable<TableLayout> ReadAll(SqliteConnection connection) => ReadNames(connection).Select(table => Read(connection, table));

    /// <exception cref="SqliteException">The table's rowids cannot be read.</exception>
    public static TableLayout Read(SqliteConnection connection, string table)
    {
        List<SchemaColumn> columns = SchemaColumn.ReadAll(connection, table);

        // Given the name of a table, index_xinfo returns rows only for a WITHOUT ROWID table. Its columns are seqno, cid, name, desc, coll and key.
        string[] key = [.. connection.Pragma("index_xinfo", table, static row => row.GetBoolean(5) ? TermOf(row) : null).OfType<string>()];
        if (key.Length > 0) return new TableLayout(table, null, columns, key);

        string rowid = Array.Find(["_rowid_", "rowid", "oid"], name => !columns.Exists(column => name.Equals(column.Name, StringComparison.OrdinalIgnoreCase)))
            ?? throw WriteRules.Reject($"The table {table} has columns named rowid, _rowid_ and oid, so a snapshot cannot read its rowids. Rename one.");
        return new TableLayout(table, rowid, columns, [rowid]);
    }

    /// <summary>Returns the term for ORDER BY or CREATE INDEX that a row of index_xinfo describes.</summary>
    public static string TermOf(SqliteDataReader row) =>
        $"{SqlText.Quote(row.GetString(2))} COLLATE {SqlText.Quote(row.GetString(4))}{(row.GetBoolean(3) ? " DESC" : "")}";

    /// <summary>Returns the columns whose values a snapshot contains, after the rowid.</summary>
    public List<SchemaColumn> SnapshotColumns(bool withStoredColumns) => Columns.FindAll(column => withStoredColumns ? column.IsStored : !column.IsGenerated);

    public string SelectSql(bool withStoredColumns) =>
        $"SELECT {string.Join(", ", NamesInRow(withStoredColumns))} FROM {SqlText.Quote(Name)} ORDER BY {string.Join(", ", Order)}";

    public string InsertSql(bool withStoredColumns)
    {
        string[] names = NamesInRow(withStoredColumns);
        return $"INSERT INTO {SqlText.Quote(Name)} ({string.Join(", ", names)}) VALUES ({string.Join(", ", names.Select(static _ => "?"))})";
    }

    private string[] NamesInRow(bool withStoredColumns) =>
        [.. Rowid is null ? [] : (string[])[Rowid], .. SnapshotColumns(withStoredColumns).Select(static column => column.QuotedName)];
}
