namespace DEngine.Storage.Disk;

/// <summary>
/// A copy of some files of a directory that takes no disk space. Writes to these files stay in memory, so it suits the few changes that startup makes. The
/// original files never change. Only one thread may use it at a time.
/// </summary>
/// <param name="original">The original disk, which is only read. The caller still owns it.</param>
/// <param name="names">The names of the original files that are part of the copy.</param>
/// <param name="own">The disk that receives new files, and that must have none of those names. The caller still owns it.</param>
internal sealed class OverlayDisk(IDisk original, IEnumerable<string> names, IDisk own) : IDisk
{
    /// <summary>The files of the original disk, by their current names.</summary>
    private readonly Dictionary<string, OverlaidFile> _overlaidFiles =
        names.ToDictionary(static name => name, static name => new OverlaidFile(name), StringComparer.Ordinal);

    public long FreeBytes => own.FreeBytes;

    /// <summary>Returns the name of the original file that has this file's bytes, or null if the file is new or has been written to.</summary>
    public string? OriginalOf(string name) => _overlaidFiles.GetValueOrDefault(name) is { Length: null } loan ? loan.Original : null;

    public IDiskFile Create(string name) => _overlaidFiles.ContainsKey(name) ? throw new IOException($"The file {name} already exists.") : own.Create(name);

    public IDiskFile Open(string name) =>
        _overlaidFiles.TryGetValue(name, out OverlaidFile? loan) ? new BorrowedFile(loan, original.Open(loan.Original)) : own.Open(name);

    public bool Exists(string name) => _overlaidFiles.ContainsKey(name) || own.Exists(name);

    public void Rename(string oldName, string newName)
    {
        if (_overlaidFiles.Remove(oldName, out OverlaidFile? loan))
        {
            own.Delete(newName);
            _overlaidFiles[newName] = loan;
            return;
        }

        own.Rename(oldName, newName);
        _overlaidFiles.Remove(newName);
    }

    public void Delete(string name)
    {
        _overlaidFiles.Remove(name);
        own.Delete(name);
    }

    public IReadOnlyList<string> List() => [.. _overlaidFiles.Keys.Concat(own.List()).Order(StringComparer.Ordinal)];

    public void SyncDirectory() => own.SyncDirectory();

    public void Dispose()
    {
        // The caller owns both disks.
    }

    /// <summary>The state that the handles of one original file share.</summary>
    private sealed class OverlaidFile(string original)
    {
        public string Original => original;

        /// <summary>The writes to the file, oldest first.</summary>
        public List<(long Offset, byte[] Bytes)> Writes { get; } = [];

        /// <summary>The file's current length, or null if the file has not been changed.</summary>
        public long? Length { get; set; }
    }

    private sealed class BorrowedFile(OverlaidFile loan, IDiskFile source) : IDiskFile
    {
        public long Length => loan.Length ?? source.Length;

        public int Read(long offset, Span<byte> buffer)
        {
            if (loan.Length is not { } length) return source.Read(offset, buffer);
            buffer = buffer[..(int)Math.Clamp(length - offset, 0, buffer.Length)];
            buffer[source.Read(offset, buffer)..].Clear();
            foreach ((long at, byte[] bytes) in loan.Writes)
            {
                (long start, long end) = (Math.Max(at, offset), Math.Min(at + bytes.Length, offset + buffer.Length));
                if (start < end) bytes.AsSpan((int)(start - at), (int)(end - start)).CopyTo(buffer[(int)(start - offset)..]);
            }

            return buffer.Length;
        }

        public void Write(long offset, ReadOnlySpan<byte> bytes)
        {
            loan.Writes.Add((offset, bytes.ToArray()));
            loan.Length = Math.Max(Length, offset + bytes.Length);
        }

        public void SetLength(long length)
        {
            // The truncated part must read as zeros if the file grows again.
            if (length < Length) Write(length, new byte[Length - length]);
            loan.Length = length;
        }

        public void Sync()
        {
            // The changes are not meant to outlive the process.
        }

        public void Dispose() => source.Dispose();
    }
}
