using System.Text;
using DEngine.Storage.Disk;
using DEngine.Storage.Migration;
using DEngine.Storage.Pages;

namespace DEngine.Storage.Directories;

/// <summary>
/// Atomically replaces the files of a stopped node. While the directory holds neither the old files nor the new ones, it has a durable marker file, such as
/// <c>unfinished-restore</c>. No node starts on a marked directory, and running the same command again finishes the work. Only one thread may use it at a time.
/// </summary>
internal sealed class DirectoryChange : IDisposable
{
    /// <summary>
    /// The recover command first writes its snapshot and its marker under these names. They have no effect until the marker gets its final name.
    /// </summary>
    private const string StagedPrefix = "recovered-", StagedMark = "recovered.mark";

    private readonly IDisk _disk;
    private readonly bool _wasUnfinished;
    private bool _isCommitted;

    private DirectoryChange(IDisk disk, bool wasUnfinished) => (_disk, _wasUnfinished) = (disk, wasUnfinished);

    /// <summary>Returns the name in the directory of a file that the recover command writes to the disk provided by <see cref="BeginRecover"/>.</summary>
    public static string StagedNameOf(string name) => StagedPrefix + name;

    /// <summary>Returns the command that was interrupted in this directory, or null if there is none. It changes nothing.</summary>
    public static ChangeKind? FindUnfinished(IDisk disk)
    {
        foreach (ChangeKind kind in (ReadOnlySpan<ChangeKind>)[ChangeKind.Reset, ChangeKind.Recover, ChangeKind.Restore])
        {
            // Release 0.3.0 ignores markers. If it has run here since, the directory holds a node's data, which another restore must not delete.
            if (disk.Exists(MarkOf(kind)) && !(kind == ChangeKind.Restore && disk.Exists("identity"))) return kind;
        }

        string[] files = FilesOfNode(disk);
        return files.Length > 0 && files.All(NodeFiles.IsRestoreLeftover) ? ChangeKind.Restore : null;
    }

    /// <summary>Describes what has happened to a directory with an unfinished change, and which command to run.</summary>
    public static string Describe(ChangeKind unfinished, string directory) => unfinished switch
    {
        ChangeKind.Restore => $"A restore into {directory} did not finish, so the directory does not contain a complete backup. Run 'dengine snapshot restore' "
            + $"again. If that was a SQLite import, run the import again instead. To abandon the restore, run 'dengine reset --data-dir {directory} --yes'.",
        ChangeKind.Recover => $"'dengine recover' was interrupted while it was replacing the files in {directory}. No data is lost. Run the command again.",
        ChangeKind.Reset => $"'dengine reset' was interrupted while it was emptying {directory}. Run 'dengine reset --data-dir {directory} --yes' again.",
        _ => throw new ArgumentOutOfRangeException(nameof(unfinished)),
    };

    /// <summary>
    /// Marks the directory. The caller then writes the snapshot into it and calls <see cref="Commit"/>. Disposing of the change without a commit removes the
    /// snapshot.
    /// </summary>
    /// <param name="disk">The disk, which must have no files of a node, other than those of an unfinished restore.</param>
    /// <param name="directory">The name of the disk in messages.</param>
    /// <exception cref="IOException">The directory holds a node's data and was left unchanged, or the device failed.</exception>
    public static DirectoryChange BeginRestore(IDisk disk, string directory)
    {
        ChangeKind? unfinished = FindUnfinished(disk);
        if (unfinished is { } other and not ChangeKind.Restore) throw new IOException($"Nothing was restored. {Describe(other, directory)}");
        if (unfinished is null && FilesOfNode(disk) is { Length: > 0 } files)
        {
            throw new IOException($"{directory} is not empty, and nothing was restored: " + (files is [var only] && NodeFiles.IsCompleteSnapshot(only)
                ? $"an earlier restore completed in this directory, and created {only}. Start the node, or empty the directory with 'dengine reset' to restore "
                    + "another backup."
                : "restoring a backup creates a new cluster, which needs new data directories. Specify another directory, or move this one elsewhere."));
        }

        var change = new DirectoryChange(disk, wasUnfinished: unfinished is not null);
        try
        {
            if (!disk.Exists(MarkOf(ChangeKind.Restore))) disk.Create(MarkOf(ChangeKind.Restore)).Dispose();
            disk.SyncDirectory();
            DeleteFilesOfNode(disk);
            return change;
        }
        catch (IOException)
        {
            change.Dispose();
            throw;
        }
    }

    /// <summary>Begins to replace the node's files with one snapshot. The node's files are not touched until that snapshot is durable.</summary>
    /// <param name="disk">The disk, which must have no unfinished change.</param>
    /// <param name="write">
    /// Writes the snapshot and its pages durably to the disk that it is given. It returns a text, which is stored in the marker file, so that
    /// <see cref="FinishRecover"/> can return it even in a later process.
    /// </param>
    public static void BeginRecover(IDisk disk, Func<IDisk, string> write)
    {
        try
        {
            DeleteStaged(disk);
            using var staged = new StagedFiles(disk, StagedPrefix);
            byte[] note = Encoding.UTF8.GetBytes(write(staged));
            using (IDiskFile mark = disk.Create(StagedMark))
            {
                mark.Write(0, note);
                mark.Sync();
            }

            disk.SyncDirectory();
            disk.Rename(StagedMark, MarkOf(ChangeKind.Recover));
        }
        catch
        {
            Cleanup.Try(() => DeleteStaged(disk));
            throw;
        }
    }

    /// <summary>Completes what <see cref="BeginRecover"/> has begun, in this process or an earlier one.</summary>
    /// <param name="disk">The disk, which must have the marker of the recover command.</param>
    /// <param name="moveAway">Durably moves the given files of the old node out of the directory.</param>
    /// <returns>The text that was stored in the marker file when the change began.</returns>
    public static string FinishRecover(IDisk disk, Action<IReadOnlyList<string>> moveAway)
    {
        byte[] note;
        using (IDiskFile mark = disk.Open(MarkOf(ChangeKind.Recover)))
        {
            note = new byte[mark.Length];
            _ = mark.Read(0, note);
        }

        disk.SyncDirectory();

        // The new snapshot gets its name only after all old files have been moved, and its pages get theirs after that. So if the snapshot has its name, no old
        // file is left.
        using var staged = new StagedFiles(disk, StagedPrefix);
        if (staged.List().FirstOrDefault(NodeFiles.IsCompleteSnapshot) is { } snapshot)
        {
            moveAway(FilesOfNode(disk));
            disk.SyncDirectory();
            disk.Rename(StagedPrefix + snapshot, snapshot);
        }

        string[] pages = [.. staged.List().Where(static name => PageName.TryParse(name, out _))];
        if (pages.Length > 0) disk.SyncDirectory();
        foreach (string page in pages) disk.Rename(StagedPrefix + page, page);
        Unmark(disk, ChangeKind.Recover);
        return Encoding.UTF8.GetString(note);
    }

    /// <summary>Deletes the node's files, and whatever an unfinished change has left.</summary>
    public static void Reset(IDisk disk)
    {
        string mark = MarkOf(ChangeKind.Reset);
        string[] otherMarks = [.. new[] { MarkOf(ChangeKind.Restore), MarkOf(ChangeKind.Recover) }.Where(disk.Exists)];

        // A file that has to be deleted anyway becomes the marker, because a full volume may not allow a new file.
        if (!disk.Exists(mark) && otherMarks.Concat(FilesOfNode(disk)).FirstOrDefault() is { } first) disk.Rename(first, mark);
        disk.SyncDirectory();
        DeleteFilesOfNode(disk);
        foreach (string other in otherMarks) disk.Delete(other);
        DeleteStaged(disk);
        Unmark(disk, ChangeKind.Reset);
    }

    /// <summary>Frees the space that an interrupted recover command has used. Once its marker is set, the staged snapshot is needed and is kept.</summary>
    public static void DeleteStaged(IDisk disk)
    {
        if (disk.Exists(MarkOf(ChangeKind.Recover))) return;
        foreach (string name in disk.List())
        {
            if (name == StagedMark || (name.StartsWith(StagedPrefix, StringComparison.Ordinal) && NodeFiles.Includes(name[StagedPrefix.Length..])))
                disk.Delete(name);
        }
    }

    /// <summary>Removes the marker, so that a node may start on the restored snapshot, which must be durable.</summary>
    public void Commit()
    {
        // From here on the marker may be gone, and deleting the snapshot could leave half of it in an unmarked directory.
        _isCommitted = true;
        Unmark(_disk, ChangeKind.Restore);
    }

    /// <summary>
    /// Rolls back a failed restore. The marker of an earlier, interrupted restore stays, because the directory still lacks the data that was meant for it.
    /// </summary>
    public void Dispose()
    {
        if (_isCommitted) return;
        Cleanup.Try(() =>
        {
            if (!_disk.Exists(MarkOf(ChangeKind.Restore))) return;
            DeleteFilesOfNode(_disk);
            if (!_wasUnfinished) Unmark(_disk, ChangeKind.Restore);
        });
    }

    private static string MarkOf(ChangeKind kind) => kind switch
    {
        ChangeKind.Restore => "unfinished-restore",
        ChangeKind.Recover => "unfinished-recover",
        ChangeKind.Reset => "unfinished-reset",
        _ => throw new ArgumentOutOfRangeException(nameof(kind)),
    };

    private static string[] FilesOfNode(IDisk disk) => [.. disk.List().Where(NodeFiles.Includes)];

    private static void DeleteFilesOfNode(IDisk disk)
    {
        foreach (string name in FilesOfNode(disk)) disk.Delete(name);
    }

    /// <summary>
    /// Durably removes a marker. All other names are made durable first, because a power loss may keep any subset of the changes since the last sync.
    /// </summary>
    private static void Unmark(IDisk disk, ChangeKind kind)
    {
        disk.SyncDirectory();
        disk.Delete(MarkOf(kind));
        disk.SyncDirectory();
    }
}
