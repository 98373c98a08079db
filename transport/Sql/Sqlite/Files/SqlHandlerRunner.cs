using System.Diagnostics.CodeAnalysis;
using System.Runtime.ExceptionServices;
using DEngine.Core.StateMachine;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>
/// Runs the application's handlers and migrations under the rules for SQL, each in a savepoint of the open transaction. A failure that every node has is
/// returned, after a rollback to that savepoint. Any other failure is thrown, and the caller must roll the transaction back.
/// </summary>
internal sealed class SqlHandlerRunner : IDisposable
{
    private readonly SqliteConnection _connection;
    private readonly OwnStatements _own;
    private readonly WriteRules _rules;
    private readonly SqlFunctions _functions;
    private readonly CurrentTimeGuard _timeGuard;
    private readonly TimeLimit _timeLimit;
    private readonly DeferredKeys _deferredKeys;
    private readonly SqlRunner _runner;
    private readonly LegacySqlRunner _legacyRunner;
    private readonly Action<SqliteConnection, Func<bool>>? _addFunctions;
    private RuleSet _recordedRules;
    private List<SchemaObject>? _fullTextTables;
    private List<SchemaObject>? _schemaBefore;
    private bool? _hasVirtualTables;
    private bool _isFullTextStateLoaded;
    private int _schemaChanges;

    public SqlHandlerRunner(
        SqliteConnection connection, OwnStatements own, DatabaseSettings settings, StatementLog.Timer timer, Func<bool>? isInterrupted = null)
    {
        CurrentTimeGuard timeGuard = _timeGuard = new(connection, own);
        (_connection, _own, _addFunctions) = (connection, own, settings.AddFunctions);
        (_rules, _functions, _timeLimit) = (new WriteRules(timeGuard), new SqlFunctions(timeGuard), new TimeLimit(settings, isInterrupted));
        _deferredKeys = new DeferredKeys(connection, own);
        _runner = new SqlRunner(connection, own, _rules, timeGuard, _timeLimit, timer);
        _legacyRunner = new LegacySqlRunner(connection, own, _rules);
    }

    /// <summary>Gets how many commands may have changed the schema or the statistics, including the running one and those that were rolled back.</summary>
    public int SchemaChanges => _schemaChanges + (_runner.HasAnalyzed ? 1 : 0);

    public bool IsInTransaction => raw.sqlite3_get_autocommit(_connection.Handle) == 0;

    /// <inheritdoc cref="SqlFunctions.UsedInputs"/>
    public StatementInputs UsedInputs => _functions.UsedInputs;

    private bool HasVirtualTables => _hasVirtualTables ??= SchemaObject.ReadAll(_connection).Exists(static item => item.IsVirtual);

    public void Register()
    {
        _recordedRules = RuleSet.RecordedIn(_connection);
        _deferredKeys.Register();
        _connection.Configure(raw.SQLITE_DBCONFIG_DEFENSIVE, true);
        raw.sqlite3_limit(_connection.Handle, raw.SQLITE_LIMIT_LENGTH, WriteConnection.MaxValueBytes);
        _functions.Register(_connection);
        _addFunctions?.Invoke(_connection, () => _functions.IsQuery);
        _rules.Register(_connection);
        _timeLimit.Register(_connection);
        RowidLimit.AddTriggers(_connection);

        // Microsoft.Data.Sqlite retries SQLITE_LOCKED for 30 seconds, but not the extended code that an R*Tree reports. Without extended codes, a ranked
        // search in an outdated FTS5 index would also report plain SQLITE_CORRUPT, after which SQLite does not commit the transaction.
        _connection.Check(raw.sqlite3_extended_result_codes(_connection.Handle, 1));
    }

    public Exception? TryRun(ApplyContext context, Action<DatabaseWriter> handler) => RunInSavepoint(context, SqlScope.Command, handler);

    public Exception? TryMigrate(ApplyContext context, int version, Action<DatabaseWriter> migrate)
    {
        // With foreign keys enabled, rebuilding a table would delete the rows that reference it. Unlike the pragma, this option works inside a transaction.
        _connection.Configure(raw.SQLITE_DBCONFIG_ENABLE_FKEY, false);
        Exception? failure = RunInSavepoint(context, SqlScope.Migration, database =>
        {
            BeginSchemaChanges();
            migrate(database);
            if (database.Failure is not null) return;
            VerifySchemaChanges();
            _connection.Run($"PRAGMA user_version = {version}");
        });
        EndSchemaChanges();
        return failure;
    }

    /// <summary>Begins a command's savepoint, which <see cref="End"/> keeps or rolls back.</summary>
    public void Begin(in ApplyContext context)
    {
        UseRules(RuleSet.Of(context.Level));
        _own.Run("SAVEPOINT command");
        _functions.Enter(context);
        _schemaChanges = SchemaChanges;
        _runner.Begin();
        if (_rules.ActiveRules.HasChangeCounters) ChangeCounters.Reset(_connection, _own);
    }

    public void StartTimeLimit(SqlScope scope) => _timeLimit.Start(scope, _rules.ActiveRules);

    /// <summary>Runs one write of a transaction.</summary>
    public void RunStatement(string sql, object?[] values, StatementInputs inputs, RowHandler rows, SqlScope scope)
    {
        // FTS5 changes SQLite's counters when it flushes, which it does at the trial's savepoints. A replica has none, so no write may find anything to flush.
        if (scope == SqlScope.Migration || HasVirtualTables)
        {
            _own.Run("SAVEPOINT statement");
            _own.Run("RELEASE statement");
        }

        ChangeCounters.Reset(_connection, _own);
        _functions.Enter(inputs, isQuery: false);
        _runner.SurvivesViolations = true;
        _runner.Run(sql, values, rows, scope);
    }

    /// <summary>Lets a trial run a query, with the functions of a write but without its rules.</summary>
    public T RunQuery<T>(StatementInputs inputs, Func<T> query)
    {
        ChangeCounters.Reset(_connection, _own);
        _functions.Enter(inputs, isQuery: true);
        _rules.Enter(SqlScope.Query);
        _timeGuard.Enter([], allowsNow: true);
        try
        {
            return query();
        }
        catch (SqliteException failure) when (failure.SqliteErrorCode > byte.MaxValue)
        {
            throw SqliteErrors.WithPrimaryCode(failure);
        }
        finally
        {
            _timeGuard.Exit();
            _rules.Enter(SqlScope.Package);
        }
    }

    /// <summary>Starts to record what the command's statements change. They must then run in the scope of a migration.</summary>
    public void BeginSchemaChanges()
    {
        // SQLite authorizes a statement only when it is prepared, so commands and migrations must not share any.
        ClearCaches();
        _schemaChanges++;
        RuleSet rules = _rules.ActiveRules;
        _rules.Changes = rules.ChecksOnlyChanges ? new MigrationChanges(_connection) : null;
        if (rules.AcceptsOrdinarySql) Statistics.ConnectVirtualTables(_connection);
        _schemaBefore = rules.VerifiesSchema ? SchemaObject.ReadAll(_connection) : null;
    }

    public void VerifySchemaChanges()
    {
        _runner.VerifyCommitted();
        if (_rules.Changes is not { IsEmpty: true }) CompleteSchema(_rules.Changes, _rules.ActiveRules);
        if (_schemaBefore is not null) SchemaRules.VerifyChanges(_connection, _schemaBefore, _rules.ActiveRules);
    }

    /// <summary>Returns to the scope of commands. Call it after <see cref="End"/>.</summary>
    public void EndSchemaChanges()
    {
        _connection.Configure(raw.SQLITE_DBCONFIG_ENABLE_FKEY, true);
        ClearCaches();
        _deferredKeys.ForgetSchema();
        (_rules.Changes, _schemaBefore, _fullTextTables, _hasVirtualTables, _isFullTextStateLoaded) = (null, null, null, null, false);
    }

    /// <summary>Checks the command, and keeps its changes unless it has failed.</summary>
    /// <returns>The failure that has rolled the command back, or null.</returns>
    public Exception? End(Exception? failure, SqlScope scope)
    {
        _timeLimit.Stop();
        failure = ThrowIfLocal(failure);
        Exception? flushFailure = scope == SqlScope.Migration || HasVirtualTables ? ThrowIfLocal(FlushVirtualTables()) : null;
        failure ??= flushFailure ?? _deferredKeys.FindViolation(scope);

        // A rollback to the savepoint of the flush changes no data, and makes FTS5 discard what it still holds in memory.
        if (failure is not null
            || (_rules.ActiveRules.LoadsFullTextState && (scope == SqlScope.Migration || _fullTextTables!.Exists(FullTextIndexes.CountsRows))))
        {
            _own.Run(failure is null ? "ROLLBACK TO flush" : "ROLLBACK TO command");
            _isFullTextStateLoaded = false;
        }

        bool affectsStatistics = _runner.HasAnalyzed || (scope == SqlScope.Migration && _rules.ActiveRules.AcceptsOrdinarySql);
        if (affectsStatistics && failure is null) Statistics.Store(_connection);
        _own.Run("RELEASE command");
        if (affectsStatistics)
        {
            Statistics.Reload(_connection);
            _isFullTextStateLoaded = false;
        }

        return failure;
    }

    /// <summary>Called after a trial has rolled back SQLite's transaction. If it has changed the schema, the connection must be closed.</summary>
    public void OnRolledBack() => _isFullTextStateLoaded = false;

    public void Dispose()
    {
        ClearCaches();
        _functions.Dispose();
    }

    private void ClearCaches()
    {
        _runner.ClearCache();
        _legacyRunner.ClearCache();
    }

    private void CompleteSchema(MigrationChanges? changes, RuleSet rules)
    {
        if (changes is null) SchemaCheck.VerifyAll(_connection);
        else SchemaCheck.VerifyChanges(_connection, changes);
        FullTextIndexes.Verify(_connection, changes, rules);
        FullTextIndexes.StoreDefaultOptions(_connection);
        RowidLimit.RenewTriggers(_connection);
    }

    [SuppressMessage("Design", "CA1031", Justification = "An exception that every node gets becomes the reply, and the others are rethrown.")]
    private Exception? RunInSavepoint(ApplyContext context, SqlScope scope, Action<DatabaseWriter> handler)
    {
        Begin(context);
        var database = new DatabaseWriter(_connection, _rules.ActiveRules.AcceptsOrdinarySql ? _runner : _legacyRunner, _rules.ActiveRules, _timeLimit, scope);
        Exception? failure = null;
        StartTimeLimit(scope);
        try
        {
            handler(database);
        }
        catch (Exception thrown)
        {
            failure = thrown;
        }

        database.End();
        return End(database.Failure ?? failure, scope);
    }

    private void UseRules(RuleSet rules)
    {
        _rules.ActiveRules = rules;
        if (rules.SnapshotsStoredColumns && !_recordedRules.SnapshotsStoredColumns)
        {
            _connection.Run(RuleSet.RecordSql);
            _recordedRules = rules;
        }

        if (!rules.LoadsFullTextState || _isFullTextStateLoaded) return;
        foreach (SchemaObject table in _fullTextTables ??= FullTextIndexes.ReadTables(_connection)) FullTextIndexes.LoadState(_connection, table.Name);
        _isFullTextStateLoaded = true;
    }

    /// <summary>Halts the replica on a failure of this node, and if SQLite has rolled back the whole transaction, with the batch's earlier commands.</summary>
    private Exception? ThrowIfLocal(Exception? failure)
    {
        if (failure is null || (SqliteErrors.IsSameOnEveryNode(failure) && IsInTransaction)) return failure;
        ExceptionDispatchInfo.Throw(failure);
        return null;
    }

    /// <summary>
    /// Makes FTS5 write the changes that it holds in memory, which it does at a savepoint. Its errors then belong to this command, and its segments do not
    /// depend on the batch. A rollback needs this too, because it does not discard those changes for a table that the command has created.
    /// </summary>
    private SqliteException? FlushVirtualTables()
    {
        try
        {
            _own.Run("SAVEPOINT flush");
            return null;
        }
        catch (SqliteException failure)
        {
            return SqliteErrors.WithPrimaryCode(failure);
        }
    }
}
