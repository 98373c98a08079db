using System.Collections.Immutable;

namespace DEngine.Storage.Disk;

/// <summary>A directory that ends with the process: for an engine that keeps nothing on disk. Nothing has to be synced, and nothing goes wrong.</summary>
public sealed class MemoryDisk : IDisk
{
    /// <summary>Immutable, because a backup may open a snapshot on another thread than the one that writes.</summary>
    private ImmutableSortedDictionary<string, Content> _files = ImmutableSortedDictionary.Create<string, Content>(StringComparer.Ordinal);

    public long FreeBytes => long.MaxValue;

    public IDiskFile Create(string name)
    {
        DiskName.Check(name);
        var content = new Content();
        if (_files.ContainsKey(name)) throw new IOException($"{name} is there already.");
        _files = _files.Add(name, content);
        return new MemoryFile(content);
    }

    public IDiskFile Open(string name) => new MemoryFile(Find(name));

    public bool Exists(string name) => _files.ContainsKey(name);

    public void Rename(string oldName, string newName)
    {
        DiskName.Check(newName);
        Content content = Find(oldName);
        _files = _files.Remove(oldName).SetItem(newName, content);
    }

    public void Delete(string name) => _files = _files.Remove(name);

    public IReadOnlyList<string> List() => [.. _files.Keys];

    public void SyncDirectory()
    {
    }

    public void Dispose()
    {
    }

    private Content Find(string name) =>
        _files.TryGetValue(name, out Content? content) ? content : throw new FileNotFoundException($"There is no file {name}.", name);

    /// <summary>Bytes of a file, whatever its name. It lasts as long as the name or an open file does.</summary>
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
