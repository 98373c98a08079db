using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>
/// Records what the statements of a migration can have changed, including their triggers, as SQLite's authorizer reports it. It may include too much, but
/// never too little. A rename marks the old name as replaced, and a name that did not exist before counts as replaced too.
/// </summary>
internal sealed class MigrationChanges
{
    private readonly HashSet<string> _existing, _replaced = NewSet(), _altered = NewSet(), _inserted = NewSet(), _deleted = NewSet();
    private readonly Dictionary<string, HashSet<string>> _updatedColumns = new(StringComparer.OrdinalIgnoreCase);
    private string _statement = "";
    private bool _mayReplaceRows;

    public MigrationChanges(SqliteConnection connection)
    {
        _existing = new(ReadTables(connection), StringComparer.OrdinalIgnoreCase);
        _mayReplaceRows = SchemaObject.ReadWhere(connection, "sql LIKE '%REPLACE%'").Count > 0;
    }

    /// <summary>Gets whether the migration has not changed the schema or written any table.</summary>
    public bool IsEmpty { get; private set; } = true;

    /// <summary>Called before SQLite prepares a statement.</summary>
    public void OnStatement(string sql)
    {
        _mayReplaceRows |= sql.Contains("REPLACE", StringComparison.OrdinalIgnoreCase);
        _statement = sql;
    }

    public void OnAuthorized(int action, string? first, string? second)
    {
        if (first is null) return;
        switch (action)
        {
            case raw.SQLITE_INSERT:
                _inserted.Add(first);
                break;
            case raw.SQLITE_DELETE:
                _deleted.Add(first);
                break;
            case raw.SQLITE_UPDATE:
                (_updatedColumns[first] = _updatedColumns.GetValueOrDefault(first) ?? NewSet()).Add(second ?? "");
                break;
            case raw.SQLITE_ALTER_TABLE when second is not null:
                (FrozenSqlPatterns.HasKeyword(_statement, "RENAME|DROP") ? _replaced : _altered).Add(second);

                // The existing rows get the default value of a new foreign key.
                if (FrozenSqlPatterns.HasKeyword(_statement, "REFERENCES") && FrozenSqlPatterns.HasKeyword(_statement, "DEFAULT|AS")) _inserted.Add(second);
                break;
            case raw.SQLITE_CREATE_TABLE or raw.SQLITE_CREATE_VTABLE or raw.SQLITE_DROP_TABLE or raw.SQLITE_DROP_VTABLE:
                _replaced.Add(first);
                break;
            default:
                // Every other change to the schema also writes the schema table.
                return;
        }

        IsEmpty = false;
    }

    /// <summary>Returns whether a table or its columns were created, dropped or renamed, so that anything about it can differ.</summary>
    public bool IsReplaced(string table) => _replaced.Contains(table);

    /// <summary>Call it when the statements have run.</summary>
    public void Complete(SqliteConnection connection) => _replaced.UnionWith(ReadTables(connection).Where(table => !_existing.Contains(table)));

    public bool HasNewColumns(string table) => IsReplaced(table) || _altered.Contains(table);

    public bool HasWrites(string table) => IsReplaced(table) || _inserted.Contains(table) || _deleted.Contains(table) || _updatedColumns.ContainsKey(table);

    /// <summary>Returns whether a table can contain a combination of values in the columns that it did not contain before.</summary>
    /// <param name="table">The name of the table.</param>
    /// <param name="columns">The names of the columns, or null if any update can change them.</param>
    public bool CanGainKeys(string table, IEnumerable<string>? columns) => IsReplaced(table) || _inserted.Contains(table) || IsUpdated(table, columns);

    /// <summary>Returns whether a table can lack a combination of values in the columns that it contained before.</summary>
    /// <inheritdoc cref="CanGainKeys" path="/param"/>
    public bool CanLoseKeys(string table, IEnumerable<string>? columns) =>
        IsReplaced(table) || _deleted.Contains(table) || IsUpdated(table, columns) || (_mayReplaceRows && HasWrites(table));

    private static HashSet<string> NewSet() => new(StringComparer.OrdinalIgnoreCase);

    private static IEnumerable<string> ReadTables(SqliteConnection connection) =>
        SchemaObject.ReadWhere(connection, "type = 'table'").Select(static table => table.Name);

    private bool IsUpdated(string table, IEnumerable<string>? columns) =>
        _updatedColumns.TryGetValue(table, out HashSet<string>? updated) && (columns is null || updated.Contains("ROWID") || updated.Overlaps(columns));
}
