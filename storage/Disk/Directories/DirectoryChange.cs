using System.Text;
using DEngine.Storage.Disk;
using DEngine.Storage.Migration;
using DEngine.Storage.Pages;

namespace DEngine.Storage.Directories;

/// <summary>
/// Replaces the files of a stopped node, all or nothing. While the directory holds neither the old files nor the new ones, it has a durable mark: a file
/// such as <c>unfinished-restore</c>. No node starts on a marked directory, and the same command finishes the work. One thread at a time.
/// </summary>
internal sealed class DirectoryChange : IDisposable
{
    /// <summary>A recover writes its snapshot and its mark under these names first. Without the mark they mean nothing.</summary>
    private const string StagedPrefix = "recovered-", StagedMark = "recovered.mark";

    private readonly IDisk _disk;
    private readonly bool _wasUnfinished;
    private bool _isCommitted;

    private DirectoryChange(IDisk disk, bool wasUnfinished) => (_disk, _wasUnfinished) = (disk, wasUnfinished);

    /// <summary>What a file is called in the directory that a recover writes to the disk of <see cref="BeginRecover"/>.</summary>
    public static string StagedNameOf(string name) => StagedPrefix + name;

    /// <summary>The command that was interrupted in this directory; null: none. Changes nothing.</summary>
    public static ChangeKind? FindUnfinished(IDisk disk)
    {
        foreach (ChangeKind kind in (ReadOnlySpan<ChangeKind>)[ChangeKind.Reset, ChangeKind.Recover, ChangeKind.Restore])
        {
            // Release 0.3.0 knows no marks. If it has run here since, the directory holds a node's data, which another restore must not delete.
            if (disk.Exists(MarkOf(kind)) && !(kind == ChangeKind.Restore && disk.Exists("identity"))) return kind;
        }

        string[] files = FilesOfNode(disk);
        return files.Length > 0 && files.All(NodeFiles.IsRestoreLeftover) ? ChangeKind.Restore : null;
    }

    /// <summary>Says what has happened to a directory with an unfinished change, and what to type.</summary>
    public static string Describe(ChangeKind unfinished, string directory) => unfinished switch
    {
        ChangeKind.Restore => $"A restore into {directory} did not finish, so the directory does not contain a complete backup. Run 'dengine snapshot restore' "
            + $"again. If that was a SQLite import, run the import again instead. To abandon the restore, run 'dengine reset --data-dir {directory} --yes'.",
        ChangeKind.Recover => $"'dengine recover' was interrupted while it was replacing the files in {directory}. No data is lost. Run the command again.",
        ChangeKind.Reset => $"'dengine reset' was interrupted while it was emptying {directory}. Run 'dengine reset --data-dir {directory} --yes' again.",
        _ => throw new ArgumentOutOfRangeException(nameof(unfinished)),
    };

    /// <summary>Marks the directory. The caller writes the snapshot into it and calls <see cref="Commit"/>; disposal without that removes the snapshot.</summary>
    /// <param name="disk">Has no files of a node, other than those of an unfinished restore.</param>
    /// <param name="directory">What people call the disk.</param>
    /// <exception cref="IOException">The directory holds a node's data, and is unchanged; or the device failed.</exception>
    public static DirectoryChange BeginRestore(IDisk disk, string directory)
    {
        ChangeKind? unfinished = FindUnfinished(disk);
        if (unfinished is { } other and not ChangeKind.Restore) throw new IOException($"Nothing was restored. {Describe(other, directory)}");
        if (unfinished is null && FilesOfNode(disk) is { Length: > 0 } files)
        {
            throw new IOException($"{directory} is not empty, and nothing was restored: " + (files is [var only] && NodeFiles.IsWholeSnapshot(only)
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

    /// <summary>Puts one snapshot in the place of the node's files. Until that snapshot is durable, those files are not touched.</summary>
    /// <param name="disk">Has no unfinished change.</param>
    /// <param name="write">Writes the snapshot and its pages durably to the disk that it is given. Returns a note, which <see cref="FinishRecover"/> hands back.</param>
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
    /// <param name="disk">Has the mark of a recover.</param>
    /// <param name="moveAway">Takes these files of the old node out of the directory, durably.</param>
    /// <returns>The note.</returns>
    public static string FinishRecover(IDisk disk, Action<IReadOnlyList<string>> moveAway)
    {
        byte[] note;
        using (IDiskFile mark = disk.Open(MarkOf(ChangeKind.Recover)))
        {
            note = new byte[mark.Length];
            _ = mark.Read(0, note);
        }

        disk.SyncDirectory();

        // The new snapshot gets its name only when all old files have left, and its pages get theirs after it. So if it has its name, no old file is here.
        using var staged = new StagedFiles(disk, StagedPrefix);
        if (staged.List().FirstOrDefault(NodeFiles.IsWholeSnapshot) is { } snapshot)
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

        // A file that has to go becomes the mark, because a full volume may refuse a new one.
        if (!disk.Exists(mark) && otherMarks.Concat(FilesOfNode(disk)).FirstOrDefault() is { } first) disk.Rename(first, mark);
        disk.SyncDirectory();
        DeleteFilesOfNode(disk);
        foreach (string other in otherMarks) disk.Delete(other);
        DeleteStaged(disk);
        Unmark(disk, ChangeKind.Reset);
    }

    /// <summary>Frees the room that a recover has taken before it was interrupted. After its mark is set, the staged snapshot is needed and stays.</summary>
    public static void DeleteStaged(IDisk disk)
    {
        if (disk.Exists(MarkOf(ChangeKind.Recover))) return;
        foreach (string name in disk.List())
        {
            if (name == StagedMark || (name.StartsWith(StagedPrefix, StringComparison.Ordinal) && NodeFiles.Includes(name[StagedPrefix.Length..]))) disk.Delete(name);
        }
    }

    /// <summary>The restored snapshot is durable: a node may start on it.</summary>
    public void Commit()
    {
        // From here on the mark may be gone, and deleting the snapshot could leave half of it unmarked.
        _isCommitted = true;
        Unmark(_disk, ChangeKind.Restore);
    }

    /// <summary>Takes a failed restore back. The mark of an earlier, interrupted one stays, for the directory still lacks the data that was meant for it.</summary>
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

    /// <summary>All other names are durable first: a power loss may keep any of the changes since the last sync.</summary>
    private static void Unmark(IDisk disk, ChangeKind kind)
    {
        disk.SyncDirectory();
        disk.Delete(MarkOf(kind));
        disk.SyncDirectory();
    }
}
