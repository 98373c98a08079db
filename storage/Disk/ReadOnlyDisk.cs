using Microsoft.Win32.SafeHandles;

namespace DEngine.Storage.Disk;

/// <summary>
/// An <see cref="IDisk"/> that gives read-only access to a directory in the file system, without locking it. It can read a backup on read-only media, or the
/// directory of a running node, whose latest writes may be only partly visible.
/// </summary>
public sealed class ReadOnlyDisk : IDisk
{
    private const string Rejection = "The directory is open in read-only mode.";

    private readonly string _directory;

    /// <summary>Opens an existing directory for reading.</summary>
    /// <param name="directory">The path of the directory.</param>
    /// <exception cref="DirectoryNotFoundException">The directory does not exist.</exception>
    public ReadOnlyDisk(string directory)
    {
        _directory = Path.GetFullPath(directory);
        if (!Directory.Exists(_directory)) throw new DirectoryNotFoundException($"The directory {_directory} does not exist.");
    }

    /// <summary>Gets the free space in bytes, which is always 0 because the disk is read-only.</summary>
    public long FreeBytes => 0;

    /// <summary>Opens an existing file for reading. The caller must dispose of the returned file.</summary>
    /// <exception cref="FileNotFoundException">The file does not exist.</exception>
    public IDiskFile Open(string name)
    {
        DiskName.Check(name);
        string path = Path.Combine(_directory, name);
        SafeFileHandle handle = File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
        return new RealDiskFile(handle, path);
    }

    /// <inheritdoc/>
    public bool Exists(string name) => File.Exists(Path.Combine(_directory, name));

    /// <inheritdoc/>
    public IReadOnlyList<string> List()
    {
        string[] names = [.. Directory.EnumerateFiles(_directory).Select(path => Path.GetFileName(path))];
        Array.Sort(names, StringComparer.Ordinal);
        return names;
    }

    /// <summary>Not supported, because the disk is read-only.</summary>
    /// <exception cref="NotSupportedException">Always thrown.</exception>
    public IDiskFile Create(string name) => throw new NotSupportedException(Rejection);

    /// <summary>Not supported, because the disk is read-only.</summary>
    /// <exception cref="NotSupportedException">Always thrown.</exception>
    public void Rename(string oldName, string newName) => throw new NotSupportedException(Rejection);

    /// <summary>Not supported, because the disk is read-only.</summary>
    /// <exception cref="NotSupportedException">Always thrown.</exception>
    public void Delete(string name) => throw new NotSupportedException(Rejection);

    /// <summary>Not supported, because the disk is read-only.</summary>
    /// <exception cref="NotSupportedException">Always thrown.</exception>
    public void SyncDirectory() => throw new NotSupportedException(Rejection);

    /// <summary>Does nothing, because the disk holds no resources. Open files must be disposed of separately.</summary>
    public void Dispose()
    {
        // Nothing is held between calls.
    }
}
