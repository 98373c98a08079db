using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite;

/// <summary>
/// Keeps the prepared queries of one <see cref="ReadConnection"/>, because preparing a typical query takes longer than running it. SQLite prepares a statement
/// again by itself when the schema or the statistics have changed. Not thread-safe.
/// </summary>
internal sealed class PreparedQueries(SqliteConnection connection) : IDisposable
{
    /// <summary>The memory limit for the prepared queries, which equals the size of the connection's page cache.</summary>
    private const int MaxBytes = 2 << 20;

    private readonly StatementCache<SqliteCommand> _commands = new(StatementMemory.Of, MaxBytes);
    private int _rented;

    /// <summary>Gets whether a command has not been returned, so that the connection must not serve another caller.</summary>
    public bool IsInUse => _rented > 0;

    /// <summary>Returns a command that has the given parameters. The caller must pass it to <see cref="Return"/>.</summary>
    public SqliteCommand Rent(string sql, SqliteParameterCollection parameters)
    {
        SqliteCommand command = _commands.Take(sql) ?? new SqliteCommand(sql, connection);
        for (int i = 0; i < parameters.Count; i++) command.Parameters.Add(parameters[i]);
        _rented++;
        return command;
    }

    /// <param name="command">The command. If it is reusable, its reader must be closed.</param>
    /// <param name="isReusable">Whether the next execution may use the same prepared statement.</param>
    public void Return(SqliteCommand command, bool isReusable)
    {
        _rented--;

        // The next caller could otherwise read a value by leaving its parameter out.
        command.Parameters.Clear();
        StatementMemory.ClearValues(command);
        if (isReusable && connection.Handle is not null) _commands.Return(command.CommandText, command);
        else command.Dispose();
    }

    public void Dispose() => _commands.Clear();
}
