using DEngine.Sqlite;
using Microsoft.Data.Sqlite;

namespace DEngine.EntityFrameworkCore;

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
        foreach (List<SqlToken> tokens in SqlTokenizer.ReadStatements(sql))
        {
            _changesSchema |= tokens[0].IsName("CREATE", "ALTER", "DROP", "REINDEX", "PRAGMA");
            if (tokens is [var pragma, var name, ..] && pragma.Is("PRAGMA") && name.IsName("defer_foreign_keys"))
                throw new InvalidOperationException(
                    "A replicated database does not support PRAGMA defer_foreign_keys. Reorder the statements, or use PRAGMA foreign_keys to turn the keys "
                    + "and their actions off and on again.");
            if (ReadForeignKeysPragma(tokens) is { } isOn)
            {
                _list.Add(isOn ? StatementAction.ForeignKeysOn : StatementAction.ForeignKeysOff, "", values);
                LeavesForeignKeysOff = !isOn;
            }
            else
            {
                _list.Add(StatementAction.Count, sql[tokens[0].Start..tokens[^1].End], values, Changes);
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

    public StatementList Build() => _list.Build(_changesSchema);

    /// <returns>Whether the statement turns foreign keys on or off, or null if it is another statement.</returns>
    private static bool? ReadForeignKeysPragma(List<SqlToken> tokens) =>
        tokens is [var pragma, var name, var assignment, var value, ..] && pragma.Is("PRAGMA") && name.IsName("foreign_keys")
        && (assignment.Is('=') ? tokens.Count == 4 : assignment.Is('(') && tokens.Count == 5)
            ? value.IsName("1", "on", "true", "yes")
            : null;
}
