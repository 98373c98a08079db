using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite;

/// <summary>Builds the command for SQL that does not come from the change tracker: ExecuteUpdate, ExecuteDelete, ExecuteSql and migrations.</summary>
internal sealed class ScriptBuilder
{
    private const string Changes = "changes", Stopped = "stopped";

    private readonly StatementListBuilder _list = new();
    private bool _changesSchema;

    public bool LeavesForeignKeysOff { get; private set; }

    public bool HasCondition => _list.FindSeries(Stopped) is not null;

    /// <summary>Returns the number of changed rows in the reply to a script that has no condition.</summary>
    public static int CountChanges(List<object?>[] reply) => reply is [[long total]] ? (int)total : 0;

    public void AddScript(string sql, SqliteParameterCollection? parameters = null)
    {
        Func<string, object?> values = StatementListBuilder.ValuesOf(parameters);
        List<SqlToken[]> statements = [.. SqlTokenizer.ReadStatements(sql).Select(static tokens => tokens.ToArray())];

        // The script is atomic anyway. A transaction that it leaves open is rejected by the database.
        if (statements is [var first, .., var last] && IsOnly(first, "BEGIN") && (IsOnly(last, "COMMIT") || IsOnly(last, "END")))
            statements = statements[1..^1];
        foreach (SqlToken[] tokens in statements)
        {
            if (tokens is [var pragma, var name, ..] && pragma.Is("PRAGMA") && TryAddPragma(name, tokens.AsSpan(2))) continue;
            _changesSchema |= tokens[0].IsName("CREATE", "ALTER", "DROP", "REINDEX");
            _list.Add(StatementAction.Count, sql[tokens[0].Start..tokens[^1].End], values, Changes);
        }
    }

    /// <summary>Makes the rest of the script do nothing if a query returns a row. The script then runs as a migration, which may read the schema.</summary>
    public void StopIf(string query)
    {
        _list.Add(StatementAction.Stop, query, StatementListBuilder.ValuesOf(null), Stopped);
        _changesSchema = true;
    }

    public bool HasStopped(List<object?>[] reply) => _list.FindSeries(Stopped) is { } series && reply[series].Count > 0;

    public StatementList Build() => _list.Build(_changesSchema);

    private static bool IsOnly(SqlToken[] statement, string keyword) =>
        statement[0].Is(keyword) && statement.Skip(1).All(static token => token.IsName("TRANSACTION", "DEFERRED", "IMMEDIATE", "EXCLUSIVE"));

    /// <returns>False if the pragma is left to the database, which rejects it.</returns>
    private bool TryAddPragma(SqlToken name, ReadOnlySpan<SqlToken> argument)
    {
        // Accept only "= value" or "(value)". Any other syntax could hide a further statement after a missing semicolon.
        if (argument is not [var opening, .. var value] || !(opening.Is('=') || opening.Is('('))) return false;
        if (opening.Is('(')) value = value is [.., var closing] && closing.Is(')') ? value[..^1] : [];
        if (value is [var sign, _] && sign.Is('-')) value = value[1..];
        if (value is not [var setting]) return false;

        if (name.IsName("defer_foreign_keys"))
            throw new InvalidOperationException(
                "A replicated database does not support PRAGMA defer_foreign_keys. Reorder the statements, or use PRAGMA foreign_keys to turn the keys and "
                + "their actions off and on again.");

        // Many applications tune their connection at startup. The node manages those settings itself.
        if (!name.IsName("foreign_keys")) return name.IsName("journal_mode", "synchronous", "busy_timeout", "cache_size", "temp_store", "mmap_size");

        bool turnsOff = !setting.IsName("1", "on", "true", "yes");
        if (turnsOff == LeavesForeignKeysOff) return true;
        _list.Add(turnsOff ? StatementAction.ForeignKeysOff : StatementAction.ForeignKeysOn, "", StatementListBuilder.ValuesOf(null));
        (LeavesForeignKeysOff, _changesSchema) = (turnsOff, true);
        return true;
    }
}
