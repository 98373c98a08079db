using DEngine.Protocol.Primitives;
using DEngine.Sqlite;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine;

/// <summary>
/// Runs the SQL of one command or migration of a <see cref="ReplicatedDatabase"/>. It can be used only inside the handler, on the handler's thread. If a
/// statement fails, the whole command is rolled back, even if the handler catches the exception.
/// </summary>
/// <remarks>
/// <para>
/// Positional parameters are written as <c>?</c> or <c>?1</c>, and take one argument each. Their numbers continue through all statements of a call. C# passes
/// each element of a string array as a separate argument, so an array with more elements than the SQL uses fails the command.
/// </para>
/// <para>
/// Named parameters are written as <c>@name</c>, <c>$name</c> or <c>:name</c>, and take their values from a single argument: an object with public
/// properties, or a dictionary. As in Dapper, <c>IN @ids</c> takes a list, and unused values are ignored. With trimming or Native AOT, pass a dictionary.
/// </para>
/// <para>
/// A call uses either named or positional parameters, and a parameter without a value fails the command. Names are case-insensitive. Dapper's
/// <c>DynamicParameters</c>, <c>DbString</c>, type handlers and literal replacements do not apply. To run a statement for each object of a list, write a loop.
/// </para>
/// <para>
/// A list is an array or another collection, but not a string or a byte array. An empty list, or null, matches no row. Keep the lists of one statement to
/// 5,000 values in total, because more can fail the command. For a longer list, write <c>IN (SELECT value FROM json_each(@ids))</c>, and pass JSON text.
/// </para>
/// <para>
/// Values can have the types that Microsoft.Data.Sqlite accepts, and are stored as it stores them, for example a <c>Guid</c> as uppercase text and an enum as
/// a number. <c>ExecuteScalar</c> can also read an enum from its name.
/// </para>
/// <para>
/// If an index, a generated column or a check of a <c>WITHOUT ROWID</c> table calls a date function, a write that passes <c>'now'</c> to the same function
/// scans the table. <c>CURRENT_TIMESTAMP</c> avoids that.
/// </para>
/// </remarks>
public sealed class DatabaseWriter
{
    private readonly SqliteConnection _connection;
    private readonly ISqlRunner _runner;
    private readonly RuleSet _rules;
    private readonly TimeLimit _timeLimit;
    private readonly SqlScope _scope;
    private readonly int _thread = Environment.CurrentManagedThreadId;
    private bool _isRunning, _hasEnded;

    internal DatabaseWriter(SqliteConnection connection, ISqlRunner runner, RuleSet rules, TimeLimit timeLimit, SqlScope scope) =>
        (_connection, _runner, _rules, _timeLimit, _scope) = (connection, runner, rules, timeLimit, scope);

    /// <summary>The first exception that a statement threw. A failed statement may have left partial changes, so it cannot be ignored.</summary>
    internal Exception? Failure { get; private set; }

    /// <summary>Whether a statement was rejected because the handler had already returned.</summary>
    internal bool WasUsedAfterEnd { get; private set; }

    /// <summary>Runs one or more SQL statements, and returns the number of rows that they inserted, updated or deleted.</summary>
    /// <param name="sql">The statements, separated by semicolons.</param>
    /// <param name="parameters">The values of the positional parameters, or one object or dictionary with those of the named ones.</param>
    public int Execute(string sql, params object?[] parameters) => Run(sql, parameters, rows: null);

    /// <summary>
    /// Runs one or more SQL statements, and returns the first column of the first row, or the default value of <typeparamref name="T"/> if that is NULL or
    /// there is no row. Use it with <c>RETURNING</c> to get the ID of a new row.
    /// </summary>
    /// <exception cref="InvalidCastException"><typeparamref name="T"/> is a numeric type, and the value is not a number.</exception>
    /// <inheritdoc cref="Execute" path="/param"/>
    public T? ExecuteScalar<T>(string sql, params object?[] parameters)
    {
        var first = new RowHandler.Scalar<T>(_rules);
        Run(sql, parameters, first);
        return first.Value;
    }

    /// <summary>Runs one or more SQL statements, and returns their rows.</summary>
    /// <param name="sql">The statements, separated by semicolons.</param>
    /// <param name="map">Converts the current row. It must not advance the reader or run other statements.</param>
    /// <param name="parameters">The values of the positional parameters, or one object or dictionary with those of the named ones.</param>
    public List<T> Query<T>(string sql, Func<SqliteDataReader, T> map, params object?[] parameters)
    {
        ArgumentNullException.ThrowIfNull(map);
        var all = new RowHandler.All<T>(map);
        Run(sql, parameters, all);
        return all.Rows;
    }

    internal void End() => _hasEnded = true;

    /// <summary>Turns foreign keys and their actions on or off for the rest of a migration, which starts with them off.</summary>
    internal void EnforceForeignKeys(bool isEnforced)
    {
        Invariant.Holds(_scope == SqlScope.Migration, "a command always enforces foreign keys", _scope, isEnforced);
        _connection.Configure(raw.SQLITE_DBCONFIG_ENABLE_FKEY, isEnforced);
    }

    internal int Run(string sql, object?[]? parameters, RowHandler? rows)
    {
        ArgumentNullException.ThrowIfNull(sql);
        WasUsedAfterEnd |= _hasEnded;
        if (_hasEnded || _isRunning || _thread != Environment.CurrentManagedThreadId)
            throw new InvalidOperationException("A DatabaseWriter runs one statement at a time, and only inside its handler, on the handler's thread.");
        if (Failure is not null) throw new InvalidOperationException("An earlier statement has failed, so the command is being rolled back.", Failure);
        if (string.IsNullOrWhiteSpace(sql)) return 0;

        _isRunning = true;
        try
        {
            _timeLimit.ThrowIfExceeded();

            // C# passes a single null argument as a null array.
            return _runner.Run(sql, parameters ?? [null], rows, _scope);
        }
        catch (Exception failure)
        {
            Failure = failure;
            throw;
        }
        finally
        {
            _isRunning = false;
        }
    }
}
