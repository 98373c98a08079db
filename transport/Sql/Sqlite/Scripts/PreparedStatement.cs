using System.Globalization;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>
/// A statement of the application that SQLite has prepared. It runs on SQLite's own API where it can, which allocates nothing, and through
/// Microsoft.Data.Sqlite if the caller needs a reader, or if a value has a less common type.
/// </summary>
internal sealed class PreparedStatement : IDisposable
{
    /// <summary>Microsoft.Data.Sqlite binds values in quadratic time. This many take about 70 ms, and SQLite's maximum would cause an election.</summary>
    private const int MaxListValuesForCommand = 5000;

    private readonly SqliteConnection _connection;
    private readonly string _sql;
    private readonly sqlite3_stmt _statement;
    private readonly bool _returnsRows;
    private SqliteCommand? _command;

    public PreparedStatement(SqliteConnection connection, string sql, int[] listLengths)
    {
        (_connection, _sql, ListLengths) = (connection, sql, listLengths);
        _statement = connection.Prepare(sql);
        _returnsRows = raw.sqlite3_column_count(_statement) > 0;
        IsReadOnly = raw.sqlite3_stmt_readonly(_statement) != 0;
    }

    public int[] ListLengths { get; }

    public bool IsReadOnly { get; }

    /// <summary>Gets or sets the tables in which the statement or its triggers can insert or update rows.</summary>
    public string[] WrittenTables { get; set; } = [];

    /// <summary>Gets or sets the expressions that the statement can evaluate, and that 'now' must not reach.</summary>
    public TimeExpressions[] TimeExpressions { get; set; } = [];

    /// <summary>Runs the statement to its end, because SQLite reports a foreign key violation only there.</summary>
    public void Run(ReadOnlySpan<object?> values, RowHandler? rows)
    {
        if ((_returnsRows && rows is { NeedsReader: true }) || !TryBind(values))
        {
            RunCommand(values, rows);
            return;
        }

        int result;
        try
        {
            while (raw.sqlite3_step(_statement) == raw.SQLITE_ROW) rows?.Read(_statement);
        }
        finally
        {
            // A reset returns the error of the step.
            result = raw.sqlite3_reset(_statement);
        }

        _connection.Check(result);
        rows?.OnCompleted(_statement);

        // A cached statement must not hold on to large values.
        if (!values.IsEmpty) _connection.Check(raw.sqlite3_clear_bindings(_statement));
    }

    /// <summary>Returns the bytes that SQLite holds for it.</summary>
    public long Measure() => StatementMemory.Of(_statement) + (_command is null ? 0 : StatementMemory.Of(_command));

    public void Dispose()
    {
        _statement.Dispose();
        _command?.Dispose();
    }

    private bool TryBind(ReadOnlySpan<object?> values)
    {
        for (int i = 0; i < values.Length; i++)
        {
            if (SqlValue.TryConvert(values[i]) is not { } value) return false;
            _connection.Check(value.Bind(_statement, i + 1));
        }

        return true;
    }

    private void RunCommand(ReadOnlySpan<object?> values, RowHandler? rows)
    {
        if (ListLengths.Sum() > MaxListValuesForCommand)
            throw new InvalidOperationException(
                $"The lists of this statement have more than {MaxListValuesForCommand} values. "
                + "Write IN (SELECT value FROM json_each(@ids)), and pass JSON text.");
        SqliteParameterCollection parameters = (_command ??= new SqliteCommand(_sql, _connection)).Parameters;
        for (int i = 0; i < values.Length; i++)
        {
            if (i == parameters.Count) parameters.Add(new SqliteParameter { ParameterName = string.Create(CultureInfo.InvariantCulture, $"?{i + 1}") });
            parameters[i].Value = values[i] ?? DBNull.Value;
        }

        try
        {
            using SqliteDataReader reader = _command.ExecuteReader();
            while (reader.Read()) rows?.Read(reader);
        }
        catch (InvalidOperationException failure) when (failure.Message.StartsWith("No mapping exists", StringComparison.Ordinal))
        {
            throw new InvalidOperationException(
                $"{failure.Message} Convert the value to text or a number. If it holds the values of several parameters, name the parameters. "
                + NamedValues.ListAdvice, failure);
        }
        finally
        {
            for (int i = 0; i < values.Length; i++) parameters[i].Value = null;
        }
    }
}
