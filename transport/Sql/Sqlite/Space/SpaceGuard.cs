using System.Diagnostics.CodeAnalysis;
using DEngine.Core.DiskSpace;
using Microsoft.Data.Sqlite;
using Microsoft.Win32.SafeHandles;
using SQLitePCL;

namespace DEngine.Sqlite;

/// <summary>Keeps the write connection from filling the disk. Used by the thread that applies commands, unless noted.</summary>
/// <remarks>
/// A commit writes new pages only to the write-ahead log (WAL), and the database file grows later, at a checkpoint. The invariant is that
/// <see cref="PendingBytes"/> never exceeds the free space, so the checkpoint always fits, and then releases the WAL's space.
/// </remarks>
internal sealed class SpaceGuard(SqliteConnection connection, DatabaseDirectory directory, TemporaryFiles temporaryFiles)
{
    /// <summary>Below this much free space, each command is checked on its own.</summary>
    public const long LowBytes = 64 << 20;

    private const int UsualCacheKiB = 16 << 10, SmallCacheKiB = 512;

    /// <summary>The space that a commit needs, for the pages in the small cache and for the engine's record of what was applied.</summary>
    private const long CommitBytes = 1 << 20;

    private const long ReserveBytes = DiskFloors.DefaultReserveBytes;

    private const long MinShrinkBytes = 256 << 10, MaxShrinkStepBytes = 4 << 20;

    /// <summary>Free pages are cheaper to reuse than to release, so they stay while they are less than this fraction of the free space.</summary>
    private const int ShrinkDivisor = 64;

    private long _committedBytes, _checkedBytes, _availableBytes;
    private bool? _isLow;

    /// <summary>Gets the size of the database as of the last commit, including the pages that are only in the WAL.</summary>
    public long CommittedBytes => Volatile.Read(ref _committedBytes);

    /// <summary>Gets the number of bytes by which the next checkpoint grows the database file. Can be read from any thread.</summary>
    public long PendingBytes => PendingFor(CommittedBytes);

    /// <summary>Gets the free space, less <see cref="PendingBytes"/>, as of the last measurement.</summary>
    public long AvailableBytes => _availableBytes;

    /// <summary>Gets whether truncating the WAL would add much to the free space.</summary>
    public bool IsWalLarge => Volumes.FileBytes(directory.WalPath) > _availableBytes / 4;

    /// <summary>
    /// Releases the space of a transaction that was rolled back or killed. SQLite itself does that only after a checkpoint, which may need that very space.
    /// Call it outside a transaction. SQLite takes no locks on the WAL file, and nothing reads beyond the last commit.
    /// </summary>
    public static void TrimWal(SqliteConnection connection, DatabaseDirectory directory)
    {
        const int CheckpointNoop = -1, HeaderBytes = 32, FrameBytes = 24 + WriteConnection.PageBytes;
        int result = raw.sqlite3_wal_checkpoint_v2(connection.Handle, "main", CheckpointNoop, out int frames, out _);
        long committed = HeaderBytes + ((long)frames * FrameBytes);
        if (result == raw.SQLITE_OK && frames >= 0 && Volumes.FileBytes(directory.WalPath) > committed)
        {
            using SafeFileHandle wal = File.OpenHandle(directory.WalPath, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);
            RandomAccess.SetLength(wal, committed);
        }
    }

    /// <summary>
    /// Returns whether the temporary files of a query or a trial may grow. The size of the WAL is an upper bound for <see cref="PendingBytes"/>. Can be called
    /// from any thread.
    /// </summary>
    public static bool HasSpaceOutsideWriter(string databasePath) =>
        Volumes.FreeBytes(Path.GetDirectoryName(Path.GetFullPath(databasePath))!) - Volumes.FileBytes(databasePath + "-wal") >= 2 * ReserveBytes;

    /// <summary>Returns whether the temporary files of the running command may grow.</summary>
    /// <param name="mayUseReserve">The command is declared to shrink the database.</param>
    public bool HasTemporarySpace(bool mayUseReserve) => Volumes.FreeBytes(directory.Path) - PendingBytes >= (mayUseReserve ? CommitBytes : ReserveBytes);

    /// <summary>Records the size of the database. Call it outside a transaction.</summary>
    public void OnCommitted(long databaseBytes) => Volatile.Write(ref _committedBytes, _checkedBytes = databaseBytes);

    public void Measure() => Measure(_committedBytes);

    /// <summary>
    /// Prepares for a transaction. On a low disk, a small cache makes SQLite write pages while the command runs, and not at the commit. The failure then
    /// belongs to one command, which an operator can skip.
    /// </summary>
    /// <param name="hasFailed">The previous attempt did not fit.</param>
    /// <returns>True if the disk is low, so that <see cref="VerifyCommand"/> must follow each command.</returns>
    public bool BeginTransaction(bool hasFailed)
    {
        bool isLow = hasFailed || _availableBytes < LowBytes;
        if (isLow != _isLow) connection.Run($"PRAGMA cache_size = -{(isLow ? SmallCacheKiB : UsualCacheKiB)}");
        _isLow = isLow;
        return isLow;
    }

    /// <param name="databaseBytes">The size of the database after the command.</param>
    /// <param name="mayUseReserve">The command is declared to shrink the database.</param>
    /// <exception cref="SqliteException">The command does not fit.</exception>
    public void VerifyCommand(long databaseBytes, bool mayUseReserve)
    {
        Measure(databaseBytes);
        bool needsReserve = databaseBytes > _checkedBytes && _availableBytes + Volumes.FileBytes(directory.WalPath) < ReserveBytes;
        if (_availableBytes < CommitBytes || (needsReserve && !mayUseReserve)) throw new NoSpaceException();
        _checkedBytes = databaseBytes;
    }

    /// <exception cref="SqliteException">The commit may not fit. The retry checks each command, with the small cache.</exception>
    public void VerifyCommit(long databaseBytes)
    {
        Measure(databaseBytes);
        if (_isLow == false && _availableBytes < (UsualCacheKiB << 10) + ReserveBytes) throw new NoSpaceException();
    }

    /// <summary>Returns how many free pages the next step should release, which is 0 if there is no need, or no space to move pages.</summary>
    public int PlanShrink(long freePageBytes) => freePageBytes < Math.Max(MinShrinkBytes, _availableBytes / ShrinkDivisor) ? 0
        : (int)(Math.Clamp((_availableBytes - (2 * CommitBytes)) / 4, 0, MaxShrinkStepBytes) / WriteConnection.PageBytes);

    /// <inheritdoc cref="TrimWal(SqliteConnection, DatabaseDirectory)"/>
    public void TrimWal()
    {
        TrimWal(connection, directory);
        Measure();
    }

    /// <summary>Returns whether a trial must stop writing to the WAL, to keep the reserve free. Can be called from any thread.</summary>
    public bool IsReserveReached() => Volumes.FreeBytes(directory.Path) - PendingBytes < 2 * ReserveBytes;

    /// <summary>Returns whether a write has failed for this volume, and not for SQLite's temporary directory. Call it before <see cref="TrimWal()"/>.</summary>
    public bool IsCauseOf(SqliteException failure) =>
        failure is NoSpaceException || temporaryFiles.IsOnDataVolume || Volumes.FreeBytes(directory.Path) < CommitBytes;

    private long PendingFor(long databaseBytes) => Math.Max(0, databaseBytes - Volumes.FileBytes(directory.DatabasePath));

    private void Measure(long databaseBytes)
    {
        // In this order, a concurrent checkpoint can only make the result too small.
        long pending = PendingFor(databaseBytes);
        _availableBytes = Volumes.FreeBytes(directory.Path) - pending;
    }

    [SuppressMessage("Design", "CA1032", Justification = "It never leaves the package, except as an inner exception.")]
    private sealed class NoSpaceException() : SqliteException("The write would leave too little space for a checkpoint or for deletions.", raw.SQLITE_FULL);
}
