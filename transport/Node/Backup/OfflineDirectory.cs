using DEngine.Configuration.Loading;
using DEngine.Engine;
using DEngine.Protocol.Primitives;
using DEngine.StateMachines;
using DEngine.Storage.Directories;
using DEngine.Storage.Disk;
using DEngine.Storage.Snapshots;

namespace DEngine.Directories;

/// <summary>
/// The locked data directory of a stopped node, for the commands that modify it. All work happens inside the directory, because it may be a mount point or a
/// link, and its parent may be inaccessible to this process. As a result, the directory also keeps its owner and mode.
/// </summary>
internal sealed class OfflineDirectory : IDisposable
{
    /// <summary>The folder in which a recovery keeps the old files.</summary>
    public const string KeptName = "before-recover";

    private readonly bool _isNew;
    private ScratchFolder? _scratch;

    /// <param name="directory">The path of the directory. It is created if it does not exist.</param>
    /// <exception cref="IOException">A node is running on the directory, or the directory cannot be created.</exception>
    public OfflineDirectory(string directory)
    {
        FullPath = Path.TrimEndingDirectorySeparator(Path.GetFullPath(directory));
        _isNew = !Path.Exists(FullPath);
        MakeForOwnerOfParent(FullPath);
        RejectLinksOfOtherUser(FullPath);
        Disk = new RealDisk(FullPath);
        DeleteLeftovers(Disk);
    }

    public string FullPath { get; }

    public RealDisk Disk { get; }

    public string KeptPath => Path.Combine(FullPath, KeptName);

    /// <summary>Deletes the temporary files that an interrupted command left behind.</summary>
    public static void DeleteLeftovers(RealDisk disk)
    {
        Cleanup.Try(() => ScratchFolder.Delete(ScratchStem(disk.DirectoryPath)));
        Cleanup.Try(() => DirectoryChange.DeleteStaged(disk));
    }

    /// <summary>Creates a directory and its missing parents. When running as root, each one is assigned to the owner of its parent.</summary>
    public static void MakeForOwnerOfParent(string path)
    {
        if (Path.GetDirectoryName(path) is not { } parent) return;
        FileOwner? owner = FileOwner.FindOwnerToPreserve(parent);
        if (Directory.Exists(path) && !(owner is not null && IsJustMadeByRoot(path))) return;
        MakeForOwnerOfParent(parent);
        RealDisk.MakeDirectory(path);
        FileOwner.FindOwnerToPreserve(parent)?.ApplyTo(path);
    }

    /// <summary>
    /// Returns the location of a <see cref="ScratchFolder"/> for a copy of the directory. It is inside the directory, unless the parent is writable and the
    /// directory either is not writable or has far less free space.
    /// </summary>
    public static string PlaceForCopyOf(string directory)
    {
        string full = Path.TrimEndingDirectorySeparator(Path.GetFullPath(directory));
        if (!Directory.Exists(full) || Path.GetDirectoryName(full) is not { } parent || DirectoryProbe.PredictFault(parent) is not null)
            return ScratchStem(full);
        bool fitsInside = DirectoryProbe.PredictFault(full) is null
            && (OperatingSystem.IsWindows() || new DriveInfo(full).AvailableFreeSpace >= new DriveInfo(parent).AvailableFreeSpace / 2);
        return fitsInside ? ScratchStem(full) : full;
    }

    /// <summary>Creates a temporary file to write and read back. It is unbuffered, so closing it cannot fail on a full volume.</summary>
    public FileStream CreateScratchFile(string name) =>
        new(Path.Combine(MakeScratchFolder(), name), FileMode.CreateNew, FileAccess.ReadWrite, FileShare.None, bufferSize: 0);

    /// <summary>
    /// Creates the folder for temporary files if necessary, and returns its path. It is removed on disposal or, if the process is killed, by the next command.
    /// </summary>
    public string MakeScratchFolder()
    {
        _scratch ??= new ScratchFolder(ScratchStem(FullPath));
        Disk.Owner?.ApplyTo(_scratch.Path);
        return _scratch.Path;
    }

    /// <inheritdoc cref="DirectoryChange.BeginRestore"/>
    public DirectoryChange BeginRestore() => ForeignData.FindStoreIn(FullPath) is { } found
        ? throw new IOException(
            $"{FullPath} is not empty, and nothing was restored: it contains {found}. Specify the node's own data directory, such as db/1, or a new one.")
        : DirectoryChange.BeginRestore(Disk, FullPath);

    /// <summary>Deletes the temporary files early, to free their space.</summary>
    public void DeleteScratchFolder()
    {
        _scratch?.Dispose();
        _scratch = null;
    }

    /// <summary>
    /// Replaces the node's files with one snapshot, and moves the old files to <see cref="KeptPath"/>. If an earlier replacement was interrupted, finishes that
    /// one instead.
    /// </summary>
    /// <param name="write">See <see cref="DirectoryChange.BeginRecover"/>.</param>
    /// <returns>The note that <paramref name="write"/> returned, even if it ran before an interruption.</returns>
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

                // Do this before the old files are touched, because these steps need free space.
                DeleteScratchFolder();
                MakeKeptFolder();
                return note;
            });
        }

        return DirectoryChange.FinishRecover(Disk, MoveToKeptFolder);
    }

    /// <summary>Returns the only snapshot that a restore or a recovery has left, or null if there is none.</summary>
    public (LogPosition Last, long Bytes)? FindSnapshot()
    {
        foreach (string name in Disk.List())
        {
            if (SnapshotName.TryParse(name, out LogPosition last)) return (last, new FileInfo(Path.Combine(FullPath, name)).Length);
        }

        return null;
    }

    /// <summary>Deletes all that the node has stored.</summary>
    /// <returns>The names of the remaining files and folders, which do not belong to the node.</returns>
    public string[] Reset()
    {
        DirectoryChange.Reset(Disk);

        // These files contain nothing that a startup would read.
        StartupSpaceReserve.Release(Disk);
        string state = Path.Combine(FullPath, EngineStorage.StateDirectory);
        if (Directory.Exists(state)) Directory.Delete(state, recursive: true);
        MachineDirectories.DeleteAll(FullPath);
        return [.. Directory.EnumerateFileSystemEntries(FullPath).Select(path => Path.GetFileName(path))
            .Where(name => name != RealDisk.LockName).Order(StringComparer.Ordinal)];
    }

    public void Dispose()
    {
        DeleteScratchFolder();
        Disk.Dispose();
        if (_isNew) Cleanup.Try(DeleteIfUnused);
    }

    /// <summary>
    /// Deletes the directory if it contains only the lock file, so that a rejected command does not leave behind a directory that it created.
    /// </summary>
    private void DeleteIfUnused()
    {
        if (Directory.EnumerateFileSystemEntries(FullPath).Any(static path => Path.GetFileName(path) != RealDisk.LockName)) return;
        File.Delete(Path.Combine(FullPath, RealDisk.LockName));
        Directory.Delete(FullPath);
    }

    /// <summary>
    /// Throws if root is working on another user's directory that contains a symbolic link. Root would follow the link, and could overwrite or move files that
    /// the user has no access to.
    /// </summary>
    private static void RejectLinksOfOtherUser(string directory)
    {
        if (FileOwner.FindOwnerToPreserve(directory) is null
            || new DirectoryInfo(directory).EnumerateFileSystemInfos().FirstOrDefault(static entry => entry.LinkTarget is not null) is null) return;
        throw new IOException(
            $"{directory} belongs to another user and contains a symbolic link, which this command does not follow when it runs as root. Nothing was changed. "
            + "Run the command as that user.");
    }

    private static string ScratchStem(string directory) => Path.Combine(directory, "temporary");

    /// <summary>
    /// Returns whether the directory is empty, owned by root and accessible only to root. A command that was killed between creating a directory and changing
    /// its owner leaves it in that state.
    /// </summary>
    private static bool IsJustMadeByRoot(string path) =>
        OperatingSystem.IsLinux() && FileOwner.Of(path) is { User: 0 } && !Directory.EnumerateFileSystemEntries(path).Any()
        && File.GetUnixFileMode(path) == (UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);

    private void MakeKeptFolder()
    {
        RealDisk.MakeDirectory(KeptPath);
        Disk.Owner?.ApplyTo(KeptPath);
    }

    private void MoveToKeptFolder(IReadOnlyList<string> names)
    {
        MakeKeptFolder();
        foreach (string name in names) File.Move(Path.Combine(FullPath, name), Path.Combine(KeptPath, name), overwrite: true);
        MachineDirectories.MoveAll(FullPath, KeptPath);
        RealDisk.SyncNames(KeptPath);
    }
}
