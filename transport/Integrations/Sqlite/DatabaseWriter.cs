using DEngine.Sqlite;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine;

/// <summary>
/// Runs the SQL of one command or migration of a <see cref="ReplicatedDatabase"/>. It can be used only inside the handler, on the handler's thread. If a
/// statement fails, the whole command is rolled back, even if the handler catches the exception.
/// </summary>
/// <remarks>
/// Parameters are named <c>?1</c>, <c>?2</c> and so on, and accept the types that Microsoft.Data.Sqlite does. C# passes each element of a string array as a
/// separate parameter, so an array with more elements than the SQL uses fails the command.
/// </remarks>
public sealed class DatabaseWriter
{
    private readonly SqliteConnection _connection;
    private readonly StatementCache _statements;
    private readonly WriteRules _rules;
    private readonly TimeLimit _timeLimit;
    private readonly SqlScope _scope;
    private readonly int _thread = Environment.CurrentManagedThreadId;
    private bool _isRunning, _hasEnded;

    internal DatabaseWriter(SqliteConnection connection, StatementCache statements, WriteRules rules, TimeLimit timeLimit, SqlScope scope) =>
        (_connection, _statements, _rules, _timeLimit, _scope) = (connection, statements, rules, timeLimit, scope);

    /// <summary>The first exception that a statement threw. A failed statement may have left partial changes, so it cannot be ignored.</summary>
    internal Exception? Failure { get; private set; }

    /// <summary>Whether a statement was rejected because the handler had already returned.</summary>
    internal bool WasUsedAfterEnd { get; private set; }

    /// <summary>Runs one or more SQL statements, and returns the number of rows that they inserted, updated or deleted.</summary>
    /// <param name="sql">The statements, separated by semicolons.</param>
    /// <param name="parameters">The values of <c>?1</c>, <c>?2</c> and so on.</param>
    public int Execute(string sql, params object?[] parameters) => Run(sql, parameters, static _ => { });

    /// <summary>
    /// Runs one or more SQL statements, and returns the first column of the first row, or the default value of <typeparamref name="T"/> if that is NULL or
    /// there is no row. Use it with <c>RETURNING</c> to get the ID of a new row.
    /// </summary>
    /// <inheritdoc cref="Execute" path="/param"/>
    public T? ExecuteScalar<T>(string sql, params object?[] parameters)
    {
        T? first = default;
        bool isFirst = true;
        Run(sql, parameters, row =>
        {
            if (isFirst && !row.IsDBNull(0)) first = row.GetFieldValue<T>(0);
            isFirst = false;
        });
        return first;
    }

    /// <summary>Runs one or more SQL statements, and returns their rows.</summary>
    /// <param name="sql">The statements, separated by semicolons.</param>
    /// <param name="map">Converts the current row. It must not advance the reader or run other statements.</param>
    /// <param name="parameters">The values of <c>?1</c>, <c>?2</c> and so on.</param>
    public List<T> Query<T>(string sql, Func<SqliteDataReader, T> map, params object?[] parameters)
    {
        ArgumentNullException.ThrowIfNull(map);
        List<T> rows = [];
        Run(sql, parameters, row => rows.Add(map(row)));
        return rows;
    }

    internal void End() => _hasEnded = true;

    private int Run(string sql, object?[]? parameters, Action<SqliteDataReader> onRow)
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
            if (_rules.Set.RejectsExpandedArrays && parameters is not null) SqlText.VerifyArguments(sql, parameters);
            if (_scope == SqlScope.Command) return RunUnderRules(sql, parameters, onRow);
            int changes = 0;
            foreach (string statement in SqlText.SplitStatements(sql))
            {
                _rules.Changes?.OnStatement(statement);
                changes += RunUnderRules(SqlText.QuoteAmbiguousName(statement), parameters, onRow);
                RowidLimit.VerifyCounters(_statements);
                if (_rules.TakeNeedForTriggers()) RowidLimit.AddTriggers(_connection);
            }

            return changes;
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

    private int RunUnderRules(string sql, object?[]? parameters, Action<SqliteDataReader> onRow)
    {
        _rules.Enter(_scope);
        try
        {
            // C# passes a single null argument as a null array.
            int changes = ReadAll(_statements.Get(sql), parameters ?? [null], onRow);
            return _rules.Violation is null ? changes : throw WriteRules.Reject(_rules.Violation);
        }
        catch (Exception failure)
        {
            _statements.Remove(sql);
            if (failure is SqliteException && _rules.Violation is { } violation) throw WriteRules.Reject(violation);
            if (failure is SqliteException { SqliteErrorCode: > 0xFF } extended) throw SqliteErrors.WithPrimaryCode(extended);

            // Microsoft.Data.Sqlite has no exception type for a missing parameter, and its message does not say which syntax works here.
            if (failure is InvalidOperationException && failure.Message.StartsWith("Must add values", StringComparison.Ordinal))
                throw new InvalidOperationException(
                    "A parameter in the SQL has no value. Write parameters as ?1, ?2 and so on, not as ? or @name, and pass one argument for each. "
                    + "A statement cannot skip a number, so give one that does its own call.", failure);
            if (failure is InvalidOperationException && failure.Message.StartsWith("No mapping exists", StringComparison.Ordinal))
                throw new InvalidOperationException($"{failure.Message} {SqlText.ListAdvice}", failure);
            throw;
        }
        finally
        {
            _rules.Enter(SqlScope.Package);
        }
    }

    private static int ReadAll(SqliteCommand command, object?[] parameters, Action<SqliteDataReader> onRow)
    {
        for (int i = 0; i < parameters.Length; i++) command.Parameters.AddWithValue($"?{i + 1}", parameters[i] ?? DBNull.Value);
        int changesBefore = raw.sqlite3_total_changes(command.Connection!.Handle);
        using SqliteDataReader rows = command.ExecuteReader();

        // Read every row, because SQLite reports a foreign key violation only at the end of the statement.
        do
        {
            while (rows.Read()) onRow(rows);
        }
        while (rows.NextResult());
        command.Parameters.Clear();

        // After a schema change, SQLite reports the count of an earlier statement, which a restarted node has not run.
        return raw.sqlite3_total_changes(command.Connection.Handle) == changesBefore ? 0 : Math.Max(rows.RecordsAffected, 0);
    }
}
