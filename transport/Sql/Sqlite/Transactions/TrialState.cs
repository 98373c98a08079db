using DEngine.Core.StateMachine;
using DEngine.Protocol.Identity;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>
/// A second write connection to the replica's file, whose SQLite transaction is never committed. It holds the changes of the committing transactions and of
/// the open one. It has its own caches, so nothing of a trial reaches the replica. Not thread-safe.
/// </summary>
internal sealed class TrialState : IDisposable
{
    /// <summary>SQLITE_DBSTATUS_CACHE_SPILL, which SQLitePCLRaw does not define.</summary>
    private const int CacheSpillStatus = 12;

    /// <summary>A trial has no log entry. Its statements get the date and the random numbers from their inputs.</summary>
    private static readonly ApplyContext Context = new(Index: 0) { Level = FeatureLevel.Seventh };

    private readonly StatementCache<sqlite3_stmt> _queries = new(StatementMemory.Of);
    private readonly DatabaseDirectory _directory;
    private readonly SqliteConnection _connection;
    private readonly OwnStatements _own;
    private readonly SqlHandlerRunner _handlers;
    private readonly TransactionRunner _runner;

    /// <summary>The last committing transaction whose changes the connection holds, or null if it holds none.</summary>
    private PendingTransaction? _completed;

    /// <summary>How many savepoints of the open transaction exist in SQLite. Each is created before the first write that follows it.</summary>
    private int _savepoints;

    /// <param name="directory">The directory of the database.</param>
    /// <param name="settings">The application's settings.</param>
    /// <param name="isInterrupted">Returns whether the running statement must stop.</param>
    public TrialState(DatabaseDirectory directory, DatabaseSettings settings, Func<bool> isInterrupted)
    {
        _directory = directory;
        _connection = Connections.Open(directory.DatabasePath, SqliteOpenMode.ReadWrite);
        _own = new OwnStatements(_connection);
        _handlers = new SqlHandlerRunner(_connection, _own, settings, settings.Statements.Trial, isInterrupted);
        _runner = new TransactionRunner(_connection, _handlers);
        try
        {
            _connection.Run("PRAGMA foreign_keys = ON; PRAGMA cache_size = -16384; PRAGMA busy_timeout = 1000");
            _handlers.Register();
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>Gets the transaction whose statements can run, or null if there is none.</summary>
    public PendingTransaction? Open { get; private set; }

    /// <summary>Gets whether a statement has changed the schema or the statistics, so that a rollback would leave the caches wrong.</summary>
    public bool HasChangedSchema => _handlers.SchemaChanges > 0;

    /// <summary>Gets how many changed pages have not fit in the cache, and have been written to the write-ahead log.</summary>
    public int SpilledPages => raw.sqlite3_db_status(_connection.Handle, CacheSpillStatus, out int pages, out _, 0) == raw.SQLITE_OK ? pages : 0;

    /// <summary>Returns whether <see cref="TryEnter"/> can continue from the connection's changes.</summary>
    public bool CanContinueWith(List<PendingTransaction> committing) =>
        _completed == committing.FindLast(static earlier => earlier.Count > 0) && !(Open is not null && HasChangedSchema);

    /// <summary>Brings the connection to the state after a transaction's last write. Returns false if a write no longer has its logged result.</summary>
    public bool TryEnter(PendingTransaction transaction, List<PendingTransaction> committing)
    {
        if (Open is not null) _ = _runner.Complete(new SqliteException("The application has rolled the transaction back.", raw.SQLITE_ERROR));
        if (!_handlers.IsInTransaction)
        {
            _own.Run("BEGIN IMMEDIATE");
            if (!committing.TrueForAll(earlier => earlier.Count == 0 || (TryRepeat(earlier) && Complete() is null))) return false;
        }

        return TryRepeat(transaction);
    }

    /// <summary>Runs a statement if it is a query, and otherwise returns null.</summary>
    public StatementResult? TryQuery(string sql, object?[] values, StatementInputs inputs, RowBuffer rows)
    {
        if (sql is TransactionRunner.KeysOff or TransactionRunner.KeysOn) return null;
        SqlToken first = SqlTokenizer.Read(sql).FirstOrDefault();
        return !first.IsName("SELECT", "VALUES", "WITH", "PRAGMA", "EXPLAIN") ? null : _handlers.RunQuery(inputs, () =>
        {
            sqlite3_stmt query = _queries.Take(sql) ?? _connection.Prepare(sql);
            try
            {
                return raw.sqlite3_stmt_readonly(query) == 0 ? null : Read(query, values, rows);
            }
            finally
            {
                _queries.Return(sql, query);
            }
        });
    }

    /// <inheritdoc cref="TransactionRunner.Run"/>
    public StatementOutcome Write(string sql, object?[] values, StatementInputs inputs, RowBuffer rows)
    {
        CreateSavepoints(Open!.Count);
        return _runner.Run(sql, values, inputs, rows);
    }

    public void RollBackTo(int savepoint)
    {
        if (savepoint >= _savepoints) return;
        _connection.Run($"ROLLBACK TO application{savepoint}");
        _savepoints = savepoint + 1;
    }

    public void Release(int savepoint)
    {
        if (savepoint >= _savepoints) return;
        _connection.Run($"RELEASE application{savepoint}");
        _savepoints = savepoint;
    }

    /// <summary>Completes the open transaction. Returns the failure for which it was rolled back instead, or null.</summary>
    public Exception? Complete()
    {
        (PendingTransaction transaction, Open) = (Open!, null);
        Exception? failure = _runner.Complete();
        if (failure is null) _completed = transaction;
        return failure;
    }

    /// <summary>Discards all changes, and gives up SQLite's write lock. Returns false if the connection must be closed instead.</summary>
    public bool TryRollBack()
    {
        (Open, _completed) = (null, null);
        if (_handlers.IsInTransaction) raw.sqlite3_exec(_connection.Handle, "ROLLBACK");
        _handlers.OnRolledBack();
        if (_handlers.IsInTransaction) return false;
        if (SpilledPages == 0) return !HasChangedSchema;
        try
        {
            SpaceGuard.TrimWal(_connection, _directory);
        }
        catch (IOException)
        {
            // The replica's own writes report a disk that fails.
        }

        return false;
    }

    public void Dispose()
    {
        _queries.Clear();
        _own.Dispose();
        _handlers.Dispose();
        _connection.Dispose();
    }

    private bool TryRepeat(PendingTransaction transaction)
    {
        _runner.Begin(Context);
        (Open, _savepoints) = (transaction, 0);
        for (int position = 0; position < transaction.Count; position++)
        {
            CreateSavepoints(position);
            if (!_runner.Repeat(transaction[position])) return false;
        }

        return true;
    }

    private void CreateSavepoints(int writes)
    {
        for (; _savepoints < Open!.Savepoints.Count && Open.Savepoints[_savepoints].Writes <= writes; _savepoints++)
            _connection.Run($"SAVEPOINT application{_savepoints}");
    }

    private StatementResult Read(sqlite3_stmt query, object?[] values, RowBuffer rows)
    {
        int result;
        try
        {
            for (int i = 0; i < values.Length; i++) _connection.Check(SqlValue.TryConvert(values[i])?.Bind(query, i + 1) ?? raw.SQLITE_MISMATCH);
            while (raw.sqlite3_step(query) == raw.SQLITE_ROW) rows.Add(query);
        }
        finally
        {
            // A reset returns the error of the step.
            result = raw.sqlite3_reset(query);
        }

        _connection.Check(result);
        _connection.Check(raw.sqlite3_clear_bindings(query));
        rows.Describe(query);
        return rows.ToResult(changes: -1);
    }
}
