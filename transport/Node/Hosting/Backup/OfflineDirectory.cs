using DEngine.Configuration.Loading;
using DEngine.Engine;
using DEngine.Protocol.Primitives;
using DEngine.StateMachines;
using DEngine.Storage.Directories;
using DEngine.Storage.Disk;
using DEngine.Storage.Snapshots;

namespace DEngine.Directories;

/// <summary>
/// The locked data directory of a stopped node, for the commands that change it. All work happens inside it: it may be a mount point or a link, and its parent
/// may be closed to this process. So it keeps its owner and mode too.
/// </summary>
internal sealed class OfflineDirectory : IDisposable
{
    /// <summary>The folder in which a recover keeps the old files.</summary>
    public const string KeptName = "before-recover";

    private readonly bool _isNew;
    private ScratchFolder? _scratch;

    /// <param name="directory">Made if it is missing.</param>
    /// <exception cref="IOException">A node runs on it, or it cannot be made.</exception>
    public OfflineDirectory(string directory)
    {
        FullPath = Path.TrimEndingDirectorySeparator(Path.GetFullPath(directory));
        _isNew = !Path.Exists(FullPath);
        MakeForOwnerOfParent(FullPath);
        RefuseLinksOfOtherUser(FullPath);
        Disk = new RealDisk(FullPath);
        DeleteLeftovers(Disk);
    }

    public string FullPath { get; }

    public RealDisk Disk { get; }

    public string KeptPath => Path.Combine(FullPath, KeptName);

    /// <summary>Frees the room that an interrupted command has taken for its temporary files.</summary>
    public static void DeleteLeftovers(RealDisk disk)
    {
        Cleanup.Try(() => ScratchFolder.Delete(ScratchStem(disk.DirectoryPath)));
        Cleanup.Try(() => DirectoryChange.DeleteStaged(disk));
    }

    /// <summary>Makes a directory and its missing parents. Under root, each belongs to the owner of the directory in which it is made.</summary>
    public static void MakeForOwnerOfParent(string path)
    {
        if (Path.GetDirectoryName(path) is not { } parent) return;
        FileOwner? owner = FileOwner.ToKeep(parent);
        if (Directory.Exists(path) && !(owner is not null && IsJustMadeByRoot(path))) return;
        MakeForOwnerOfParent(parent);
        RealDisk.MakeDirectory(path);
        FileOwner.ToKeep(parent)?.Take(path);
    }

    /// <summary>Where a <see cref="ScratchFolder"/> for a copy of the directory goes: inside it, unless its parent can be written and it cannot, or has far less room.</summary>
    public static string PlaceForCopyOf(string directory)
    {
        string full = Path.TrimEndingDirectorySeparator(Path.GetFullPath(directory));
        if (!Directory.Exists(full) || Path.GetDirectoryName(full) is not { } parent || DirectoryProbe.ForeseeFault(parent) is not null) return ScratchStem(full);
        bool fitsInside = DirectoryProbe.ForeseeFault(full) is null
            && (OperatingSystem.IsWindows() || new DriveInfo(full).AvailableFreeSpace >= new DriveInfo(parent).AvailableFreeSpace / 2);
        return fitsInside ? ScratchStem(full) : full;
    }

    /// <summary>A temporary file to write and read back. It has no buffer, so closing it cannot fail on a full volume.</summary>
    public FileStream CreateScratchFile(string name) =>
        new(Path.Combine(MakeScratchFolder(), name), FileMode.CreateNew, FileAccess.ReadWrite, FileShare.None, bufferSize: 0);

    /// <summary>The folder for temporary files. It is removed at the end, or after a kill by the next command.</summary>
    public string MakeScratchFolder()
    {
        _scratch ??= new ScratchFolder(ScratchStem(FullPath));
        Disk.Owner?.Take(_scratch.Path);
        return _scratch.Path;
    }

    /// <inheritdoc cref="DirectoryChange.BeginRestore"/>
    public DirectoryChange BeginRestore() => ForeignData.FindStoreIn(FullPath) is { } found
        ? throw new IOException(
            $"{FullPath} is not empty, and nothing was restored: it contains {found}. Specify the node's own data directory, such as db/1, or a new one.")
        : DirectoryChange.BeginRestore(Disk, FullPath);

    /// <summary>Frees the room of the temporary files before the end.</summary>
    public void DeleteScratchFolder()
    {
        _scratch?.Dispose();
        _scratch = null;
    }

    /// <summary>Puts one snapshot in the place of the node's files, and keeps those in <see cref="KeptPath"/>. Finishes an interrupted exchange instead, if there is one.</summary>
    /// <param name="write">See <see cref="DirectoryChange.BeginRecover"/>.</param>
    /// <returns>The note of the writer, also of one that ran before the interruption.</returns>
    public string Replace(Func<IDisk, string> write)
    {
        if (DirectoryChange.FindUnfinished(Disk) != ChangeKind.Recover)
        {
            if (Directory.Exists(KeptPath) && Directory.EnumerateFileSystemEntries(KeptPath).Any())
            {
                throw new IOException(
                    $"This data directory has already been recovered with 'dengine recover', and its old files are in {KeptPath}. "
                    + "Start the node, or move that folder elsewhere to run the recovery again. Nothing was changed.");
            }

            DirectoryChange.BeginRecover(Disk, staged =>
            {
                string note = write(staged);

                // Before the old files are touched, for these steps need room.
                DeleteScratchFolder();
                MakeKeptFolder();
                return note;
            });
        }

        return DirectoryChange.FinishRecover(Disk, Keep);
    }

    /// <summary>The one snapshot that a restore or a recover has left; null: there is none.</summary>
    public (LogPosition Last, long Bytes)? FindSnapshot()
    {
        foreach (string name in Disk.List())
        {
            if (SnapshotName.TryParse(name, out LogPosition last)) return (last, new FileInfo(Path.Combine(FullPath, name)).Length);
        }

        return null;
    }

    /// <summary>Deletes all that the node has stored.</summary>
    /// <returns>The names of what is left, because it is not the node's.</returns>
    public string[] Reset()
    {
        DirectoryChange.Reset(Disk);

        // These hold nothing that a start would read.
        StartReserve.Release(Disk);
        string state = Path.Combine(FullPath, EngineStorage.StateDirectory);
        if (Directory.Exists(state)) Directory.Delete(state, recursive: true);
        MachineDirectories.DeleteAll(FullPath);
        return [.. Directory.EnumerateFileSystemEntries(FullPath).Select(path => Path.GetFileName(path)).Where(name => name != RealDisk.LockName).Order(StringComparer.Ordinal)];
    }

    public void Dispose()
    {
        DeleteScratchFolder();
        Disk.Dispose();
        if (_isNew) Cleanup.Try(DeleteIfUnused);
    }

    /// <summary>A command that was refused leaves no directory that it has made.</summary>
    private void DeleteIfUnused()
    {
        if (Directory.EnumerateFileSystemEntries(FullPath).Any(static path => Path.GetFileName(path) != RealDisk.LockName)) return;
        File.Delete(Path.Combine(FullPath, RealDisk.LockName));
        Directory.Delete(FullPath);
    }

    /// <summary>Root would follow a link that the directory's user has made, and overwrite or move files that this user cannot reach.</summary>
    private static void RefuseLinksOfOtherUser(string directory)
    {
        if (FileOwner.ToKeep(directory) is null || new DirectoryInfo(directory).EnumerateFileSystemInfos().FirstOrDefault(static entry => entry.LinkTarget is not null) is null) return;
        throw new IOException(
            $"{directory} belongs to another user and contains a symbolic link, which this command does not follow when it runs as root. Nothing was changed. "
            + "Run the command as that user.");
    }

    private static string ScratchStem(string directory) => Path.Combine(directory, "temporary");

    /// <summary>A command that was killed between making a directory and handing it over has left it so.</summary>
    private static bool IsJustMadeByRoot(string path) =>
        OperatingSystem.IsLinux() && FileOwner.Of(path) is { User: 0 } && !Directory.EnumerateFileSystemEntries(path).Any()
        && File.GetUnixFileMode(path) == (UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);

    private void MakeKeptFolder()
    {
        RealDisk.MakeDirectory(KeptPath);
        Disk.Owner?.Take(KeptPath);
    }

    private void Keep(IReadOnlyList<string> names)
    {
        MakeKeptFolder();
        foreach (string name in names) File.Move(Path.Combine(FullPath, name), Path.Combine(KeptPath, name), overwrite: true);
        MachineDirectories.MoveAll(FullPath, KeptPath);
        RealDisk.SyncNames(KeptPath);
    }
}
