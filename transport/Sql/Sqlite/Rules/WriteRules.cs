using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>The origin of the SQL that is running on the write connection.</summary>
internal enum SqlScope
{
    Package,
    Command,
    Migration,

    /// <summary>An ANALYZE statement of a command or migration, for which SQLite runs its own statements on the statistics.</summary>
    Analysis,

    /// <summary>A query in a trial. No replica runs it, so it may read anything.</summary>
    Query,
}

/// <summary>
/// Rejects statements that would make replicas differ, break the shared transaction, or store something that a snapshot does not contain. SQLite asks the
/// authorizer while it prepares a statement, also about the triggers and views that the statement uses.
/// </summary>
internal sealed class WriteRules(CurrentTimeGuard timeGuard)
{
    private readonly HashSet<string> _writtenTables = new(StringComparer.Ordinal);
    private SqlScope _scope;
    private bool _needsTriggers;

    /// <summary>Gets the first rule that has been broken since <see cref="Enter"/>, as a message for the developer.</summary>
    public string? Violation { get; private set; }

    /// <summary>Gets the tables in which the statements that were prepared since <see cref="Enter"/> can insert or update rows.</summary>
    public IEnumerable<string> WrittenTables => _writtenTables.Order(StringComparer.Ordinal);

    /// <summary>Gets or sets the rules for the running entry.</summary>
    public RuleSet ActiveRules { get; set; }

    /// <summary>Gets or sets the record of the running migration, or null if none is kept.</summary>
    public MigrationChanges? Changes { get; set; }

    public static SqliteException Reject(string message) => new(message, raw.SQLITE_AUTH, raw.SQLITE_AUTH);

    public static string? FindModuleViolation(string? module) => module?.ToLowerInvariant() is "fts5" or "fts5vocab" or "rtree" or "rtree_i32" ? null
        : $"Virtual tables of the module {module} are not supported. The supported modules are fts5, fts5vocab, rtree and rtree_i32.";

    public void Register(SqliteConnection connection)
    {
        connection.Check(raw.sqlite3_set_authorizer(connection.Handle, (delegate_authorizer)Authorize, null));
        raw.sqlite3_update_hook(connection.Handle, (delegate_update)OnRowWritten, null);
    }

    public void Enter(SqlScope scope)
    {
        (_scope, Violation) = (scope, null);
        _writtenTables.Clear();
    }

    /// <summary>Returns the exception that the application should get for a failed statement, or null if that is the original one.</summary>
    public SqliteException? Translate(SqliteException failure) =>
        Violation is not null ? Reject(Violation) : failure.SqliteErrorCode > 0xFF ? SqliteErrors.WithPrimaryCode(failure) : null;

    /// <summary>
    /// Returns whether a migration may have left a table without its <see cref="RowidLimit"/> trigger since the last call. This covers cached statements,
    /// because SQLite prepares them again after any schema change.
    /// </summary>
    public bool TakeNeedForTriggers()
    {
        bool result = _needsTriggers;
        _needsTriggers = false;
        return result;
    }

    private static bool Is(string? name, string expected) => expected.Equals(name, StringComparison.OrdinalIgnoreCase);

    private static bool IsInternalTable(string? name) => name?.StartsWith("sqlite_", StringComparison.OrdinalIgnoreCase) == true;

    private void OnRowWritten(object state, int action, utf8z database, utf8z table, long rowid)
    {
        if (rowid > RowidLimit.Max) Violation ??= RowidLimit.Message;
        if (action != raw.SQLITE_DELETE) timeGuard.OnRowWritten(rowid);
    }

    private int Authorize(object state, int action, utf8z first, utf8z second, utf8z database, utf8z trigger)
    {
        if (_scope == SqlScope.Package) return raw.SQLITE_OK;
        if (_scope == SqlScope.Query)
            return action != raw.SQLITE_PRAGMA || ReadConnection.AllowsPragma(first.utf8_to_string()) ? raw.SQLITE_OK : raw.SQLITE_DENY;
        string? name = first.utf8_to_string(), detail = second.utf8_to_string();
        if (_scope == SqlScope.Migration && action is raw.SQLITE_CREATE_TABLE or raw.SQLITE_ALTER_TABLE or raw.SQLITE_DROP_TEMP_TRIGGER)
            _needsTriggers = true;
        if (_scope == SqlScope.Migration) Changes?.OnAuthorized(action, name, detail);
        if (action is raw.SQLITE_INSERT or raw.SQLITE_UPDATE && name is not null) _writtenTables.Add(name);

        // The number of receipts differs between nodes.
        if (action == raw.SQLITE_ANALYZE && Is(name, WriteConnection.ReceiptTable)) return raw.SQLITE_IGNORE;
        if (FindViolation(action, name, detail, database.utf8_to_string()) is not { } violation) return raw.SQLITE_OK;
        Violation ??= violation;
        return raw.SQLITE_DENY;
    }

    private string? FindViolation(int action, string? first, string? second, string? database) => action switch
    {
        _ when Is(first, WriteConnection.ReceiptTable) || Is(second, WriteConnection.ReceiptTable) =>
            $"{WriteConnection.ReceiptTable} is reserved for DEngine.",
        raw.SQLITE_SELECT or raw.SQLITE_FUNCTION or raw.SQLITE_RECURSIVE => null,
        raw.SQLITE_TRANSACTION or raw.SQLITE_SAVEPOINT => "Transactions and savepoints are not allowed. Every command and migration is already atomic."
            + (ActiveRules.AcceptsOrdinarySql || _scope != SqlScope.Migration ? "" : RuleSet.AfterUpgrade("a migration can contain BEGIN and COMMIT")),
        raw.SQLITE_ATTACH or raw.SQLITE_DETACH => "ATTACH is not allowed, because other databases are not replicated.",

        // Creating any temporary object inserts a row into the schema of the database "temp".
        raw.SQLITE_INSERT when database == "temp" => "Temporary tables, views and triggers are not allowed, because a restart would lose them.",

        // FTS5, R*Tree and ALTER TABLE use these pragmas internally. StatementClassifier rejects the application's own PRAGMA statements.
        raw.SQLITE_PRAGMA when first is "page_size" || (first is "data_version" or "quick_check" && database is not null) => null,
        raw.SQLITE_PRAGMA => $"PRAGMA {first} is not allowed, because its effect or result can differ between nodes.",
        _ when _scope == SqlScope.Analysis => null,
        _ => _scope == SqlScope.Migration ? FindViolationInMigration(action, second) : FindViolationInCommand(action, first),
    };

    private static string? FindViolationInMigration(int action, string? module) => action == raw.SQLITE_CREATE_VTABLE ? FindModuleViolation(module) : null;

    private static string? FindViolationInCommand(int action, string? table) => action switch
    {
        // The schema table has page numbers, which differ between nodes. An R*Tree reads the statistics.
        raw.SQLITE_READ when IsInternalTable(table) && !Is(table, "sqlite_sequence") && !Is(table, "sqlite_stat1") =>
            $"A command cannot read {table}. Use context.Version instead.",
        raw.SQLITE_READ => null,
        raw.SQLITE_INSERT or raw.SQLITE_UPDATE or raw.SQLITE_DELETE when !IsInternalTable(table) => null,
        _ => "A command cannot change the schema or SQLite's internal tables. Use a migration.",
    };
}
