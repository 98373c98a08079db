using System.Buffers;
using DEngine.Storage.Disk;
using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite;

/// <summary>
/// Rebuilds a file that release 0.7.0 has created, because SQLite can shrink only a file that was created with auto_vacuum. The rows go through a snapshot,
/// which, unlike VACUUM, keeps their rowids and the order of the schema. Release 0.7.0 can open the result.
/// </summary>
internal static class FileRebuild
{
    /// <summary>Startup waits for the rebuild, so a larger file is rebuilt only if the disk needs its free pages.</summary>
    private const long SmallBytes = 256 << 20;

    /// <summary>Call it at startup, while no connection is open. If the rebuild fails, the old file stays in use.</summary>
    public static void RunIfNeeded(DatabaseDirectory directory, DatabaseWarnings warnings)
    {
        var staging = new DatabaseDirectory(Path.Combine(directory.Path, "rebuild"));
        try
        {
            Delete(staging);
            try
            {
                if (File.Exists(directory.DatabasePath) && TryBuild(directory, staging)) Replace(directory, staging);
            }
            finally
            {
                Delete(staging);
            }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or SqliteException or InvalidDataException)
        {
            warnings.Report($"The database {directory.DatabasePath} could not be rebuilt, so deleting rows may not shrink it: {failure.Message}");
        }
    }

    /// <summary>Returns whether the file holds so many free pages that it is worth a slow startup, or an operator's attention.</summary>
    public static bool IsUrgent(long freePageBytes, long availableBytes) => freePageBytes > Math.Max(availableBytes, 1 << 20);

    public static string Advise(DatabaseDirectory directory, long usedBytes) =>
        $"Deleting rows does not shrink the database {directory.DatabasePath}, because an earlier release has created it. Restart this node while its disk has "
        + $"{Volumes.Format(RequiredBytes(usedBytes))} free, which rebuilds the file. If you cannot enlarge the disk, save a backup elsewhere and restore it.";

    /// <summary>Sorting an index needs its size again, and one index can be half of the database.</summary>
    private static long RequiredBytes(long usedBytes) => usedBytes + (usedBytes / 2) + (4 << 20);

    private static void Delete(DatabaseDirectory staging)
    {
        if (Directory.Exists(staging.Path)) Directory.Delete(staging.Path, recursive: true);
    }

    private static bool TryBuild(DatabaseDirectory directory, DatabaseDirectory staging)
    {
        using SqliteConnection old = Connections.Open(directory.DatabasePath, SqliteOpenMode.ReadWrite);
        if (old.SelectNumber("PRAGMA auto_vacuum") != 0) return false;
        long bytes = old.SelectNumber("PRAGMA page_count") * WriteConnection.PageBytes;
        long freePageBytes = old.SelectNumber("PRAGMA freelist_count") * WriteConnection.PageBytes, usedBytes = bytes - freePageBytes;
        long availableBytes = Volumes.FreeBytes(directory.Path) - Math.Max(0, bytes - Volumes.FileBytes(directory.DatabasePath));
        if (bytes == 0 || availableBytes < RequiredBytes(usedBytes) || !(usedBytes <= SmallBytes || IsUrgent(freePageBytes, availableBytes))) return false;

        // The old file must be complete without its write-ahead log, which is deleted first.
        old.Run(Connections.DurabilityPragmas);
        if (old.SelectNumber("PRAGMA wal_checkpoint(TRUNCATE)") != 0) return false;
        Directory.CreateDirectory(staging.Path);
        using (var reader = new DatabaseSnapshotReader(staging))
        using (var writer = new DatabaseSnapshotWriter(directory, includesEverything: true))
        {
            for (var piece = new ArrayBufferWriter<byte>(); writer.WriteNext(piece); piece.ResetWrittenCount()) reader.Read(piece.WrittenSpan);
            reader.TakeDirectory();
        }

        return true;
    }

    private static void Replace(DatabaseDirectory directory, DatabaseDirectory staging)
    {
        File.Delete(directory.WalPath);
        File.Delete(directory.DatabasePath + "-shm");
        RealDisk.SyncNames(directory.Path);
        File.Move(staging.DatabasePath, directory.DatabasePath, overwrite: true);
        RealDisk.SyncNames(directory.Path);
    }
}
