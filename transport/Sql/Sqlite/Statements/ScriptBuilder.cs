namespace DEngine.Sqlite;

/// <summary>Builds the one command for SQL that runs outside a transaction, and whose rows nobody reads: a connection's writes, and migrations.</summary>
internal sealed class ScriptBuilder
{
    private const string Changes = "changes", LastChanges = "last changes", LastRowid = "last rowid", Stopped = "stopped";

    private readonly StatementListBuilder _list = new();
    private bool _changesSchema, _changesRows, _areKeysOff;

    /// <summary>Returns the number of changed rows in the reply to a script that has no condition.</summary>
    public static int CountChanges(List<object?>[] reply) => reply is [[long total], ..] ? (int)total : 0;

    public void AddScript(string sql)
    {
        // The script is atomic anyway. A transaction that it leaves open is rejected by the database.
        List<TextStatement> statements = TextParser.Parse(sql);
        Add(TextStatement.WithoutTransactions(statements) ?? statements, StatementListBuilder.ValuesOf(null));
    }

    public void Add(List<TextStatement> statements, Func<string, object?> findValue)
    {
        foreach (TextStatement statement in statements)
        {
            if (statement.Role is StatementRole.ForeignKeysOn or StatementRole.ForeignKeysOff)
            {
                SetForeignKeys(turnsOff: statement.Role == StatementRole.ForeignKeysOff);
            }
            else if (statement.Role is not (StatementRole.IgnoredPragma or StatementRole.Inspection))
            {
                _changesSchema |= statement.ChangesSchema;
                _changesRows |= statement.ChangesRows;
                _list.Add(StatementAction.Count, statement.Sql, findValue, Changes);
            }
        }
    }

    /// <summary>Makes the rest of the script do nothing if a query returns a row. The script then runs as a migration, which may read the schema.</summary>
    public void StopIf(string query)
    {
        _list.Add(StatementAction.Stop, query, StatementListBuilder.ValuesOf(null), Stopped);
        _changesSchema = true;
    }

    public bool HasStopped(List<object?>[] reply) => _list.FindSeries(Stopped) is { } series && reply[series].Count > 0;

    /// <summary>Ends the script with a step that returns the values for <see cref="UpdateCounters"/>.</summary>
    public void ReturnCounters()
    {
        if (!_changesRows) return;
        _list.Add(StatementAction.Return, "SELECT last_insert_rowid(), changes()", StatementListBuilder.ValuesOf(null), LastRowid, LastChanges);
    }

    public void UpdateCounters(List<object?>[] reply, ConnectionCounters counters)
    {
        if (_list.FindSeries(LastChanges) is { } changes) counters.Changes = (long)reply[changes][0]!;

        // Each command starts with 0, which remains if it inserts no row.
        if (_list.FindSeries(LastRowid) is { } rowid && reply[rowid] is [long inserted and not 0]) counters.LastRowid = inserted;
    }

    public StatementList Build() => _list.Build(_changesSchema);

    private void SetForeignKeys(bool turnsOff)
    {
        if (turnsOff == _areKeysOff) return;
        _list.Add(turnsOff ? StatementAction.ForeignKeysOff : StatementAction.ForeignKeysOn, "", StatementListBuilder.ValuesOf(null));
        (_areKeysOff, _changesSchema) = (turnsOff, true);
    }
}
