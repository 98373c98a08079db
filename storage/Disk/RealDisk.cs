using Microsoft.Win32.SafeHandles;

namespace DEngine.Storage.Disk;

/// <summary>
/// An <see cref="IDisk"/> that stores its files in a directory in the file system. It holds an exclusive lock on the directory until it is disposed of, or
/// until the process exits or crashes.
/// </summary>
public sealed class RealDisk : IDisk
{
    /// <summary>The name of the lock file, which prevents two processes from using the same directory.</summary>
    public const string LockName = "LOCK";

    private readonly string _directory;
    private readonly DirectoryLock _lock;
    private readonly OpenFiles _open = new();
    private volatile Action<IOException, Func<bool>>? _wait;

    /// <summary>
    /// Opens and locks a directory. If the directory or its parents do not exist, they are created durably, and on Unix only the current user can access them.
    /// </summary>
    /// <exception cref="IOException">Another process has locked the directory, it cannot be created or locked, or the device failed.</exception>
    public RealDisk(string directory)
    {
        _directory = Path.GetFullPath(directory);
        PrivateFiles.MakeDirectory(_directory);
        Owner = FileOwner.FindOwnerToPreserve(PathOf(Identity.DirectoryIdentity.FileName), PathOf(LockName), _directory);
        _lock = new DirectoryLock(_directory);
        Owner?.ApplyTo(PathOf(LockName));
    }

    /// <summary>
    /// Durably creates a directory and any missing parents, without locking it. On Unix, only the current user can access the new directories.
    /// </summary>
    /// <exception cref="IOException">A directory cannot be created, or the device failed.</exception>
    public static void MakeDirectory(string directory) => PrivateFiles.MakeDirectory(Path.GetFullPath(directory));

    /// <summary>Gets the full path of the directory.</summary>
    public string DirectoryPath => _directory;

    /// <summary>Gets the owner that is given the files which root creates here, or null if they stay with the user of the process.</summary>
    internal FileOwner? Owner { get; }

    /// <summary>Makes subsequent calls wait instead of failing when no file descriptor is available (EMFILE or ENFILE).</summary>
    /// <param name="wait">
    /// A callback that runs on the calling thread, and receives the error and a function that retries the operation. It must return only after that function
    /// has returned true.
    /// </param>
    public void WaitForDescriptors(Action<IOException, Func<bool>> wait) => _wait = wait;

    /// <inheritdoc/>
    public IDiskFile Create(string name) => Open(name, FileMode.CreateNew);

    /// <inheritdoc/>
    public IDiskFile Open(string name) => Open(name, FileMode.Open);

    /// <inheritdoc/>
    public bool Exists(string name) => File.Exists(PathOf(name));

    /// <inheritdoc/>
    public void Rename(string oldName, string newName)
    {
        try
        {
            SafeFileHandle[] renamed = _open.Remove(oldName);
            _open.Remove(newName);
            File.Move(PathOf(oldName), PathOf(newName), overwrite: true);
            foreach (SafeFileHandle file in renamed) _open.Add(file, newName);
        }
        catch (IOException error) when (DiskErrors.IsFull(error))
        {
            throw DiskErrors.Full(newName, error);
        }
    }

    /// <inheritdoc/>
    public void Delete(string name)
    {
        _open.Remove(name);
        File.Delete(PathOf(name));
    }

    /// <summary>
    /// Returns the names of the files, in ordinal order, as a new list that the caller owns. The lock file and names that start with a period are omitted.
    /// </summary>
    public IReadOnlyList<string> List()
    {
        var names = new List<string>();
        string[] paths = [];
        WithDescriptor(() => paths = Directory.GetFiles(_directory));
        foreach (string path in paths)
        {
            string name = Path.GetFileName(path);
            if (name != LockName && name[0] != '.') names.Add(name);
        }
        names.Sort(StringComparer.Ordinal);
        return names;
    }

    /// <inheritdoc/>
    public void SyncDirectory() => WithDescriptor(() => UnixSync.Directory(_directory));

    /// <summary>Makes the file creations, renames and deletions in the specified directory durable, including those of other processes.</summary>
    /// <exception cref="IOException">The device failed, so it is unknown which of the changes are durable.</exception>
    public static void SyncNames(string directory) => UnixSync.Directory(directory);

    /// <summary>
    /// Determines whether an I/O error means that the disk is full or a disk quota is exceeded. Unlike a device failure, this may be temporary.
    /// </summary>
    public static bool IsFull(IOException error) => DiskErrors.IsFull(error);

    /// <summary>
    /// Checks whether the directory has been deleted or replaced since it was locked, in which case further writes would be lost after a restart. This method
    /// is thread-safe.
    /// </summary>
    /// <returns>A phrase that describes the problem, such as "no longer exists", or null if none was found. Always null on Windows.</returns>
    public string? FindFault() => _lock.FindFault();

    /// <summary>Finds an open file that another program has deleted, renamed or replaced. This method is thread-safe, and works only on Linux.</summary>
    /// <param name="matters">A predicate that selects the file names to check.</param>
    /// <returns>The name of the file, or null if there is none.</returns>
    public string? FindLostFile(Func<string, bool> matters) => _open.FindLost(matters);

    /// <inheritdoc/>
    public long FreeBytes
    {
        get
        {
            // Read the pending bytes before the free space. A write that completes in between is then counted twice, which can only make the result too small.
            long pending = PendingBytes?.Invoke() ?? 0, free = FreeBytesIn(_directory);
            return free == long.MaxValue ? free : Math.Max(0, free - pending);
        }
    }

    /// <summary>Gets or sets a function that returns the space that other writers on this volume are certain to take. It must be thread-safe.</summary>
    internal Func<long>? PendingBytes { get; set; }

    /// <summary>Returns the free space of a directory's volume, or <see cref="long.MaxValue"/> if the volume has no limit.</summary>
    internal static long FreeBytesIn(string directory) => OperatingSystem.IsWindows() ? WindowsVolume.FreeBytes(directory)
        : LinuxVolume.FreeBytes(directory) ?? new DriveInfo(directory).AvailableFreeSpace;

    /// <summary>Releases the lock on the directory.</summary>
    public void Dispose() => _lock.Dispose();

    private RealDiskFile Open(string name, FileMode mode)
    {
        string path = PathOf(name);
        try
        {
            // Windows can rename and delete an open file only if it was opened with FileShare.Delete.
            const FileShare share = FileShare.ReadWrite | FileShare.Delete;
            SafeFileHandle handle = null!;
            WithDescriptor(() => handle = File.OpenHandle(path, mode, FileAccess.ReadWrite, share, FileOptions.None));
            if (mode == FileMode.CreateNew)
            {
                PrivateFiles.Restrict(handle);
                Owner?.ApplyTo(handle);
            }

            _open.Add(handle, name);
            return new RealDiskFile(handle, path, _open);
        }
        catch (IOException error) when (DiskErrors.IsFull(error))
        {
            throw DiskErrors.Full(path, error);
        }
    }

    private void WithDescriptor(Action open)
    {
        if (FindRejection(open) is { } rejection) _wait!(rejection, () => FindRejection(open) is null);
    }

    private IOException? FindRejection(Action open)
    {
        try
        {
            open();
            return null;
        }
        catch (IOException error) when (_wait is not null && DiskErrors.LacksDescriptor(error))
        {
            return error;
        }
    }

    private string PathOf(string name)
    {
        DiskName.Check(name);
        return Path.Combine(_directory, name);
    }
}
