using System.Diagnostics;
using System.Globalization;
using DEngine.RemoteSql;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>
/// Limits the time, the processors and the memory that one remote caller's SQL uses on this node. The caller's thread uses it, and another calls
/// <see cref="Tick"/>.
/// </summary>
internal sealed class CallerLimits(TimeSpan timeLimit, SqlMemory memory, string origin)
{
    public const int ValueBytesMax = 16 << 20;

    /// <summary>
    /// Other writes wait for a command that holds the write lock, and again while the replicas run it. By default, they give up after as long as
    /// the time limit.
    /// </summary>
    private const int LockedDivisor = 3;

    /// <summary>SQLite counts its memory only for the whole process, so a statement is stopped if that total has grown by this much while it ran.</summary>
    private const long SqliteGrowthMax = 256 << 20;

    /// <summary>A query is slow once it has run for this long. It then pauses after each such period, if necessary.</summary>
    private static readonly TimeSpan Slice = TimeSpan.FromMilliseconds(20);

    /// <summary>The slow queries of all remote callers together use about half of the processors.</summary>
    private static readonly int SlowQueriesMax = Math.Max(1, Environment.ProcessorCount / 2);

    private static int _slowQueries;

    private readonly Lock _lock = new();
    private CancellationTokenSource? _running;
    private long _startedAt, _sliceStartedAt;
    private long? _sqliteBytesAtStart;
    private bool _isSlow, _isOutOfMemory, _holdsLock;

    public static TimeSpan Pause { get; } = TimeSpan.FromMilliseconds(5);

    public TimeSpan TimeLimit => timeLimit;

    public SqlMemory Memory => memory;

    /// <summary>Gets the caller's address.</summary>
    public string Origin => origin;

    /// <summary>Gets or sets how long the current command has run so far.</summary>
    public TimeSpan Spent { get; set; }

    /// <summary>Gets or sets the token of the current request.</summary>
    public CancellationToken Request { get; set; }

    /// <summary>Gets whether the running query must fail. So must SQL that runs outside <see cref="Run"/>, such as the rest of an abandoned command.</summary>
    public bool MustStop => _running is not { IsCancellationRequested: false };

    private TimeSpan CurrentLimit => _holdsLock ? timeLimit / LockedDivisor : timeLimit;

    /// <summary>Runs SQL on the calling thread, and counts its time. The token tells the work when it must stop.</summary>
    public T Run<T>(Func<CancellationToken, T> work, bool holdsLock = false)
    {
        using var running = CancellationTokenSource.CreateLinkedTokenSource(Request);
        lock (_lock) (_running, _holdsLock, _sqliteBytesAtStart, _startedAt) = (running, holdsLock, null, _sliceStartedAt = Stopwatch.GetTimestamp());
        try
        {
            return Spent < CurrentLimit ? work(running.Token) : throw TooSlow();
        }
        catch (Exception failure) when (failure is SqliteException or OperationCanceledException && running.IsCancellationRequested)
        {
            Request.ThrowIfCancellationRequested();
            throw _isOutOfMemory ? TooLarge() : TooSlow();
        }
        finally
        {
            lock (_lock) (_running, Spent) = (null, Spent + Stopwatch.GetElapsedTime(_startedAt));
            if (_isSlow) Interlocked.Decrement(ref _slowQueries);
            (_isSlow, _isOutOfMemory) = (false, false);
        }
    }

    /// <summary>Returns whether the running query must leave its processor to others for now.</summary>
    public bool MustPause()
    {
        TimeSpan elapsed = Stopwatch.GetElapsedTime(_sliceStartedAt);
        if (elapsed < Slice || MustStop) return false;
        if (!_isSlow) Interlocked.Increment(ref _slowQueries);
        _isSlow = true;
        if (elapsed < Slice * Volatile.Read(ref _slowQueries) / SlowQueriesMax) return true;
        _sliceStartedAt = Stopwatch.GetTimestamp();
        return false;
    }

    /// <inheritdoc cref="ISqlExecutor.Tick"/>
    public void Tick()
    {
        lock (_lock)
        {
            if (_running is null) return;
            long sqliteBytes = raw.sqlite3_memory_used();
            _isOutOfMemory |= sqliteBytes - (_sqliteBytesAtStart ??= sqliteBytes) > SqliteGrowthMax;
            if (_isOutOfMemory || Spent + Stopwatch.GetElapsedTime(_startedAt) > CurrentLimit) _running.Cancel();
        }
    }

    private static SqliteException TooLarge() =>
        new($"The statement was stopped, because SQLite's memory on this node grew by more than {SqliteGrowthMax >> 20} MiB while it ran. "
            + "If the statement is small, another one was the cause, so run it again.", raw.SQLITE_NOMEM);

    private SqliteException TooSlow() => new(
        string.Create(
            CultureInfo.InvariantCulture,
            $"The statement was stopped, because the command ran for more than {CurrentLimit.TotalSeconds:0.###} s, which is this database's limit for "
            + $"remote SQL {(_holdsLock ? "that holds the write lock (a third of " : "(")}RemoteSqlOptions.TimeLimit)."),
        raw.SQLITE_INTERRUPT);
}
