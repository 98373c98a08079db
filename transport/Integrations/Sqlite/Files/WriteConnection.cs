using System.Diagnostics.CodeAnalysis;
using System.Runtime.ExceptionServices;
using DEngine.Core.StateMachine;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>
/// The only connection that writes to a database, used by the event loop. A batch of commands and its receipt share one transaction, and each command runs in
/// a savepoint. All members report a failure of this node as an <see cref="IOException"/>.
/// </summary>
internal sealed class WriteConnection : IDisposable
{
    /// <summary>The table of the engine's receipts, which the application cannot access and snapshots omit.</summary>
    public const string ReceiptTable = "_dengine_receipts";

    /// <summary>The page size is fixed, because an R*Tree derives the size of its nodes from it.</summary>
    public const int PageBytes = 4096;

    /// <summary>A value or row above this size fails on every node, instead of exhausting the memory of some.</summary>
    public const int MaxValueBytes = 64 << 20;

    private readonly string _path;
    private readonly WalTruncator _truncator;
    private readonly SqliteConnection _connection;
    private readonly StatementCache _statements;
    private readonly WriteRules _rules = new();
    private readonly SqlFunctions _functions = new();

    /// <summary>The package's statements are cached separately, because SQLite authorizes a statement only when it is prepared.</summary>
    private readonly Dictionary<string, sqlite3_stmt> _ownStatements = new(StringComparer.Ordinal);
    private bool _isInTransaction;
    private long _deletedBefore;

    public WriteConnection(string path, WalTruncator truncator)
    {
        (_path, _truncator) = (path, truncator);
        _connection = Locally(() => Connections.Open(path, SqliteOpenMode.ReadWrite));
        _statements = new StatementCache(_connection);
        try
        {
            _connection.Run($"{Connections.DurabilityPragmas}; PRAGMA wal_autocheckpoint = 0; PRAGMA foreign_keys = ON; PRAGMA cache_size = -16384");

            // Other programs can hold a lock briefly, for example the sqlite3 shell while it opens the database.
            raw.sqlite3_busy_timeout(_connection.Handle, 1000);
            if (_connection.SelectNumber($"SELECT count(*) FROM sqlite_schema WHERE name = '{ReceiptTable}'") == 0)
                throw SqliteErrors.Corrupted(path, "it has no table of receipts.");
            SchemaVersion = (int)_connection.SelectNumber("PRAGMA user_version");
            _connection.Configure(raw.SQLITE_DBCONFIG_DEFENSIVE, true);
            raw.sqlite3_limit(_connection.Handle, raw.SQLITE_LIMIT_LENGTH, MaxValueBytes);
            _functions.Register(_connection);
            _rules.Register(_connection);
            RowidLimit.AddTriggers(_connection);

            // Microsoft.Data.Sqlite retries SQLITE_LOCKED for 30 seconds, but not the extended code that an R*Tree reports. Without extended codes, a ranked
            // search in an outdated FTS5 index would also report plain SQLITE_CORRUPT, after which SQLite does not commit the transaction.
            _connection.Check(raw.sqlite3_extended_result_codes(_connection.Handle, 1));
        }
        catch (Exception failure)
        {
            Dispose();
            if (failure is not SqliteException sql) throw;
            throw sql.SqliteErrorCode == raw.SQLITE_ERROR ? SqliteErrors.Corrupted(path, sql.Message) : SqliteErrors.ToLocalFailure(sql, path);
        }
    }

    /// <summary>Gets the version of the last migration that has run, or 0 if the database is still empty.</summary>
    public int SchemaVersion { get; private set; }

    public long SizeInBytes => Locally(() => _connection.SelectNumber("PRAGMA page_count")) * PageBytes;

    /// <summary>Runs a command's handler atomically.</summary>
    /// <returns>The failure that has rolled the command back on every node, or null if it was applied.</returns>
    public Exception? TryRun(ApplyContext context, Action<DatabaseWriter> handler) => Locally(() => RunInSavepoint(context, SqlScope.Command, handler));

    /// <summary>Runs migrations atomically, and sets the schema's version.</summary>
    /// <returns>The failure that has rolled the migrations back on every node, or null if they were applied.</returns>
    public Exception? TryMigrate(ApplyContext context, int version, Action<DatabaseWriter> migrate) => Locally(() =>
    {
        // With foreign keys enabled, rebuilding a table would delete the rows that reference it. Unlike the pragma, this option works inside a transaction.
        _connection.Configure(raw.SQLITE_DBCONFIG_ENABLE_FKEY, false);
        Exception? failure = RunInSavepoint(context, SqlScope.Migration, database =>
        {
            migrate(database);
            if (database.Failure is not null) return;
            SchemaCheck.Verify(_connection);
            FullTextIndexes.Verify(_connection);
            FullTextIndexes.StoreDefaultOptions(_connection);
            RowidLimit.RenewTriggers(_connection);
            _connection.Run($"PRAGMA user_version = {version}");
        });
        _connection.Configure(raw.SQLITE_DBCONFIG_ENABLE_FKEY, true);

        // A command must not reuse a statement that was authorized for a migration.
        _statements.Clear();
        if (failure is null) SchemaVersion = version;
        return failure;
    });

    public void Commit(in StateReceipt receipt)
    {
        try
        {
            Begin();
            sqlite3_stmt insert = Own($"INSERT INTO {ReceiptTable} VALUES (?1, ?2)");
            _connection.Check(raw.sqlite3_bind_int64(insert, 1, receipt.Number));
            _connection.Check(raw.sqlite3_bind_blob(insert, 2, receipt.Bytes.Span));
            _connection.Run(insert);
            if (receipt.DeleteBefore != _deletedBefore) _connection.Run($"DELETE FROM {ReceiptTable} WHERE number < {receipt.DeleteBefore}");
            _deletedBefore = receipt.DeleteBefore;
        }
        catch (SqliteException failure)
        {
            throw SqliteErrors.ToLocalFailure(failure, _path);
        }

        Commit();
    }

    public void Commit()
    {
        if (!_isInTransaction) return;
        try
        {
            _connection.Run(Own("COMMIT"));
        }
        catch (SqliteException failure)
        {
            throw SqliteErrors.ToLocalFailure(failure, _path);
        }

        _isInTransaction = false;
        _truncator.ExitWrite();
    }

    public long ReadNewestReceiptNumber() => Locally(() => _connection.SelectNumber($"SELECT coalesce(max(number), 0) FROM {ReceiptTable}"));

    public byte[]? ReadReceipt(long number) => Locally(() =>
    {
        // A restart reads thousands of receipts, so the statement is prepared only once.
        sqlite3_stmt select = Own($"SELECT bytes FROM {ReceiptTable} WHERE number = ?1");
        _connection.Check(raw.sqlite3_bind_int64(select, 1, number));
        byte[]? bytes = raw.sqlite3_step(select) == raw.SQLITE_ROW ? raw.sqlite3_column_blob(select, 0).ToArray() : null;
        _connection.Check(raw.sqlite3_reset(select));
        return bytes;
    });

    public void Dispose()
    {
        _statements.Clear();
        foreach (sqlite3_stmt statement in _ownStatements.Values) statement.Dispose();
        _connection.Dispose();
        _functions.Dispose();
    }

    [SuppressMessage("Design", "CA1031", Justification = "An exception that every node gets becomes the reply, and the others are rethrown.")]
    private Exception? RunInSavepoint(ApplyContext context, SqlScope scope, Action<DatabaseWriter> handler)
    {
        Begin();
        _connection.Run(Own("SAVEPOINT command"));
        _functions.Enter(context);
        var database = new DatabaseWriter(_connection, _statements, _rules, scope);
        Exception? failure = null;
        try
        {
            handler(database);
        }
        catch (Exception thrown)
        {
            failure = thrown;
        }

        database.End();
        failure = ThrowIfLocal(database.Failure ?? failure);
        Exception? flushFailure = ThrowIfLocal(FlushVirtualTables());
        failure ??= flushFailure ?? FindDeferredViolation();
        if (failure is not null) _connection.Run(Own("ROLLBACK TO command"));
        _connection.Run(Own("RELEASE command"));
        return failure;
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
            _connection.Run(Own("SAVEPOINT flush"));
            return null;
        }
        catch (SqliteException failure)
        {
            return failure;
        }
    }

    /// <summary>SQLite would check deferred foreign keys only at the commit, which depends on how this node batches commands.</summary>
    private SqliteException? FindDeferredViolation()
    {
        _connection.Check(raw.sqlite3_db_status(_connection.Handle, raw.SQLITE_DBSTATUS_DEFERRED_FKS, out int violations, out _, 0));
        return violations == 0 ? null : new SqliteException("A deferred foreign key is violated.", raw.SQLITE_CONSTRAINT, raw.SQLITE_CONSTRAINT_FOREIGNKEY);
    }

    private void Begin()
    {
        if (_isInTransaction) return;
        _truncator.EnterWrite();
        _connection.Run(Own("BEGIN IMMEDIATE"));
        _isInTransaction = true;
    }

    private sqlite3_stmt Own(string sql) =>
        _ownStatements.TryGetValue(sql, out sqlite3_stmt? statement) ? statement : _ownStatements[sql] = _connection.Prepare(sql);

    private T Locally<T>(Func<T> work)
    {
        try
        {
            return work();
        }
        catch (SqliteException failure)
        {
            throw SqliteErrors.ToLocalFailure(failure, _path);
        }
    }
}
