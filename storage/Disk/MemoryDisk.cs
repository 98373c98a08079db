using System.Collections.Immutable;

namespace DEngine.Storage.Disk;

/// <summary>
/// An <see cref="IDisk"/> that keeps its files in memory, for a node that stores nothing on disk. The files are lost when the process exits. Syncing does
/// nothing, and no faults are injected.
/// </summary>
public sealed class MemoryDisk : IDisk
{
    /// <summary>Immutable, because a backup may open a snapshot on another thread than the one that writes.</summary>
    private ImmutableSortedDictionary<string, Content> _files = ImmutableSortedDictionary.Create<string, Content>(StringComparer.Ordinal);

    /// <summary>Gets the free space in bytes, which is always <see cref="long.MaxValue"/>.</summary>
    public long FreeBytes => long.MaxValue;

    /// <inheritdoc/>
    public IDiskFile Create(string name)
    {
        DiskName.Check(name);
        var content = new Content();
        if (_files.ContainsKey(name)) throw new IOException($"The file {name} already exists.");
        _files = _files.Add(name, content);
        return new MemoryFile(content);
    }

    /// <inheritdoc/>
    public IDiskFile Open(string name) => new MemoryFile(Find(name));

    /// <inheritdoc/>
    public bool Exists(string name) => _files.ContainsKey(name);

    /// <inheritdoc/>
    public void Rename(string oldName, string newName)
    {
        DiskName.Check(newName);
        Content content = Find(oldName);
        _files = _files.Remove(oldName).SetItem(newName, content);
    }

    /// <inheritdoc/>
    public void Delete(string name) => _files = _files.Remove(name);

    /// <inheritdoc/>
    public IReadOnlyList<string> List() => [.. _files.Keys];

    /// <summary>Does nothing, because the files exist only in memory.</summary>
    public void SyncDirectory()
    {
    }

    /// <summary>Does nothing. The files remain available for as long as this object exists.</summary>
    public void Dispose()
    {
    }

    private Content Find(string name) =>
        _files.TryGetValue(name, out Content? content) ? content : throw new FileNotFoundException($"The file {name} does not exist.", name);

    /// <summary>The bytes of a file, independent of its name. They exist for as long as the name or an open file does.</summary>
    private sealed class Content
    {
        public SparseBytes Bytes { get; } = new();

        public long Length { get; set; }
    }

    private sealed class MemoryFile(Content content) : IDiskFile
    {
        private bool _isClosed;

        public long Length => Open.Length;

        private Content Open
        {
            get
            {
                ObjectDisposedException.ThrowIf(_isClosed, this);
                return content;
            }
        }

        public int Read(long offset, Span<byte> buffer)
        {
            int count = (int)Math.Clamp(Open.Length - offset, 0, buffer.Length);
            content.Bytes.Read(offset, buffer[..count]);
            return count;
        }

        public void Write(long offset, ReadOnlySpan<byte> bytes)
        {
            if (bytes.IsEmpty) return;
            Open.Bytes.Write(offset, bytes);
            content.Length = Math.Max(content.Length, offset + bytes.Length);
        }

        public void SetLength(long length)
        {
            if (length < Open.Length) content.Bytes.Zero(length, content.Length - length);
            content.Length = length;
        }

        public void Sync() => ObjectDisposedException.ThrowIf(_isClosed, this);

        public void Dispose() => _isClosed = true;
    }
}
