namespace DEngine.Storage.Disk;

/// <summary>
/// Represents the data directory that stores a node's log and snapshot files. <see cref="RealDisk"/> uses a directory in the file system, and
/// <see cref="MemoryDisk"/> keeps the files in memory.
/// </summary>
/// <remarks>
/// <para>File names must not contain directory separators or start with a period.</para>
/// <para>
/// All methods are synchronous and may block. They are called by one thread at a time, except that a memory-first log syncs its file concurrently with
/// writes to that file.
/// </para>
/// <para>
/// A file's contents are durable only after <see cref="IDiskFile.Sync"/>, and its existence and name only after <see cref="SyncDirectory"/>. Any call may
/// throw <see cref="IOException"/>, after which the device must be considered unreliable.
/// </para>
/// </remarks>
public interface IDisk : IDisposable
{
    /// <summary>Creates an empty file and opens it. The caller must dispose of the returned file.</summary>
    /// <exception cref="IOException">A file with this name already exists.</exception>
    /// <exception cref="Core.Persistence.DiskFullException">The disk is full.</exception>
    IDiskFile Create(string name);

    /// <summary>Opens an existing file for reading and writing. The caller must dispose of the returned file.</summary>
    /// <exception cref="FileNotFoundException">The file does not exist.</exception>
    IDiskFile Open(string name);

    /// <summary>Determines whether a file with the specified name exists.</summary>
    bool Exists(string name);

    /// <summary>Renames a file atomically, replacing any file that has the new name. Open files remain open.</summary>
    void Rename(string oldName, string newName);

    /// <summary>Deletes a file. Does nothing if the file does not exist.</summary>
    void Delete(string name);

    /// <summary>Returns the names of all files, in ordinal order, as a new list that the caller owns.</summary>
    IReadOnlyList<string> List();

    /// <summary>Makes all previous file creations, renames and deletions durable.</summary>
    void SyncDirectory();

    /// <summary>Gets the free space in bytes, as reported by the device.</summary>
    long FreeBytes { get; }
}

/// <summary>
/// Represents an open file on an <see cref="IDisk"/>, which remains valid if the file is renamed. The threading rules of <see cref="IDisk"/> also apply to its
/// files.
/// </summary>
public interface IDiskFile : IDisposable
{
    /// <summary>Gets the length of the file in bytes.</summary>
    long Length { get; }

    /// <summary>Reads bytes into <paramref name="buffer"/>, starting at <paramref name="offset"/> in the file.</summary>
    /// <returns>The number of bytes read, which is less than the length of the buffer only at the end of the file.</returns>
    int Read(long offset, Span<byte> buffer);

    /// <summary>Writes bytes at the specified offset. They survive a process crash, but survive a power loss only after <see cref="Sync"/>.</summary>
    /// <remarks>The caller can reuse the buffer when the method returns. Writing past the end extends the file, and any gap reads as zeros.</remarks>
    /// <exception cref="Core.Persistence.DiskFullException">The disk is full. Some of the bytes may have been written.</exception>
    void Write(long offset, ReadOnlySpan<byte> bytes);

    /// <summary>Truncates the file, or extends it with zeros, which need not occupy disk space.</summary>
    void SetLength(long length);

    /// <summary>
    /// Asks the operating system to evict the file's clean pages from its cache, so that the next read comes from the device. This is only a hint, and does
    /// nothing where it is not supported.
    /// </summary>
    void DropCache()
    {
    }

    /// <summary>Flushes the file's contents and length to disk (fsync). This does not make the file's name durable.</summary>
    /// <exception cref="IOException">The flush failed. Written data may be permanently lost, even if a later call succeeds.</exception>
    void Sync();
}
