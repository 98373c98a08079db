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
internal sealed class HandlerRunner(SqliteConnection connection, OwnStatements own, DatabaseLimits limits) : IDisposable
{
    private readonly StatementCache _statements = new(connection);
    private readonly WriteRules _rules = new();
    private readonly SqlFunctions _functions = new();
    private readonly TimeLimit _timeLimit = new(limits);
    private RuleSet _recordedRules;
    private List<(string Name, string Sql)>? _fullTextTables;
    private bool _isFullTextStateLoaded;

    public void Register()
    {
        _recordedRules = RuleSet.RecordedIn(connection);
        connection.Configure(raw.SQLITE_DBCONFIG_DEFENSIVE, true);
        raw.sqlite3_limit(connection.Handle, raw.SQLITE_LIMIT_LENGTH, WriteConnection.MaxValueBytes);
        _functions.Register(connection);
        _rules.Register(connection);
        _timeLimit.Register(connection);
        RowidLimit.AddTriggers(connection);

        // Microsoft.Data.Sqlite retries SQLITE_LOCKED for 30 seconds, but not the extended code that an R*Tree reports. Without extended codes, a ranked
        // search in an outdated FTS5 index would also report plain SQLITE_CORRUPT, after which SQLite does not commit the transaction.
        connection.Check(raw.sqlite3_extended_result_codes(connection.Handle, 1));
    }

    public Exception? TryRun(ApplyContext context, Action<DatabaseWriter> handler) => RunInSavepoint(context, SqlScope.Command, handler);

    public Exception? TryMigrate(ApplyContext context, int version, Action<DatabaseWriter> migrate)
    {
        // SQLite authorizes a statement only when it is prepared, so commands and migrations must not share any.
        _statements.Clear();
        var rules = RuleSet.Of(context.Level);
        MigrationChanges? changes = _rules.Changes = rules.ChecksOnlyChanges ? new MigrationChanges(connection) : null;

        // With foreign keys enabled, rebuilding a table would delete the rows that reference it. Unlike the pragma, this option works inside a transaction.
        connection.Configure(raw.SQLITE_DBCONFIG_ENABLE_FKEY, false);
        Exception? failure = RunInSavepoint(context, SqlScope.Migration, database =>
        {
            migrate(database);
            if (database.Failure is not null) return;
            if (changes is not { IsEmpty: true }) CompleteSchema(changes, rules);
            connection.Run($"PRAGMA user_version = {version}");
        });
        connection.Configure(raw.SQLITE_DBCONFIG_ENABLE_FKEY, true);
        _statements.Clear();
        (_rules.Changes, _fullTextTables, _isFullTextStateLoaded) = (null, null, false);
        return failure;
    }

    public void Dispose()
    {
        _statements.Clear();
        _functions.Dispose();
    }

    private void CompleteSchema(MigrationChanges? changes, RuleSet rules)
    {
        if (changes is null) SchemaCheck.VerifyAll(connection);
        else SchemaCheck.VerifyChanges(connection, changes);
        FullTextIndexes.Verify(connection, changes, rules);
        FullTextIndexes.StoreDefaultOptions(connection);
        RowidLimit.RenewTriggers(connection);
    }

    [SuppressMessage("Design", "CA1031", Justification = "An exception that every node gets becomes the reply, and the others are rethrown.")]
    private Exception? RunInSavepoint(ApplyContext context, SqlScope scope, Action<DatabaseWriter> handler)
    {
        UseRules(RuleSet.Of(context.Level));
        own.Run("SAVEPOINT command");
        _functions.Enter(context);
        var database = new DatabaseWriter(connection, _statements, _rules, _timeLimit, scope);
        Exception? failure = null;
        _timeLimit.Start(scope, _rules.Set);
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
        Exception? flushFailure = ThrowIfLocal(FlushVirtualTables());
        failure ??= flushFailure ?? FindDeferredViolation();

        // A rollback to the savepoint of the flush changes no data, and makes FTS5 discard what it still holds in memory.
        if (failure is not null || (_rules.Set.LoadsFullTextState && (scope == SqlScope.Migration || _fullTextTables!.Exists(FullTextIndexes.CountsRows))))
        {
            own.Run(failure is null ? "ROLLBACK TO flush" : "ROLLBACK TO command");
            _isFullTextStateLoaded = false;
        }

        own.Run("RELEASE command");
        return failure;
    }

    private void UseRules(RuleSet rules)
    {
        _rules.Set = rules;
        if (rules.IsCurrent && !_recordedRules.IsCurrent)
        {
            connection.Run(RuleSet.RecordSql);
            _recordedRules = rules;
        }

        if (!rules.LoadsFullTextState || _isFullTextStateLoaded) return;
        foreach ((string table, _) in _fullTextTables ??= FullTextIndexes.ReadTables(connection)) FullTextIndexes.LoadState(connection, table);
        _isFullTextStateLoaded = true;
    }

    /// <summary>Halts the replica on a failure of this node, and if SQLite has rolled back the whole transaction, with the batch's earlier commands.</summary>
    private Exception? ThrowIfLocal(Exception? failure)
    {
        if (failure is null || (SqliteErrors.IsSameOnEveryNode(failure) && raw.sqlite3_get_autocommit(connection.Handle) == 0)) return failure;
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
            own.Run("SAVEPOINT flush");
            return null;
        }
        catch (SqliteException failure)
        {
            return SqliteErrors.WithPrimaryCode(failure);
        }
    }

    /// <summary>SQLite would check deferred foreign keys only at the commit, which depends on how this node batches commands.</summary>
    private SqliteException? FindDeferredViolation()
    {
        connection.Check(raw.sqlite3_db_status(connection.Handle, raw.SQLITE_DBSTATUS_DEFERRED_FKS, out int violations, out _, 0));
        return violations == 0 ? null : new SqliteException("A deferred foreign key is violated.", raw.SQLITE_CONSTRAINT, raw.SQLITE_CONSTRAINT_FOREIGNKEY);
    }
}
