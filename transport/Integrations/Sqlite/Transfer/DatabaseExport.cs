using System.Buffers;
using DEngine.Core.Persistence;
using DEngine.Protocol.Messages;
using DEngine.Storage.Disk;
using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite;

/// <summary>
/// Builds an ordinary SQLite file from a snapshot. A copy of the node's pages would also contain deleted rows and the replies that the engine has
/// recorded for applied commands, and VACUUM INTO does not promise to keep rowids.
/// </summary>
internal static class DatabaseExport
{
    private const string Cleanup = $"""
        PRAGMA journal_mode = DELETE; PRAGMA synchronous = OFF; PRAGMA secure_delete = ON; PRAGMA application_id = 0;
        DROP TABLE {WriteConnection.ReceiptTable}
        """;

    /// <summary>SQLite would apply a log or a journal that an earlier database has left behind to the new file.</summary>
    private static readonly string[] Suffixes = ["", "-wal", "-journal"];

    public static async Task RunAsync(IReplicated<ReplicatedDatabase> database, string path, ReadConsistency consistency, CancellationToken cancellationToken)
    {
        if (Array.Find(Suffixes, suffix => Path.Exists(path + suffix)) is { } existing)
            throw new IOException($"Nothing was exported, because {path}{existing} already exists. Delete it, or choose another path.");
        if (!Directory.Exists(Path.GetDirectoryName(path)))
            throw new DirectoryNotFoundException($"Nothing was exported, because the directory of {path} does not exist. Create it first.");

        // In a new cluster, the first query creates the schema.
        await database.QueryAsync(static _ => true, consistency, cancellationToken).ConfigureAwait(false);
        DatabaseSnapshotWriter? snapshot = null;
        try
        {
            // The engine calls the delegate again if the replica has halted in the meantime.
            DatabaseSnapshotWriter captured = await database.ReadAsync(
                consistency,
                local =>
                {
                    snapshot?.Dispose();
                    DatabaseFile file = local.Files.Existing!;
                    return snapshot = new DatabaseSnapshotWriter(file.Directory, file.Readers);
                },
                cancellationToken).ConfigureAwait(false);
            await Task.Factory.StartNew(
                () => Write(captured, path, cancellationToken), cancellationToken, TaskCreationOptions.LongRunning, TaskScheduler.Default)
                .ConfigureAwait(false);
        }
        catch (IOException full) when (full is DiskFullException || RealDisk.IsFull(full))
        {
            throw new DiskFullException(
                $"Nothing was exported, because the disk is full. The volume of {path} needs twice the size of the database free.", full);
        }
        finally
        {
            snapshot?.Dispose();
        }
    }

    private static void Write(DatabaseSnapshotWriter snapshot, string path, CancellationToken cancellationToken)
    {
        var staging = new DatabaseDirectory($"{path}.incomplete-{Path.GetRandomFileName()}", isScratch: true);
        RealDisk.MakeDirectory(staging.Path);
        using var reader = new DatabaseSnapshotReader(staging);
        using (var spool = new FileStream(
            Path.Combine(staging.Path, "rows"), FileMode.CreateNew, FileAccess.ReadWrite, FileShare.None, bufferSize: 0, FileOptions.DeleteOnClose))
        {
            // Building the indexes takes much longer than reading the rows, and the node cannot truncate its write-ahead log while the snapshot is open.
            for (var piece = new ArrayBufferWriter<byte>(); snapshot.WriteNext(piece); piece.ResetWrittenCount())
            {
                cancellationToken.ThrowIfCancellationRequested();
                spool.Write(piece.WrittenSpan);
            }

            snapshot.Dispose();
            spool.Position = 0;
            byte[] buffer = new byte[64 << 10];
            for (int count; (count = spool.Read(buffer)) > 0; cancellationToken.ThrowIfCancellationRequested()) reader.Read(buffer.AsSpan(0, count));
        }

        Finish(staging.DatabasePath);
        File.Move(staging.DatabasePath, path, overwrite: false);
        RealDisk.SyncNames(Path.GetDirectoryName(path)!);
    }

    private static void Finish(string path)
    {
        try
        {
            using SqliteConnection connection = Connections.Open(path, SqliteOpenMode.ReadWrite);
            connection.Run(Cleanup);
        }
        catch (SqliteException failure)
        {
            throw SqliteErrors.ToLocalFailure(failure, path);
        }

        if (!OperatingSystem.IsWindows()) File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        DatabaseFile.Flush(path);
    }
}
