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
        VerifyTarget(path);
        using DatabaseSnapshotWriter snapshot = await CaptureAsync(database, consistency, cancellationToken).ConfigureAwait(false);
        await Task.Factory.StartNew(
            () => Write(PiecesOf(snapshot), path, Path.GetDirectoryName(path)!, cancellationToken),
            cancellationToken, TaskCreationOptions.LongRunning, TaskScheduler.Default).ConfigureAwait(false);
    }

    /// <exception cref="IOException">An export cannot be written to this full path.</exception>
    public static void VerifyTarget(string path)
    {
        if (Array.Find(Suffixes, suffix => Path.Exists(path + suffix)) is { } existing)
            throw new IOException($"Nothing was exported, because {path}{existing} already exists. Delete it, or choose another path.");
        if (!Directory.Exists(Path.GetDirectoryName(path)))
            throw new DirectoryNotFoundException($"Nothing was exported, because the directory of {path} does not exist. Create it first.");
    }

    public static async Task<DatabaseSnapshotWriter> CaptureAsync(
        IReplicated<ReplicatedDatabase> database, ReadConsistency consistency, CancellationToken cancellationToken)
    {
        // In a new cluster, the first query creates the schema.
        await database.QueryAsync(static _ => true, consistency, cancellationToken).ConfigureAwait(false);
        DatabaseSnapshotWriter? snapshot = null;
        try
        {
            // The engine calls the delegate again if the replica has halted in the meantime.
            return await database.ReadAsync(
                consistency,
                local =>
                {
                    snapshot?.Dispose();
                    DatabaseFile file = local.Files.Existing!;
                    return snapshot = new DatabaseSnapshotWriter(file.Directory, file.Readers);
                },
                cancellationToken).ConfigureAwait(false);
        }
        catch
        {
            snapshot?.Dispose();
            throw;
        }
    }

    /// <summary>Enumerates the pieces of a snapshot, and then closes it. A piece is valid until the next one is read.</summary>
    public static IEnumerable<ReadOnlyMemory<byte>> PiecesOf(DatabaseSnapshotWriter snapshot)
    {
        using (snapshot)
        {
            for (var piece = new ArrayBufferWriter<byte>(); snapshot.WriteNext(piece); piece.ResetWrittenCount()) yield return piece.WrittenMemory;
        }
    }

    /// <summary>Builds the file, and blocks. The file gets its name only when it is complete.</summary>
    /// <param name="pieces">The bytes of a snapshot.</param>
    /// <param name="path">The full path of the file.</param>
    /// <param name="scratch">A directory for temporary files, on the same volume.</param>
    /// <param name="cancellationToken">Cancels the export.</param>
    public static void Write(IEnumerable<ReadOnlyMemory<byte>> pieces, string path, string scratch, CancellationToken cancellationToken)
    {
        try
        {
            var staging = new DatabaseDirectory(Path.Combine(scratch, $"{Path.GetFileName(path)}.incomplete-{Path.GetRandomFileName()}"), isScratch: true);
            RealDisk.MakeDirectory(staging.Path);
            using var reader = new DatabaseSnapshotReader(staging);
            Load(pieces, reader, spoolPath: Path.Combine(staging.Path, "rows"), cancellationToken);
            Finish(staging.DatabasePath);
            File.Move(staging.DatabasePath, path, overwrite: false);
            RealDisk.SyncNames(Path.GetDirectoryName(path)!);
        }
        catch (IOException full) when (full is DiskFullException || RealDisk.IsFull(full))
        {
            throw new DiskFullException(
                $"Nothing was exported, because the disk is full. The volume of {path} needs twice the size of the database free, "
                + "and up to four times for a backup or an archive.", full);
        }
    }

    /// <summary>Spools the pieces first, because building the indexes takes long, and a node cannot truncate its WAL while a snapshot is open.</summary>
    private static void Load(IEnumerable<ReadOnlyMemory<byte>> pieces, DatabaseSnapshotReader reader, string spoolPath, CancellationToken cancellationToken)
    {
        using var spool = new FileStream(spoolPath, FileMode.CreateNew, FileAccess.ReadWrite, FileShare.None, bufferSize: 0, FileOptions.DeleteOnClose);
        foreach (ReadOnlyMemory<byte> piece in pieces)
        {
            cancellationToken.ThrowIfCancellationRequested();
            spool.Write(piece.Span);
        }

        spool.Position = 0;
        byte[] buffer = new byte[64 << 10];
        for (int count; (count = spool.Read(buffer)) > 0; cancellationToken.ThrowIfCancellationRequested()) reader.Read(buffer.AsSpan(0, count));
        reader.VerifyComplete();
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
