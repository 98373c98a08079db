using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite;

/// <summary>A column of a table or view, with its declared type. <c>IsKey</c> means that it is part of the primary key.</summary>
internal sealed record SchemaColumn(string Name, string Type, bool IsKey, bool IsGenerated, bool IsStored)
{
    public string QuotedName => SqlText.Quote(Name);

    /// <summary>Gets whether an insert converts 1.0 to 1, by SQLite's rules for the affinity of a declared type.</summary>
    public bool PrefersIntegers => Has("INT") || (Type.Length > 0 && !Array.Exists(["CHAR", "CLOB", "TEXT", "BLOB", "REAL", "FLOA", "DOUB"], Has));

    /// <summary>Gets whether the column has the affinity REAL, with which SQLite stores 1.0 as compactly as 1.</summary>
    public bool PrefersReals => Type.Length > 0 && !PrefersIntegers && !Array.Exists(["CHAR", "CLOB", "TEXT", "BLOB"], Has);

    /// <summary>Reads the columns in the order of their declaration. A table that does not exist has none.</summary>
    /// <remarks>The pragma's last value is 0 for an ordinary column, and 3 for a generated column that is stored.</remarks>
    public static List<SchemaColumn> ReadAll(SqliteConnection connection, string table) => connection.Pragma("table_xinfo", table, static row =>
        new SchemaColumn(row.GetString(1), row.GetString(2), IsKey: row.GetBoolean(5), IsGenerated: row.GetBoolean(6), IsStored: row.GetInt32(6) is 0 or 3));

    private bool Has(string part) => Type.Contains(part, StringComparison.OrdinalIgnoreCase);
}
