using DEngine.Archive;
using DEngine.Archive.Replay;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Durable;
using DEngine.Directories;
using DEngine.Storage.Archive;

namespace DEngine.Sqlite;

/// <summary>
/// Exports a database from a backup or an archive, without the application's code. The writes after the saved state are replayed if they contain their SQL.
/// Its methods block. They throw <see cref="InvalidDataException"/> if they cannot produce exactly the requested state, and <see cref="ArgumentException"/> if
/// there is no such database.
/// </summary>
/// <param name="name">The name of the database.</param>
/// <param name="path">The full path of the new file.</param>
/// <param name="scratch">A directory for temporary files, on the same volume.</param>
/// <param name="cancellationToken">Cancels the export.</param>
internal sealed class StoredExport(string name, string path, string scratch, CancellationToken cancellationToken)
{
    private const string Remedy = "Restore it with `dengine snapshot restore`, start the application on the restored directory with handlers.hold = true, "
        + "and export from that node.";

    /// <returns>The revision that the file has.</returns>
    public long FromBackup(string backupPath)
    {
        var backup = new BackedUpMachine(backupPath, name, cancellationToken);
        Export(backup, Remedy, confirm: null);
        return backup.LastIndex;
    }

    /// <returns>The revision that the file has.</returns>
    public long FromArchive(BackupArchive archive, RestorePoint point, IProgress<double> progress)
    {
        FoundPoint end = archive.Find(point);
        ArchiveFile full = end.Span.FullFor(end.Index);
        Action<long> onRead = BackupArchive.Meter(ArchiveReplay.BytesToRead(end.Span, full, end.Index), progress, cancellationToken);
        using var replay = new ScratchReplay(archive.Files, end.Span, scratch, services: null, onRead);
        var steps = new ArchivedSteps(replay, full, end, name);
        bool hasEarlierState = steps.Saved is { Header.IsInitial: false } && steps.Saved.Index == steps.FullBackupIndex;
        string earlier = hasEarlierState ? $" Or export the last full backup before that point, with --revision {steps.FullBackupIndex}." : "";
        Export(steps, Remedy + earlier, replay.Replay.ConfirmRestOfRun);
        return end.Index;
    }

    private void Export(IStoredMachine stored, string remedy, Action? confirm)
    {
        if (!stored.Saved.Header.IsInitial && stored.Saved.Pieces().FirstOrDefault()?.StartsWith(DatabaseSnapshotFormat.Header) != true)
            throw new ArgumentException($"\"{name}\" is not a SQLite database.");
        using ReplayedCode? replayed = Replay(stored, remedy);
        confirm?.Invoke();
        if (stored.AdoptedIndex > 0)
            throw Rejection($"an operator adopted a node's state at revision {stored.AdoptedIndex}, and the log lacks that state", remedy);
        if (replayed is null && stored.Saved.Header.IsInitial) throw new ArgumentException($"\"{name}\" has no data at that point.");
        IEnumerable<ReadOnlyMemory<byte>> pieces = replayed is null ? stored.Saved.Pieces().Select(static piece => (ReadOnlyMemory<byte>)piece)
            : DatabaseExport.PiecesOf(((ReplicatedDatabase)replayed.Machine).Files.Capture());
        DatabaseExport.Write(pieces, path, scratch, cancellationToken);
    }

    /// <returns>The database after the steps, or null if they do not change the saved state.</returns>
    private ReplayedCode? Replay(IStoredMachine stored, string remedy)
    {
        ReplayedCode? code = null;
        try
        {
            Queue<ArchivedStep> waiting = [];
            long migrationIndex = 0;
            foreach (ArchivedStep archived in stored.Read())
            {
                MachineStep step = archived.Step;

                // The replies are still compared with the cluster's. Comparing the state would read the whole database each time.
                if (step.Kind == StepKind.StateAgreed) continue;
                waiting.Enqueue(step.Kind == StepKind.Check ? archived with { Step = step with { Subject = 0 } } : archived);
                if (step.RunsCode && !archived.IsSkipped)
                {
                    // The first migration is known to be empty only if SQL follows it.
                    if (step.Kind == StepKind.Command && step.Bytes.Span.SequenceEqual(DatabaseCommand.Migrate)) migrationIndex = step.Index;
                    else if (step.Kind == StepKind.Command && DatabaseCommand.ContainsSql(step.Bytes.Span)) code ??= Open(stored);
                    else throw NeedsCode(step.Index);
                }

                while (code is { Halt: null } && waiting.TryDequeue(out ArchivedStep next)) code.Take(next);
                cancellationToken.ThrowIfCancellationRequested();
                if (code?.Halt is { } halt) throw Rejection($"its writes cannot be replayed here: {halt.TrimEnd('.')}", remedy);
            }

            return code is null && migrationIndex > 0 ? throw NeedsCode(migrationIndex) : code;
        }
        catch
        {
            code?.Dispose();
            throw;
        }

        InvalidDataException NeedsCode(long index) =>
            Rejection($"it has a typed command or a migration at revision {index}, which only the application's code can replay", remedy);
    }

    private ReplayedCode Open(IStoredMachine stored)
    {
        var database = new EntityFrameworkDatabase();
        database.Files.Settings.ScratchDirectory = scratch;

        // As on a node, a write then has no time limit.
        database.Files.Settings.IsInterrupted = () => cancellationToken.IsCancellationRequested;
        return new ReplayedCode(name, database, stored.Saved);
    }

    private InvalidDataException Rejection(string reason, string remedy) => new($"\"{name}\" was not exported, because {reason}. {remedy}");
}
