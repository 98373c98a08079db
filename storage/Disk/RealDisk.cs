using Microsoft.Win32.SafeHandles;

namespace DEngine.Storage.Disk;

/// <summary>
/// A directory of the operating system. Holds an exclusive lock on it until disposed of, or until the process is gone, however it goes.
/// </summary>
public sealed class RealDisk : IDisk
{
    /// <summary>Name of the file whose lock says that a process has this directory.</summary>
    public const string LockName = "LOCK";

    private readonly string _directory;
    private readonly DirectoryLock _lock;
    private readonly OpenFiles _open = new();
    private volatile Action<IOException, Func<bool>>? _wait;

    /// <summary>
    /// Takes the directory, which is made when it is not there, with its parents, durably. Only the user of the process may look into what is made.
    /// </summary>
    /// <exception cref="IOException">Another process has it, it cannot be made or locked, or the device failed.</exception>
    public RealDisk(string directory)
    {
        _directory = Path.GetFullPath(directory);
        PrivateFiles.MakeDirectory(_directory);
        Owner = FileOwner.ToKeep(PathOf(Identity.DirectoryIdentity.FileName), PathOf(LockName), _directory);
        _lock = new DirectoryLock(_directory);
        Owner?.Take(PathOf(LockName));
    }

    /// <summary>Makes a directory and its parents as a disk does, and takes no lock.</summary>
    /// <exception cref="IOException">A directory cannot be made, or the device failed.</exception>
    public static void MakeDirectory(string directory) => PrivateFiles.MakeDirectory(Path.GetFullPath(directory));

    /// <summary>Full path of the directory.</summary>
    public string DirectoryPath => _directory;

    /// <summary>Gets the files that root makes here; null: they stay with the user of the process.</summary>
    internal FileOwner? Owner { get; }

    /// <summary>From now on a call that gets no descriptor (EMFILE, ENFILE) does not fail, but takes longer.</summary>
    /// <param name="wait">Gets the error and another attempt, on the thread of the call. Returns when an attempt has succeeded.</param>
    public void WaitForDescriptors(Action<IOException, Func<bool>> wait) => _wait = wait;

    public IDiskFile Create(string name) => Open(name, FileMode.CreateNew);

    public IDiskFile Open(string name) => Open(name, FileMode.Open);

    public bool Exists(string name) => File.Exists(PathOf(name));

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

    public void Delete(string name)
    {
        _open.Remove(name);
        File.Delete(PathOf(name));
    }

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

    public void SyncDirectory() => WithDescriptor(() => UnixSync.Directory(_directory));

    /// <summary>Makes creations, renames and deletions in any directory durable, those of other processes too.</summary>
    /// <exception cref="IOException">The device failed: which names there are is unknown.</exception>
    public static void SyncNames(string directory) => UnixSync.Directory(directory);

    /// <summary>Whether an error says that there is no room, which may pass; every other one is final.</summary>
    public static bool IsFull(IOException error) => DiskErrors.IsFull(error);

    /// <summary>
    /// What has become of the directory under a process that uses it, "is gone" for example; null: it is where it was. Any thread. What is written from then on
    /// reaches files that no later start will find.
    /// </summary>
    public string? FindFault() => _lock.FindFault();

    /// <summary>The name of an open file that another program has deleted, renamed or replaced; null: there is none. Linux only. Any thread.</summary>
    /// <param name="matters">Which names are looked at.</param>
    public string? FindLostFile(Func<string, bool> matters) => _open.FindLost(matters);

    public long FreeBytes => OperatingSystem.IsWindows() ? WindowsVolume.FreeBytes(_directory)
        : LinuxVolume.FreeBytes(_directory) ?? new DriveInfo(_directory).AvailableFreeSpace;

    public void Dispose() => _lock.Dispose();

    private RealDiskFile Open(string name, FileMode mode)
    {
        string path = PathOf(name);
        try
        {
            // FileShare.Delete: Windows renames and deletes open files only with it.
            const FileShare share = FileShare.ReadWrite | FileShare.Delete;
            SafeFileHandle handle = null!;
            WithDescriptor(() => handle = File.OpenHandle(path, mode, FileAccess.ReadWrite, share, FileOptions.None));
            if (mode == FileMode.CreateNew)
            {
                PrivateFiles.Restrict(handle);
                Owner?.Take(handle);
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
        if (FindRefusal(open) is { } refusal) _wait!(refusal, () => FindRefusal(open) is null);
    }

    private IOException? FindRefusal(Action open)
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
