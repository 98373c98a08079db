using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>Runs the application's SQL under the current rules, one statement at a time, and caches the prepared statements.</summary>
internal sealed class SqlRunner(
    SqliteConnection connection, OwnStatements own, WriteRules rules, CurrentTimeGuard timeGuard, TimeLimit timeLimit, StatementLog.Timer timer) : ISqlRunner
{
    private readonly StatementCache<SqlScript> _scripts = new(static script => script.Measure());
    private readonly ParameterValues _values = new();
    private bool _isInScriptTransaction;

    /// <summary>Gets whether ANALYZE has run since <see cref="Begin"/>, even if it has failed.</summary>
    public bool HasAnalyzed { get; private set; }

    /// <summary>Gets or sets whether the command continues after a violated constraint, so that the rows which OR FAIL leaves must follow the rules.</summary>
    public bool SurvivesViolations { get; set; }

    /// <summary>Called at the start of each command and migration.</summary>
    public void Begin() => HasAnalyzed = SurvivesViolations = _isInScriptTransaction = false;

    public int Run(string sql, object?[] arguments, RowHandler? rows, SqlScope scope)
    {
        SqlScript script = _scripts.Take(sql) ?? new SqlScript(sql, scope, rules.ActiveRules);
        try
        {
            return RunScript(script, arguments, rows, scope);
        }
        finally
        {
            if (script.IsReusable) _scripts.Return(sql, script);
        }
    }

    /// <summary>Rejects a script that was cut off, which plain SQLite would not commit either.</summary>
    public void VerifyCommitted()
    {
        if (_isInScriptTransaction) throw WriteRules.Reject("The migration has a BEGIN without a COMMIT. Check that the script is complete.");
    }

    /// <summary>Frees the prepared statements. Call it when the scope or the schema changes, because SQLite authorizes them only once.</summary>
    public void ClearCache()
    {
        _scripts.Clear();
        timeGuard.ForgetSchema();
    }

    private int RunScript(SqlScript script, object?[] arguments, RowHandler? rows, SqlScope scope)
    {
        object? namedValues = script.MatchArguments(arguments);
        int changes = 0;
        for (int i = 0; i < script.Statements.Count; i++)
        {
            if (i > 0) timeLimit.ThrowIfExceeded();
            ScriptStatement statement = script.Statements[i];
            try
            {
                _values.Load(statement.Parameters, arguments, namedValues);
                timer.Start(statement.Sql);
                changes += RunStatement(statement, rows, scope);
            }
            finally
            {
                timer.Stop();
                _values.Clear();
                if (!script.IsReusable) statement.Release();
            }
        }

        return changes;
    }

    private int RunStatement(ScriptStatement statement, RowHandler? rows, SqlScope scope)
    {
        switch (statement.Kind)
        {
            case StatementKind.Begin or StatementKind.Commit:
                if (_isInScriptTransaction == (statement.Kind == StatementKind.Begin))
                    throw WriteRules.Reject($"The migration has a {(_isInScriptTransaction ? "BEGIN inside another" : "COMMIT without a BEGIN")}.");
                _isInScriptTransaction = !_isInScriptTransaction;
                return 0;
            case StatementKind.Redundant:
                return 0;
            case StatementKind.Analyze:
                if (!HasAnalyzed) Statistics.ConnectVirtualTables(connection);
                HasAnalyzed = true;
                RunUnderRules(statement, rows, SqlScope.Analysis);
                return 0;
            case StatementKind.Schema or StatementKind.Recompute:
                RunUnderRules(statement, rows, scope);
                ClearCache();
                if (rules.TakeNeedForTriggers()) RowidLimit.AddTriggers(connection);
                return 0;
            default:
                bool isCopy = scope == SqlScope.Migration && rules.ActiveRules.CopiesWithoutTrigger
                    && RowidLimit.TryDropTriggerForCopy(connection, statement.Sql);
                PreparedStatement prepared = isCopy ? RunCopy(statement, rows) : RunUnderRules(statement, rows, scope);
                if (scope == SqlScope.Migration && prepared.WrittenTables.Contains("sqlite_sequence")) RowidLimit.VerifyCounters(own);
                return prepared.IsReadOnly ? 0 : raw.sqlite3_changes(connection.Handle);
        }
    }

    /// <summary>Runs a statement whose table has lost its trigger. After any failure but a violated constraint, a rollback restores the trigger.</summary>
    private PreparedStatement RunCopy(ScriptStatement statement, RowHandler? rows)
    {
        try
        {
            PreparedStatement prepared = RunUnderRules(statement, rows, SqlScope.Migration);
            RowidLimit.AddTriggers(connection);
            return prepared;
        }
        catch (SqliteException failure) when (SurvivesViolations && failure.SqliteErrorCode == raw.SQLITE_CONSTRAINT)
        {
            RowidLimit.AddTriggers(connection);
            throw;
        }
    }

    private PreparedStatement RunUnderRules(ScriptStatement statement, RowHandler? rows, SqlScope scope)
    {
        try
        {
            PreparedStatement prepared = statement.Prepared is { } cached && _values.ListLengths.SequenceEqual(cached.ListLengths)
                ? cached
                : Prepare(statement, scope);
            rules.Enter(scope);
            timeGuard.Enter(prepared.TimeExpressions, allowsNow: statement.Kind != StatementKind.Recompute);
            prepared.Run(_values.Values, rows);
            if (rules.Violation is { } violation) throw WriteRules.Reject(violation);
            rules.Enter(SqlScope.Package);
            timeGuard.VerifyWrittenRows();
            return prepared;
        }
        catch (SqliteException failure)
        {
            SqliteException? translated = rules.Translate(failure);
            if (SurvivesViolations && (translated ?? failure).SqliteErrorCode == raw.SQLITE_CONSTRAINT)
            {
                rules.Enter(SqlScope.Package);
                timeGuard.VerifyWrittenRows();
                if (scope == SqlScope.Migration) RowidLimit.VerifyCounters(own);
            }

            if (translated is not null) throw translated;
            throw;
        }
        finally
        {
            timeGuard.Exit();
            rules.Enter(SqlScope.Package);
        }
    }

    private PreparedStatement Prepare(ScriptStatement statement, SqlScope scope)
    {
        statement.Release();
        string sql = statement.Render(_values.ListLengths);
        rules.Changes?.OnStatement(sql);
        rules.Enter(scope);
        PreparedStatement prepared = statement.Prepared = new PreparedStatement(connection, sql, _values.ListLengths.ToArray());
        prepared.WrittenTables = [.. rules.WrittenTables];
        rules.Enter(SqlScope.Package);
        if (statement.Kind == StatementKind.Data) prepared.TimeExpressions = timeGuard.FindExpressions(prepared.WrittenTables);
        return prepared;
    }
}
