using System.Diagnostics;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>
/// Copies the write-ahead log (WAL) into the database on a background thread, and truncates it. SQLite can do that only at a moment without readers, so new
/// queries wait while the running ones get a second to finish. If they do not, the next attempt is at twice the size. At the maximum size, they are aborted.
/// A snapshot is never aborted, so the WAL also holds what is written while one is being read. A loop that writes while it reads fills the WAL itself, so it is
/// aborted only when the disk needs the space. All sizes shrink with the free space.
/// </summary>
internal sealed class WalTruncator(
    DatabaseDirectory directory, ReaderSet readers, TrialConnection trial, long maxBytes, Action<SqliteException> onFailure, DatabaseWarnings warnings)
{
    private const long UsualBytes = 16 << 20, MinBytes = 256 << 10;

    private static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(1), RetryInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan WriterDelay = TimeSpan.FromMilliseconds(100);

    private readonly object _lock = new();

    /// <summary>The size of the WAL at the last attempt and the time at which that ended, or null if it succeeded.</summary>
    private (long Bytes, long Timestamp)? _blocked;
    private bool _isRunning, _isWriting, _isTruncating, _isStopped, _isRequested, _hasWarned;

    /// <summary>Gets whether the last requested truncation has completed.</summary>
    public bool IsIdle
    {
        get
        {
            lock (_lock) return !_isRunning && !_isRequested;
        }
    }

    /// <summary>Called before a write transaction begins. It waits for a truncation, which needs SQLite's write lock.</summary>
    /// <param name="needsSpace">Whether to also give a running attempt a moment to finish, so that quick commands do not outrun it and fill the disk.</param>
    public void EnterWrite(bool needsSpace)
    {
        long start = Stopwatch.GetTimestamp();
        lock (_lock)
        {
            while (needsSpace && _isRunning && WriterDelay - Stopwatch.GetElapsedTime(start) is { Ticks: > 0 } left) Monitor.Wait(_lock, left);
            while (_isTruncating) Monitor.Wait(_lock);
            _isWriting = true;
        }
    }

    /// <summary>Called after a commit or a rollback.</summary>
    /// <param name="requestsTruncation">Whether to truncate the WAL regardless of its size, because the disk needs the space.</param>
    public void ExitWrite(bool requestsTruncation)
    {
        lock (_lock)
        {
            (_isWriting, _isRequested) = (false, _isRequested || requestsTruncation);
            Monitor.PulseAll(_lock);
        }
    }

    /// <summary>Starts an attempt if one is due. Call it after each transaction, and periodically, because a full disk admits no further writes.</summary>
    /// <param name="availableBytes">See <see cref="SpaceGuard.AvailableBytes"/>.</param>
    public void Poll(long availableBytes)
    {
        long bytes = Volumes.FileBytes(directory.WalPath), diskLimit = Math.Max(availableBytes / 2, 4 * MinBytes), limit = Math.Min(maxBytes, diskLimit);
        lock (_lock)
        {
            // If other files have taken the space, a checkpoint would only use up the rest.
            if (_isRunning || _isStopped || availableBytes < 0 || !IsDue(bytes, limit, availableBytes)) return;
            if (readers.HasSnapshots)
            {
                if (bytes >= limit) Warn(bytes, "the node is reading all rows, for a backup, a peer or a check. It shrinks when that has ended.");
                return;
            }

            _isRunning = true;
        }

        directory.AddUser();
        new Thread(() => Run(bytes, abortsQueries: bytes >= limit, sparesWriters: bytes < diskLimit))
        { IsBackground = true, Name = "DEngine SQLite checkpoint" }.Start();
    }

    /// <summary>Called after the writer has closed. From then on, this object does not take the write lock, which the next writer needs.</summary>
    public void Stop()
    {
        lock (_lock)
        {
            (_isStopped, _isWriting) = (true, false);
            Monitor.PulseAll(_lock);
            while (_isTruncating) Monitor.Wait(_lock);
        }
    }

    /// <returns>False if another connection was in the way.</returns>
    private static bool Checkpoint(SqliteConnection connection, int mode)
    {
        int result = raw.sqlite3_wal_checkpoint_v2(connection.Handle, "main", mode, out _, out _);
        if (result != raw.SQLITE_BUSY) connection.Check(result);
        return result == raw.SQLITE_OK;
    }

    private bool IsDue(long bytes, long limit, long availableBytes)
    {
        bool isSpaceNeeded = _isRequested || bytes >= Math.Max(availableBytes / 32, MinBytes);
        if (_blocked is not { } blocked) return isSpaceNeeded || bytes >= Math.Min(UsualBytes, maxBytes / 4);
        long nextBytes = blocked.Bytes < limit ? Math.Min(Math.Max(2 * blocked.Bytes, MinBytes), limit) : blocked.Bytes + (limit / 4);
        return bytes >= nextBytes || (isSpaceNeeded && Stopwatch.GetElapsedTime(blocked.Timestamp) >= RetryInterval);
    }

    private void Warn(long bytes, string cause)
    {
        if (!_hasWarned) warnings.Report($"SQLite's write-ahead log {directory.WalPath} has grown to {Volumes.Format(bytes)}, because {cause}");
        _hasWarned = true;
    }

    private void Run(long bytes, bool abortsQueries, bool sparesWriters)
    {
        bool isTruncated = false, isBlockedByReader = false;
        try
        {
            using SqliteConnection connection = Connections.Open(directory.DatabasePath, SqliteOpenMode.ReadWrite);
            connection.Run(Connections.DurabilityPragmas);

            // Passive checkpoints do most of the work without blocking anyone. The second one copies what the queries had held back.
            FlushWal();
            Checkpoint(connection, raw.SQLITE_CHECKPOINT_PASSIVE);
            if (readers.HasSnapshots) return;
            isBlockedByReader = !readers.PauseQueries(GracePeriod, abortsQueries, sparesWriters);
            if (isBlockedByReader) return;
            Checkpoint(connection, raw.SQLITE_CHECKPOINT_PASSIVE);
            bool? result = Truncate(connection);
            (isTruncated, isBlockedByReader) = (result == true, result == false && !readers.HasSnapshots);
        }
        catch (SqliteException failure)
        {
            onFailure(failure);
        }
        finally
        {
            readers.ResumeQueries();
            directory.RemoveUser();
            lock (_lock)
            {
                if (isBlockedByReader && abortsQueries)
                    Warn(bytes, "a reader that cannot be aborted is still open: a query that holds a data reader, or another program. End that reader.");
                if (isTruncated) _isRequested = _hasWarned = false;
                _isRunning = false;
                _blocked = isTruncated ? null : (bytes, Stopwatch.GetTimestamp());
                Monitor.PulseAll(_lock);
            }
        }
    }

    /// <summary>A checkpoint would flush the whole WAL in one piece, and stall the node's log. SQLite takes no locks on the WAL file.</summary>
    private void FlushWal()
    {
        try
        {
            DatabaseFile.Flush(directory.WalPath);
        }
        catch (IOException failure)
        {
            throw new SqliteException(failure.Message, raw.SQLITE_IOERR);
        }
    }

    /// <returns>Whether the WAL was truncated, or null if the writer was in the way.</returns>
    private bool? Truncate(SqliteConnection connection)
    {
        trial.Preempt();
        try
        {
            lock (_lock)
            {
                _isTruncating = true;
                while (_isWriting)
                {
                    // A long command or migration keeps its transaction open.
                    if (!Monitor.Wait(_lock, GracePeriod)) return null;
                }

                if (_isStopped) return null;
            }

            return Checkpoint(connection, raw.SQLITE_CHECKPOINT_TRUNCATE);
        }
        finally
        {
            lock (_lock)
            {
                _isTruncating = false;
                Monitor.PulseAll(_lock);
            }

            trial.Resume();
        }
    }
}
