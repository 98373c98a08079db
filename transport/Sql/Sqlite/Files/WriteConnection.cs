using DEngine.Core.Persistence;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Durable;
using DEngine.Protocol.Primitives;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>
/// The only connection that writes to a database, used by one thread at a time. A batch of commands shares one transaction with its receipt, which is the
/// engine's record of what the database has applied. All members report a failure of this node's files as an <see cref="IOException"/>.
/// Any exception rolls the transaction back, and the engine then opens the database again.
/// </summary>
internal sealed class WriteConnection : IDisposable
{
    /// <summary>The table of the engine's receipts, which the application cannot access and snapshots omit.</summary>
    public const string ReceiptTable = "_dengine_receipts";

    public const string NewestReceiptSql = $"SELECT coalesce(max(number), 0) FROM {ReceiptTable}";

    /// <summary>The page size is fixed, because an R*Tree derives the size of its nodes from it.</summary>
    public const int PageBytes = 4096;

    /// <summary>A value or row above this size fails on every node, instead of exhausting the memory of some.</summary>
    public const int MaxValueBytes = 64 << 20;

    private readonly DatabaseDirectory _directory;
    private readonly WalTruncator _truncator;
    private readonly FailedAttempt _failedAttempt;
    private readonly JsonIndexRepair _jsonIndexRepair;
    private readonly SqliteConnection _connection;
    private readonly OwnStatements _own;
    private readonly SqlHandlerRunner _handlers;
    private readonly TransactionRunner _transactions;
    private readonly TrialConnection _trial;
    private readonly DatabaseLock _lock;
    private bool _isInTransaction, _checksEachCommand, _mayUseReserve;

    /// <summary>The value of <see cref="SqlHandlerRunner.SchemaChanges"/> when SQLite's transaction began.</summary>
    private int _schemaChangesBefore;
    private long _deletedBefore, _lastIndex;

    public WriteConnection(
        DatabaseDirectory directory, DatabaseSettings settings, WalTruncator truncator, FailedAttempt failedAttempt, JsonIndexRepair jsonIndexRepair,
        TrialConnection trial, DatabaseLock writeLock)
    {
        (_trial, _lock) = (trial, writeLock);
        (_directory, _truncator, _failedAttempt, _jsonIndexRepair) = (directory, truncator, failedAttempt, jsonIndexRepair);
        string path = directory.DatabasePath;
        var temporaryFiles = new TemporaryFiles(path, () => Space!.HasTemporarySpace(_mayUseReserve));
        try
        {
            _connection = Connections.Open(path, SqliteOpenMode.ReadWrite, temporaryFiles);
        }
        catch (SqliteException failure)
        {
            throw SqliteErrors.ToLocalFailure(failure, path);
        }

        _own = new OwnStatements(_connection);
        _handlers = new SqlHandlerRunner(_connection, _own, settings, settings.Statements.Writer);
        _transactions = new TransactionRunner(_connection, _handlers);
        Space = new SpaceGuard(_connection, directory, temporaryFiles);
        try
        {
            _connection.Run($"{Connections.DurabilityPragmas}; PRAGMA wal_autocheckpoint = 0; PRAGMA foreign_keys = ON");

            // Other programs can hold a lock briefly, for example the sqlite3 shell while it opens the database.
            raw.sqlite3_busy_timeout(_connection.Handle, 1000);
            if (SchemaObject.ReadWhere(_connection, "name = ?1", ReceiptTable).Count == 0) throw SqliteErrors.Corrupted(path, "it has no table of receipts.");
            SchemaVersion = (int)_connection.SelectNumber("PRAGMA user_version");
            CanShrink = _connection.SelectNumber("PRAGMA auto_vacuum") != 0;
            JsonIndexNames = JsonIndexes.Find(_connection);
            Space.OnCommitted(CurrentBytes);
            Space.TrimWal();
            _handlers.Register();

            // A halted replica gets no other chance to truncate the write-ahead log, whose space its next attempt may need.
            if (failedAttempt.Exists) truncator.Poll(Space.AvailableBytes);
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

    /// <summary>Gets whether the file can release its free pages, which one of release 0.7.0 cannot.</summary>
    public bool CanShrink { get; }

    /// <summary>Gets the names of the <see cref="JsonIndexes"/>, which only a migration below feature level 0.9 can have created.</summary>
    public List<string> JsonIndexNames { get; private set; }

    public SpaceGuard Space { get; }

    public bool IsInTransaction => _isInTransaction;

    /// <inheritdoc cref="IDeferredWrites.WantsPublish"/>
    public bool WantsCommit => _isInTransaction && _checksEachCommand;

    public long SizeInBytes => Space.CommittedBytes;

    public long FreePageBytes => RunWithRollbackOnFailure(() => _own.SelectNumber("PRAGMA freelist_count")) * PageBytes;

    private long CurrentBytes => _own.SelectNumber("PRAGMA page_count") * PageBytes;

    /// <summary>Runs a command's handler atomically.</summary>
    /// <param name="context">The command's entry.</param>
    /// <param name="shrinks">The application declares that the command makes the database no larger, so it may use the space reserved for deletions.</param>
    /// <param name="handler">Runs the SQL.</param>
    /// <returns>The failure that has rolled the command back on every node, or null if it was applied.</returns>
    public Exception? TryRun(in ApplyContext context, bool shrinks, Action<DatabaseWriter> handler) => Apply(context, shrinks, handler, newVersion: null);

    /// <summary>Runs migrations atomically, and sets the schema's version.</summary>
    /// <returns>The failure that has rolled the migrations back on every node, or null if they were applied.</returns>
    public Exception? TryMigrate(ApplyContext context, int version, Action<DatabaseWriter> migrate)
    {
        Exception? failure = Apply(context, shrinks: false, migrate, version);
        if (failure is null) (SchemaVersion, JsonIndexNames) = (version, RunWithRollbackOnFailure(() => JsonIndexes.Find(_connection)));
        return failure;
    }

    /// <summary>Runs the transactions of a commit. It stops at one that fails, because the later ones may have read its changes.</summary>
    /// <returns>How many of the transactions have taken effect.</returns>
    public int RunTransactions(in ApplyContext context, bool shrinks, List<List<LoggedStatement>> transactions)
    {
        try
        {
            BeginCommand(context.Index, shrinks);
            (int kept, int schemaChanges) = (0, _handlers.SchemaChanges);
            while (kept < transactions.Count && (transactions[kept] is [] || _transactions.TryApply(context, transactions[kept]) is null)) kept++;
            if (_handlers.SchemaChanges != schemaChanges) JsonIndexNames = JsonIndexes.Find(_connection);
            if (_checksEachCommand) Space.VerifyCommand(CurrentBytes, mayUseReserve: shrinks);
            return kept;
        }
        catch (Exception failure)
        {
            RollBackAfter(failure, context.Index);
            throw;
        }
    }

    public void Commit(in StateReceipt receipt)
    {
        (long number, ReadOnlyMemory<byte> bytes, long deleteBefore) = (receipt.Number, receipt.Bytes, receipt.DeleteBefore);
        Write(() =>
        {
            sqlite3_stmt insert = _own.Get($"INSERT INTO {ReceiptTable} VALUES (?1, ?2)");
            _connection.Check(raw.sqlite3_bind_int64(insert, 1, number));
            _connection.Check(raw.sqlite3_bind_blob(insert, 2, bytes.Span));
            _connection.Run(insert);
            if (deleteBefore != _deletedBefore) _connection.Run($"DELETE FROM {ReceiptTable} WHERE number < {deleteBefore}");
            _deletedBefore = deleteBefore;
        });
    }

    public void Commit()
    {
        if (_isInTransaction) Write(static () => { });
    }

    /// <summary>Moves pages from the end of the file to free ones. The file shrinks at the next checkpoint.</summary>
    public void Shrink(int pages)
    {
        Invariant.Holds(!_isInTransaction, "a command is never committed without its receipt (U15)", _directory.Path, _lastIndex);
        Write(() => _connection.Run($"PRAGMA incremental_vacuum({pages})"), requestsTruncation: true);
    }

    public long ReadNewestReceiptNumber() => RunWithRollbackOnFailure(() => _connection.SelectNumber(NewestReceiptSql));

    public byte[]? ReadReceipt(long number) => RunWithRollbackOnFailure(() =>
    {
        // A restart reads thousands of receipts, so the statement is prepared only once.
        sqlite3_stmt select = _own.Get($"SELECT bytes FROM {ReceiptTable} WHERE number = ?1");
        _connection.Check(raw.sqlite3_bind_int64(select, 1, number));
        byte[]? bytes = raw.sqlite3_step(select) == raw.SQLITE_ROW ? raw.sqlite3_column_blob(select, 0).ToArray() : null;
        _connection.Check(raw.sqlite3_reset(select));
        return bytes;
    });

    public void Dispose()
    {
        _own.Dispose();
        _handlers.Dispose();
        _connection.Dispose();
    }

    /// <summary>Runs a command, or migrations if there is a new version. Unlike <see cref="RunWithRollbackOnFailure"/>, it allocates no closure.</summary>
    private Exception? Apply(in ApplyContext context, bool shrinks, Action<DatabaseWriter> handler, int? newVersion)
    {
        try
        {
            BeginCommand(context.Index, shrinks);
            Exception? failure = newVersion is { } version ? _handlers.TryMigrate(context, version, handler) : _handlers.TryRun(context, handler);
            if (_checksEachCommand) Space.VerifyCommand(CurrentBytes, mayUseReserve: shrinks);
            return failure;
        }
        catch (Exception failure)
        {
            RollBackAfter(failure, context.Index);
            throw;
        }
    }

    /// <summary>Adds a last change to the open transaction, or to a new one, and commits it.</summary>
    private void Write(Action change, bool requestsTruncation = false) => RunWithRollbackOnFailure(() =>
    {
        Begin();
        change();
        long bytes = CurrentBytes;
        Space.VerifyCommit(bytes);
        _own.Run("COMMIT");
        Space.OnCommitted(bytes);
        _failedAttempt.OnCommitted(_lastIndex);
        _lock.OnCommitted();
        End(requestsTruncation);
        return true;
    });

    private void BeginCommand(long index, bool shrinks)
    {
        _failedAttempt.ThrowIfUnchanged(index);
        Begin();
        (_lastIndex, _mayUseReserve) = (index, shrinks);
    }

    private void Begin()
    {
        if (_isInTransaction) return;
        _checksEachCommand = Space.BeginTransaction(_failedAttempt.Exists);
        _truncator.EnterWrite(needsSpace: _checksEachCommand && Space.IsWalLarge);
        _trial.Preempt();
        (_isInTransaction, _schemaChangesBefore) = (true, _handlers.SchemaChanges);
        _own.Run("BEGIN IMMEDIATE");
    }

    private void End(bool requestsTruncation)
    {
        _isInTransaction = false;
        _truncator.ExitWrite(requestsTruncation);
        _trial.Resume(hasChangedSchema: _handlers.SchemaChanges != _schemaChangesBefore);
        _truncator.Poll(Space.AvailableBytes);
    }

    /// <summary>Rolls back and frees the transaction's disk space, which the node needs to log a request to skip the command that halted it.</summary>
    private void RollBack()
    {
        if (!_isInTransaction) return;

        _lock.OnRolledBack();

        // This fails if SQLite has already rolled back.
        raw.sqlite3_exec(_connection.Handle, "ROLLBACK");
        try
        {
            if (raw.sqlite3_get_autocommit(_connection.Handle) == 0) return;
            Space.TrimWal();
            SchemaVersion = (int)_connection.SelectNumber("PRAGMA user_version");
        }
        catch (Exception failure) when (failure is IOException or SqliteException)
        {
            // The caller reports the first failure.
        }
        finally
        {
            End(requestsTruncation: true);
        }
    }

    private T RunWithRollbackOnFailure<T>(Func<T> work)
    {
        try
        {
            return work();
        }
        catch (Exception failure)
        {
            RollBackAfter(failure, index: 0);
            throw;
        }
    }

    /// <summary>Rolls the transaction back. For an error of SQLite, it then throws the exception that tells the engine how to recover.</summary>
    /// <param name="failure">The exception that was caught.</param>
    /// <param name="index">The entry that is being applied, or 0 if there is none.</param>
    private void RollBackAfter(Exception failure, long index)
    {
        if (failure is not SqliteException sql)
        {
            RollBack();
            return;
        }

        IOException local = SqliteErrors.ToLocalFailure(sql, _directory.DatabasePath);
        string directory = _directory.Path;
        if (local is DiskFullException && !Space.IsCauseOf(sql)) (local, directory) = (SqliteErrors.TemporaryDirectoryFull(sql), Volumes.TemporaryDirectory);
        RollBack();
        if (local is DiskFullException full) _failedAttempt.Record(index, full, directory);
        bool mayBeJsonIndex = local is StorageDamagedException && index > 0 && JsonIndexNames.Count > 0;
        throw mayBeJsonIndex ? _jsonIndexRepair.Run(_directory.DatabasePath, index, sql, TryRebuildIndex) : local;
    }

    private bool TryRebuildIndex(string name)
    {
        try
        {
            Write(() => _connection.Run($"REINDEX main.{SqlText.Quote(name)}"));
            return true;
        }
        catch (IOException failure) when (failure is not StorageDamagedException)
        {
            // The rows have equal keys in a unique index, or the disk is full.
            return false;
        }
    }
}
