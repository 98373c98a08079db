using System.Diagnostics;
using DEngine.Core.StateMachine.Json;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>
/// Shares a database file between its replica and the trial, in which the open transaction runs on the caller's thread. The replica has priority: it
/// interrupts and discards the trial whenever it must write, and the next statement rebuilds the trial from the logged writes. Thread-safe.
/// </summary>
internal sealed class TrialConnection(DatabaseDirectory directory, DatabaseSettings settings, DatabaseLock writeLock, Func<bool> isDiskLow) : IDisposable
{
    private const int PagesBetweenSpaceChecks = 256;

    private readonly object _gate = new();
    private TrialState? _state;

    /// <summary>The number of threads that use or wait for SQLite's write lock, apart from the trial.</summary>
    private int _preemptions;

    /// <summary>The <see cref="TrialState.SpilledPages"/> at the last check of the free space.</summary>
    private int _checkedPages;
    private bool _isInterruptible, _isOutOfSpace, _isDisposed;
    private CancellationToken _cancellation;

    /// <summary>When the running write has started, and how long it may take. It is null while anything else runs.</summary>
    private (long Start, TimeSpan Limit)? _timing;

    /// <summary>Gets the time that a transaction's writes may take. A replica may be slower, and would then have the commit canceled.</summary>
    private TimeSpan WriteTimeLimit => settings.TimeLimitOf(isMigration: false) / 3 ?? TimeSpan.MaxValue;

    private bool IsLate => _timing is var (start, limit) && Stopwatch.GetElapsedTime(start) > limit;

    /// <summary>Takes the file from the trial until <see cref="Resume"/>.</summary>
    public void Preempt()
    {
        Interlocked.Increment(ref _preemptions);
        lock (_gate) Discard();
    }

    /// <param name="hasChangedSchema">Whether the schema or the statistics have changed, so that the trial's caches are outdated.</param>
    public void Resume(bool hasChangedSchema = false)
    {
        lock (_gate)
        {
            if (hasChangedSchema) Close();
            Interlocked.Decrement(ref _preemptions);
            Monitor.PulseAll(_gate);
        }
    }

    /// <inheritdoc cref="OpenTransaction.Execute"/>
    public StatementResult Execute(
        PendingTransaction transaction, string sql, object?[] values, ConnectionCounters counters, CallerLimits? limits,
        CancellationToken cancellationToken)
    {
        // A trigger's changes() is its own, so the connection's value applies only if the statement itself can name the function.
        long changes = sql.Contains("changes", StringComparison.OrdinalIgnoreCase) ? counters.Changes : 0;
        var inputs = new StatementInputs(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), Random.Shared.NextInt64(), counters.LastRowid, changes);
        transaction.OnStatement(sql, limits?.Origin);
        return Run(
            transaction, state => state.TryQuery(sql, values, inputs, new(limits)) ?? Write(state, sql, values, inputs, counters, new(limits)),
            cancellationToken);
    }

    public void Save(PendingTransaction transaction, string name)
    {
        lock (_gate) transaction.Savepoints.Add((name, transaction.Count));
    }

    public void RollBackTo(PendingTransaction transaction, string name) => EndSavepoint(transaction, name, rollsBack: true);

    public void Release(PendingTransaction transaction, string name) => EndSavepoint(transaction, name, rollsBack: false);

    /// <summary>Runs the checks of a commit, and passes the transaction to the lock. If a check fails, the transaction stays open.</summary>
    public void Commit(PendingTransaction transaction, CancellationToken cancellationToken)
    {
        if (transaction.Count == 0)
        {
            writeLock.Commit(transaction);
            return;
        }

        Run(transaction, state =>
        {
            _timing = (Stopwatch.GetTimestamp(), WriteTimeLimit - transaction.WriteTime);
            if (state.Complete() is { } failure) throw failure;
            writeLock.Commit(transaction);
            return true;
        }, cancellationToken);
    }

    /// <summary>Frees the disk space of a large transaction that was rolled back. If the trial is in use, that happens when the replica next writes.</summary>
    public void OnRolledBack(PendingTransaction transaction)
    {
        if (!Monitor.TryEnter(_gate)) return;
        try
        {
            if (_state?.Open == transaction && _state.SpilledPages > 0) Discard();
        }
        finally
        {
            Monitor.Exit(_gate);
        }
    }

    public void Dispose()
    {
        Preempt();
        lock (_gate) _isDisposed = true;
        Resume(hasChangedSchema: true);
    }

    private StatementResult Write(TrialState state, string sql, object?[] values, StatementInputs inputs, ConnectionCounters counters, RowBuffer rows)
    {
        (PendingTransaction transaction, long start) = (state.Open!, Stopwatch.GetTimestamp());
        _timing = (start, WriteTimeLimit - transaction.WriteTime);
        StatementOutcome result = state.Write(sql, values, inputs, rows);
        if (IsOutOfSpace()) throw TransactionErrors.OutOfSpace();
        if (IsLate) throw TransactionErrors.TooSlow(WriteTimeLimit);
        if (!transaction.TryAdd(result.Statement, Stopwatch.GetElapsedTime(start), writeLock.TransactionBytesMax))
            throw TransactionErrors.TooLarge(transaction.Via.LockSettings.CommandBytesMax);
        _timing = null;
        counters.Changes = result.Changes ?? counters.Changes;
        if (result.LastRowid != 0) counters.LastRowid = result.LastRowid;
        return result.Violation is { } violation ? throw violation : rows.ToResult(result.Changes ?? 0);
    }

    /// <summary>Runs work on the transaction's state, and starts it again if the replica has taken the file.</summary>
    private T Run<T>(PendingTransaction transaction, Func<TrialState, T> work, CancellationToken cancellationToken)
    {
        using var culture = new InvariantCultureScope(isWanted: true);
        using DatabaseLock.StatementScope running = writeLock.EnterStatement(transaction);
        lock (_gate)
        {
            while (true)
            {
                while (Volatile.Read(ref _preemptions) > 0 && !_isDisposed) Monitor.Wait(_gate);
                cancellationToken.ThrowIfCancellationRequested();
                writeLock.ThrowIfEnded(transaction);
                if (_isDisposed) throw TransactionErrors.LostLock();
                bool hasEntered = false;
                try
                {
                    TrialState state = Enter(transaction, cancellationToken);
                    hasEntered = true;
                    return work(state);
                }
                catch (Exception failure)
                {
                    // Only a failed query and a logged write leave the trial in the state that the transaction describes.
                    bool isLate = IsLate;
                    if (!hasEntered || _timing is not null || !SqliteErrors.IsSameOnEveryNode(failure)) Discard();
                    if (failure is not SqliteException { SqliteErrorCode: raw.SQLITE_INTERRUPT }) throw;
                    if (_isOutOfSpace) throw TransactionErrors.OutOfSpace();
                    if (isLate) throw TransactionErrors.TooSlow(WriteTimeLimit);
                }
                finally
                {
                    (_isInterruptible, _isOutOfSpace, _timing, _cancellation) = (false, false, null, default);
                }
            }
        }
    }

    private TrialState Enter(PendingTransaction transaction, CancellationToken cancellationToken)
    {
        List<PendingTransaction>? committing = _state?.Open == transaction ? null : writeLock.FindPredecessors(transaction);
        if (committing is not null && _state?.CanContinueWith(committing) == false) Discard();
        TrialState state = _state ??= new TrialState(directory, settings, IsInterrupted);
        (_isInterruptible, _cancellation) = (true, cancellationToken);
        return committing is null || state.TryEnter(transaction, committing) ? state : throw TransactionErrors.NotRepeatable();
    }

    private void EndSavepoint(PendingTransaction transaction, string name, bool rollsBack)
    {
        lock (_gate)
        {
            int savepoint = transaction.FindSavepoint(name);
            if (rollsBack) transaction.RollBackTo(savepoint);
            else transaction.Release(savepoint);
            if (_state?.Open != transaction) return;
            try
            {
                if (!rollsBack) _state.Release(savepoint);
                else if (_state.HasChangedSchema) Discard();
                else _state.RollBackTo(savepoint);
            }
            catch (SqliteException)
            {
                // The next statement rebuilds the trial, and reports the failure if it persists.
                Discard();
            }
        }
    }

    private bool IsInterrupted() =>
        _isInterruptible && (Volatile.Read(ref _preemptions) > 0 || _cancellation.IsCancellationRequested || IsLate || IsOutOfSpace());

    /// <summary>The cluster checks its disks only at the commit, so a large trial has to stop itself before it takes the space of the node's log.</summary>
    private bool IsOutOfSpace()
    {
        if (_state!.SpilledPages is var pages && pages - _checkedPages >= PagesBetweenSpaceChecks) (_checkedPages, _isOutOfSpace) = (pages, isDiskLow());
        return _isOutOfSpace;
    }

    private void Discard()
    {
        _isInterruptible = false;
        if (_state?.TryRollBack() == false) Close();
    }

    private void Close()
    {
        _state?.Dispose();
        (_state, _checkedPages) = (null, 0);
    }
}
