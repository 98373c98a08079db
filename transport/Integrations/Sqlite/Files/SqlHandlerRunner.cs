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
    private readonly TimeLimit _timeLimit;
    private readonly DeferredKeys _deferredKeys;
    private readonly SqlRunner _runner;
    private readonly LegacySqlRunner _legacyRunner;
    private readonly Action<SqliteConnection>? _addFunctions;
    private RuleSet _recordedRules;
    private List<(string Name, string Sql)>? _fullTextTables;
    private bool? _hasVirtualTables;
    private bool _isFullTextStateLoaded;

    public SqlHandlerRunner(SqliteConnection connection, OwnStatements own, DatabaseSettings settings)
    {
        var timeGuard = new CurrentTimeGuard(connection, own);
        (_connection, _own, _addFunctions) = (connection, own, settings.AddFunctions);
        (_rules, _functions, _timeLimit) = (new WriteRules(timeGuard), new SqlFunctions(timeGuard), new TimeLimit(settings));
        _deferredKeys = new DeferredKeys(connection, own);
        _runner = new SqlRunner(connection, own, _rules, timeGuard, _timeLimit);
        _legacyRunner = new LegacySqlRunner(connection, own, _rules);
    }

    private bool HasVirtualTables => _hasVirtualTables ??= SchemaObject.ReadAll(_connection).Exists(static item => item.IsVirtual);

    public void Register()
    {
        _recordedRules = RuleSet.RecordedIn(_connection);
        _deferredKeys.Register();
        _connection.Configure(raw.SQLITE_DBCONFIG_DEFENSIVE, true);
        raw.sqlite3_limit(_connection.Handle, raw.SQLITE_LIMIT_LENGTH, WriteConnection.MaxValueBytes);
        _functions.Register(_connection);
        _addFunctions?.Invoke(_connection);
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
        // SQLite authorizes a statement only when it is prepared, so commands and migrations must not share any.
        ClearCaches();
        var rules = RuleSet.Of(context.Level);
        MigrationChanges? changes = _rules.Changes = rules.ChecksOnlyChanges ? new MigrationChanges(_connection) : null;

        // With foreign keys enabled, rebuilding a table would delete the rows that reference it. Unlike the pragma, this option works inside a transaction.
        _connection.Configure(raw.SQLITE_DBCONFIG_ENABLE_FKEY, false);
        Exception? failure = RunInSavepoint(context, SqlScope.Migration, database =>
        {
            if (rules.AcceptsOrdinarySql) Statistics.ConnectVirtualTables(_connection);
            List<SchemaObject>? schemaBefore = rules.VerifiesSchema ? SchemaObject.ReadAll(_connection) : null;
            migrate(database);
            if (database.Failure is not null) return;
            _runner.VerifyCommitted();
            if (changes is not { IsEmpty: true }) CompleteSchema(changes, rules);
            if (schemaBefore is not null) SchemaRules.VerifyChanges(_connection, schemaBefore, rules);
            _connection.Run($"PRAGMA user_version = {version}");
        });
        _connection.Configure(raw.SQLITE_DBCONFIG_ENABLE_FKEY, true);
        ClearCaches();
        _deferredKeys.ForgetSchema();
        (_rules.Changes, _fullTextTables, _hasVirtualTables, _isFullTextStateLoaded) = (null, null, null, false);
        return failure;
    }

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
        UseRules(RuleSet.Of(context.Level));
        _own.Run("SAVEPOINT command");
        _functions.Enter(context);
        _runner.Begin();
        if (_rules.ActiveRules.HasChangeCounters) ChangeCounters.Reset(_connection, _own);
        var database = new DatabaseWriter(_connection, _rules.ActiveRules.AcceptsOrdinarySql ? _runner : _legacyRunner, _rules.ActiveRules, _timeLimit, scope);
        Exception? failure = null;
        _timeLimit.Start(scope, _rules.ActiveRules);
        try
        {
            handler(database);
        }
        catch (Exception thrown)
        {
            failure = thrown;
        }

        database.End();
        _timeLimit.Stop();
        failure = ThrowIfLocal(database.Failure ?? failure);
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

    private void UseRules(RuleSet rules)
    {
        _rules.ActiveRules = rules;
        if (rules.SnapshotsStoredColumns && !_recordedRules.SnapshotsStoredColumns)
        {
            _connection.Run(RuleSet.RecordSql);
            _recordedRules = rules;
        }

        if (!rules.LoadsFullTextState || _isFullTextStateLoaded) return;
        foreach ((string table, _) in _fullTextTables ??= FullTextIndexes.ReadTables(_connection)) FullTextIndexes.LoadState(_connection, table);
        _isFullTextStateLoaded = true;
    }

    /// <summary>Halts the replica on a failure of this node, and if SQLite has rolled back the whole transaction, with the batch's earlier commands.</summary>
    private Exception? ThrowIfLocal(Exception? failure)
    {
        if (failure is null || (SqliteErrors.IsSameOnEveryNode(failure) && raw.sqlite3_get_autocommit(_connection.Handle) == 0)) return failure;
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
