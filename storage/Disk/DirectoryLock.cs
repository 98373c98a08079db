using System.Globalization;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace DEngine.Storage.Disk;

/// <summary>
/// The lock that determines which process owns a data directory (Z9): an flock on its file <see cref="RealDisk.LockName"/>. It ends with the process, so a
/// crash leaves no stale lock. The file names the process and its machine, so that the directory can be distinguished from one that another process has put in
/// its place. The directory itself is locked too if the file system supports that, because an operator may delete the file.
/// </summary>
internal sealed class DirectoryLock : IDisposable
{
    private const int TokenBytesMax = 64;

    private readonly string _path;
    private readonly SafeFileHandle _handle;
    private readonly SafeFileHandle? _directory;
    private readonly byte[] _token;

    /// <exception cref="IOException">Another process holds the lock, the file system does not support locks, or the device failed.</exception>
    public DirectoryLock(string directory)
    {
        _path = Path.Combine(directory, RealDisk.LockName);
        _directory = OperatingSystem.IsWindows() ? null : TakeDirectory(directory);
        SafeFileHandle? file = null;
        try
        {
            _handle = file = Open(directory, _path);
            PrivateFiles.Restrict(_handle);

            // .NET also takes the lock, but not if that is disabled (DOTNET_SYSTEM_IO_DISABLEFILELOCKING), and it ignores a file system without locks.
            if (!OperatingSystem.IsWindows()) TakeFromSystem(directory);
            _token = WriteToken();
        }
        catch
        {
            UnixLock.Close(file);
            UnixLock.Close(_directory);
            throw;
        }
    }

    /// <summary>Keeps nodes from using a directory while it is being read. It writes nothing, so the volume may be read-only or full.</summary>
    /// <exception cref="IOException">Another process is using the directory.</exception>
    public static IDisposable TakeToRead(string directory)
    {
        string path = Path.Combine(directory, RealDisk.LockName);
        SafeFileHandle? folder = OperatingSystem.IsWindows() ? null : TakeDirectory(directory);
        try
        {
            return new ReadLock(folder, File.Exists(path) ? File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.Read) : null);
        }
        catch (Exception error)
        {
            UnixLock.Close(folder);
            if (error is IOException taken && DiskErrors.IsLocked(taken)) throw InUse(directory, path, error);
            throw;
        }
    }

    /// <summary>
    /// Describes what has happened to the locked directory, or returns null if it is still in place. It opens a file, except on Windows, where a directory that
    /// is in use cannot be removed. Thread-safe.
    /// </summary>
    public string? FindFault()
    {
        if (OperatingSystem.IsWindows()) return null;
        using SafeFileHandle found = UnixLock.OpenToRead(_path, out bool isMissing);
        if (isMissing) return DirectoryExists() ? null : "no longer exists";
        if (found.IsInvalid) return null;

        // If the lock can be acquired, it is not the lock that this process holds.
        if (UnixLock.TryTake(found, isShared: true) == LockResult.Taken) return "has been replaced by another directory";
        Span<byte> token = stackalloc byte[TokenBytesMax];
        int length = RandomAccess.Read(found, token, 0);
        return _token.Length > 0 && !token[..length].SequenceEqual(_token) ? "has been replaced by a directory that another process is using" : null;
    }

    public void Dispose()
    {
        UnixLock.Close(_handle);
        UnixLock.Close(_directory);
    }

    /// <summary>
    /// Locks the directory itself, or returns null if that is not supported. Call it before the lock file is touched, so that a process that finds the file
    /// missing does not create another one while the owner is running.
    /// </summary>
    private static SafeFileHandle? TakeDirectory(string directory)
    {
        SafeFileHandle handle = UnixLock.OpenToRead(directory, out _);
        LockResult lockResult = handle.IsInvalid ? LockResult.Rejected : UnixLock.TryTake(handle, isShared: false);
        if (lockResult == LockResult.Taken) return handle;
        handle.Dispose();
        return lockResult == LockResult.Held ? throw InUse(directory, "its lock", cause: null) : null;
    }

    /// <summary>Returns true if only the lock file has been deleted: the directory at this path is still locked, presumably by this process.</summary>
    private bool DirectoryExists()
    {
        if (_directory is null) return false;
        using SafeFileHandle found = UnixLock.OpenToRead(Path.GetDirectoryName(_path)!, out bool isMissing);
        return found.IsInvalid ? !isMissing : UnixLock.TryTake(found, isShared: true) == LockResult.Held;
    }

    private static SafeFileHandle Open(string directory, string path)
    {
        try
        {
            // FileShare.None is flock(LOCK_EX | LOCK_NB) on Unix.
            return File.OpenHandle(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
        }
        catch (IOException error) when (DiskErrors.IsLocked(error))
        {
            throw InUse(directory, path, error);
        }
        catch (IOException error)
        {
            throw new IOException($"The data directory {directory} cannot be used: the lock file {path} cannot be opened: {error.Message}", error);
        }
    }

    private void TakeFromSystem(string directory)
    {
        switch (UnixLock.TryTake(_handle, isShared: false))
        {
            case LockResult.Taken:
                return;
            case LockResult.Held:
                throw InUse(directory, _path, cause: null);
            default:
                throw new IOException(
                    $"The data directory {directory} cannot be used: its file system cannot lock {_path} ({UnixLock.LastError()}), so nothing would prevent a "
                    + "second process from writing to it. Put cluster.db_root_dir on a file system that supports file locks, such as a local disk.");
        }
    }

    private byte[] WriteToken()
    {
        byte[] token = Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{Environment.ProcessId} {Environment.MachineName}\n"));
        if (token.Length > TokenBytesMax) token = token[..TokenBytesMax];
        try
        {
            RandomAccess.SetLength(_handle, 0);
            RandomAccess.Write(_handle, token, 0);
            return token;
        }
        catch (IOException error) when (DiskErrors.IsFull(error))
        {
            // Only the lock matters. A node must also start on a full disk.
            return [];
        }
    }

    private static IOException InUse(string directory, string path, Exception? cause) =>
        new($"The data directory {directory} is in use: another process holds {path}. Each node needs its own data directory.", cause);

    private sealed class ReadLock(SafeFileHandle? directory, SafeFileHandle? file) : IDisposable
    {
        public void Dispose()
        {
            UnixLock.Close(file);
            UnixLock.Close(directory);
        }
    }
}
