using System.Diagnostics;
using System.Runtime.ExceptionServices;
using DEngine.Core.StateMachine.Locks;
using DEngine.Protocol.Log;
using DEngine.StateMachines;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>
/// A serializable transaction that holds a database's write lock. Its statements run in a trial on this node, and its writes reach the replicas when it
/// commits. One caller uses it at a time, but any thread can roll it back. See <see cref="DatabaseCalls"/> for the parameter <c>blocks</c>.
/// </summary>
internal sealed class OpenTransaction
{
    /// <summary>The brackets and the comma of a transaction in its entry.</summary>
    private const int EmptyBytes = 3;

    private readonly PendingTransaction _pending;
    private readonly DatabaseLock _lock;
    private readonly DatabaseFile _file;

    /// <summary>The failure of a statement that has ended the transaction, or null if there was none.</summary>
    private Exception? _failure;

    private OpenTransaction(PendingTransaction pending, DatabaseLock writeLock, DatabaseFile file) => (_pending, _lock, _file) = (pending, writeLock, file);

    /// <summary>Gets whether the transaction was committed or rolled back, by the application or for a failure.</summary>
    public bool HasEnded => _pending.Stage != LockStage.Open;

    /// <summary>Waits for the write lock, and begins a transaction.</summary>
    /// <exception cref="SqliteException">The timeout has passed. The code is SQLITE_BUSY.</exception>
    /// <exception cref="DEngineException">The cluster is unavailable, or has not been upgraded.</exception>
    public static async ValueTask<OpenTransaction> BeginAsync(
        IReplicated<ReplicatedDatabase> database, TimeSpan timeout, bool blocks, CancellationToken cancellationToken)
    {
        FileSlot files = database.Local.Files;
        if (files.Lock.View is not { IsRunning: true } view || !EntryRules.Of(view.Level).HasWriteLocks
            || files.Existing is not { Writer.SchemaVersion: > 0 })
        {
            // A query waits for the replica or says why it has halted, and creates a new database.
            (await QueryRunner.OpenAsync(database, Consistency.Linearizable, blocks, cancellationToken).ConfigureAwait(false)).Dispose();
            if (!EntryRules.Of(files.Lock.View.Level).HasWriteLocks) throw TransactionErrors.NeedsUpgrade();
        }

        var via = (IWriteLockSender)database;
        var pending = new PendingTransaction(via) { Deadline = files.Lock.DeadlineAfter(timeout), Sender = via.LockSettings.Fence, Bytes = EmptyBytes };
        await files.Lock.EnterAsync(pending, blocks, cancellationToken).ConfigureAwait(false);
        return new OpenTransaction(pending, files.Lock, files.Existing!);
    }

    /// <summary>Runs a query, a write or a schema change on the caller's thread, and buffers its rows.</summary>
    /// <param name="sql">One statement, whose parameters are ?1, ?2 and so on. It must not begin or end a transaction or a savepoint.</param>
    /// <param name="values">Each is null, a long, a double, a string or a byte array.</param>
    /// <param name="counters">The counters of the application's connection, which the statement reads and updates.</param>
    /// <param name="limits">The limits of a remote caller, which also have its cancellation token, or null for a local one.</param>
    /// <param name="cancellationToken">Interrupts the statement, which then has no effect.</param>
    /// <exception cref="SqliteException">The statement has failed. The transaction continues, unless <see cref="HasEnded"/> is true.</exception>
    public StatementResult Execute(string sql, object?[] values, ConnectionCounters counters, CallerLimits? limits, CancellationToken cancellationToken) =>
        limits?.Run(stop => Guard(trial => trial.Execute(_pending, sql, values, counters, limits, stop)), holdsLock: true)
        ?? Guard(trial => trial.Execute(_pending, sql, values, counters, limits: null, cancellationToken));

    public void Save(string name) => Guard(trial => trial.Save(_pending, name));

    /// <summary>Undoes the writes after the innermost savepoint with a name, and keeps that savepoint.</summary>
    public void RollBackTo(string name) => Guard(trial => trial.RollBackTo(_pending, name));

    public void Release(string name) => Guard(trial => trial.Release(_pending, name));

    /// <summary>Commits the transaction, and waits until this node's replica has applied it. A violated deferred key leaves it open.</summary>
    /// <exception cref="UnknownOutcomeException">The transaction may have been committed. So may one whose wait was canceled.</exception>
    public async ValueTask CommitAsync(bool blocks, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        Guard(trial => trial.Commit(_pending, cancellationToken));
        Activity? span = LockSpans.StartCommit(_pending.Via);
        try
        {
            if (blocks) _pending.Ended.Task.GetAwaiter().GetResult();
            else await _pending.Ended.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            LockSpans.EndCommit(span, _pending);
        }

        if (_pending.Outcome != LockOutcome.Committed) throw _lock.ErrorOf(_pending);
    }

    /// <summary>Rolls the transaction back, unless it has ended or is committing.</summary>
    public void RollBack()
    {
        _file.Trial.OnRolledBack(_pending);
        _lock.Leave(_pending);
    }

    private void Guard(Action<TrialConnection> work) => Guard(trial =>
    {
        work(trial);
        return true;
    });

    /// <summary>As in SQLite, a failure of the disk or of the lock rolls back the whole transaction, and any other only its statement.</summary>
    private T Guard<T>(Func<TrialConnection, T> work)
    {
        if (_failure is not null) ExceptionDispatchInfo.Throw(_failure);
        _lock.ThrowIfEnded(_pending);
        try
        {
            return work(_file.Trial);
        }
        catch (SqliteException failure) when (!SqliteErrors.IsSameOnEveryNode(failure) && failure.SqliteErrorCode != raw.SQLITE_ABORT)
        {
            if (SqliteErrors.IsCorruption(failure)) _file.Fail(failure);
            _failure = failure;
            RollBack();
            throw;
        }
    }
}
