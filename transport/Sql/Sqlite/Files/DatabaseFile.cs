using DEngine.Core.Persistence;
using DEngine.Storage.Disk;
using Microsoft.Data.Sqlite;
using Microsoft.Win32.SafeHandles;

namespace DEngine.Sqlite;

/// <summary>An open database, with its writer, its readers and its write-ahead log (WAL).</summary>
internal sealed class DatabaseFile : IDisposable
{
    private readonly WalTruncator _truncator;
    private readonly DatabaseWarnings _warnings;
    private IOException? _failure;
    private bool _isDisposed, _hasAdvisedRebuild;

    /// <param name="directory">Holds a complete database. This object becomes its first user.</param>
    /// <param name="settings">The application's settings.</param>
    /// <param name="warnings">Receives the warnings about the files.</param>
    /// <param name="failedAttempt">The last write that did not fit, which outlives this object.</param>
    /// <param name="jsonIndexRepair">Outlives this object too, so that the retry of a command does not repeat its check.</param>
    /// <param name="writeLock">Learns which commands the file has.</param>
    public DatabaseFile(
        DatabaseDirectory directory, DatabaseSettings settings, DatabaseWarnings warnings, FailedAttempt failedAttempt, JsonIndexRepair jsonIndexRepair,
        DatabaseLock writeLock)
    {
        (Directory, _warnings, Pool, Statements) = (directory, warnings, new ConnectionPool(directory), settings.Statements);
        if (!File.Exists(directory.DatabasePath)) throw new StorageDamagedException($"The database {directory.DatabasePath} is missing.");
        Trial = new TrialConnection(directory, settings, writeLock, isDiskLow: () => Writer!.Space.IsReserveReached());
        _truncator = new WalTruncator(directory, Readers, Trial, settings.MaxWalBytes, Fail, warnings);
        Writer = new WriteConnection(directory, settings, _truncator, failedAttempt, jsonIndexRepair, Trial, writeLock);
        foreach (string index in Writer.JsonIndexNames)
            warnings.Report($"The index {SqlText.Quote(index)} is unreliable, so add a migration that drops it. {JsonIndexes.Reason}");
    }

    public DatabaseDirectory Directory { get; }

    public WriteConnection Writer { get; }

    public TrialConnection Trial { get; }

    public ReaderSet Readers { get; } = new();

    public ConnectionPool Pool { get; }

    public StatementLog Statements { get; }

    /// <summary>Gets the first failure that was detected by a query or a background thread.</summary>
    public IOException? Failure => Volatile.Read(ref _failure);

    /// <summary>Flushes a file to disk. Closing a descriptor releases all POSIX locks of the process on that file, so SQLite must not hold any on it.</summary>
    public static void Flush(string path)
    {
        using SafeFileHandle file = File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);
        if (OperatingSystem.IsLinux()) UnixSync.WriteBack(file, path);
        DurableFile.Sync(file, path);
    }

    /// <summary>
    /// Makes every commit durable. Can be called from any thread. A commit is either in the WAL, or SQLite has flushed it to the database before it truncated
    /// the WAL. A checkpoint would not do, because it flushes nothing while a reader blocks it. SQLite takes no locks on the WAL file.
    /// </summary>
    public void Sync()
    {
        Flush(Directory.WalPath);

        // The operating system reports a failed write only once, and a checkpoint may have received that report. One that ran out of space has lost nothing.
        if (Failure is { } failure and not DiskFullException) throw failure;
    }

    public void Fail(SqliteException failure) => Interlocked.CompareExchange(ref _failure, SqliteErrors.ToLocalFailure(failure, Directory.DatabasePath), null);

    public void ThrowIfFailed()
    {
        if (Failure is { } failure) throw failure;
    }

    /// <summary>
    /// Returns some free pages to the disk, if it needs them. Each step moves pages through the WAL, so the next one waits until that has been truncated.
    /// Call it periodically, between transactions.
    /// </summary>
    public void ReleaseSpace()
    {
        SpaceGuard space = Writer.Space;
        space.Measure();
        long freePageBytes = Writer.FreePageBytes;
        if (Writer.CanShrink)
        {
            if (_truncator.IsIdle && space.PlanShrink(freePageBytes) is > 0 and var pages) Writer.Shrink(pages);
        }
        else if (!_hasAdvisedRebuild && FileRebuild.IsUrgent(freePageBytes, space.AvailableBytes))
        {
            _warnings.Report(FileRebuild.Advise(Directory, Writer.SizeInBytes - freePageBytes));
            _hasAdvisedRebuild = true;
        }

        _truncator.Poll(space.AvailableBytes);
    }

    /// <summary>Discards uncommitted changes. Open queries and snapshots keep their connections.</summary>
    public void Dispose()
    {
        if (_isDisposed) return;
        _isDisposed = true;
        Readers.Close();
        Pool.Close();
        Trial.Dispose();
        Writer.Dispose();
        _truncator.Stop();
        Directory.RemoveUser();
    }
}
