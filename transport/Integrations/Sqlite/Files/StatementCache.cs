using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite;

/// <summary>The prepared statements of the <see cref="LegacySqlRunner"/>, by their SQL.</summary>
internal sealed class StatementCache(SqliteConnection connection)
{
    /// <summary>Bounds the memory of a handler that builds a different SQL string for each command.</summary>
    private const int Capacity = 256;

    private readonly Dictionary<string, SqliteCommand> _commands = new(StringComparer.Ordinal);

    public SqliteCommand Get(string sql)
    {
        if (_commands.TryGetValue(sql, out SqliteCommand? command)) return command;
        SqlText.VerifyLegacy(sql);
        if (_commands.Count == Capacity) Clear();
        return _commands[sql] = new SqliteCommand(sql, connection);
    }

    public void Remove(string sql)
    {
        if (_commands.Remove(sql, out SqliteCommand? command)) command.Dispose();
    }

    public void Clear()
    {
        foreach (SqliteCommand command in _commands.Values) command.Dispose();
        _commands.Clear();
    }
}
