using System.Buffers;
using DEngine.Storage.Archive;

namespace DEngine.Simulation.Archives;

/// <summary>The files of an archive in memory. The properties that can be set make the next calls go wrong.</summary>
internal sealed class MemoryArchive : IArchive
{
    private readonly SortedDictionary<string, (ArchiveFile File, byte[] Bytes)> _files = new(StringComparer.Ordinal);

    public string Location => "the simulated archive";

    /// <summary>In the order of their names, which within a history is that of their first entries.</summary>
    public IEnumerable<ArchiveFile> Files => _files.Values.Select(static stored => stored.File);

    /// <summary>Also gets every file that is written, and keeps it for good; null: none does.</summary>
    public MemoryArchive? Copy { get; init; }

    /// <summary>Nothing can be written. Files can still be listed and deleted.</summary>
    public bool IsFull { get; set; }

    /// <summary>A deletion fails after so many files.</summary>
    public int DeletionsMax { get; set; } = int.MaxValue;

    /// <summary>Files that a listing misses, because they were written while it ran.</summary>
    public IReadOnlyCollection<ArchiveFile> Unlisted { get; set; } = [];

    public IEnumerable<ArchiveItem> List(string prefix) =>
    [
        .. _files.Where(named => named.Key.StartsWith(prefix, StringComparison.Ordinal) && !Unlisted.Contains(named.Value.File))
            .Select(static named => new ArchiveItem(named.Key, named.Value.Bytes.Length)),
    ];

    public Stream Open(string name) => _files.TryGetValue(name, out (ArchiveFile, byte[] Bytes) stored) ? new MemoryStream(stored.Bytes) : throw new FileNotFoundException(name);

    public IArchiveUpload Create(string name) => IsFull ? throw new IOException("The archive is full.") : new Upload(this, name);

    public void Delete(IReadOnlyList<string> names)
    {
        foreach (string name in names.Take(DeletionsMax)) _files.Remove(name);
        if (names.Count > DeletionsMax) throw new IOException("The deletion was interrupted.");
    }

    public void Dispose()
    {
    }

    private void Put(string name, byte[] bytes)
    {
        _files[name] = (ArchiveFile.TryParse(name, bytes.Length) ?? throw new InvalidDataException($"No listing would show {name}."), bytes);
        Copy?.Put(name, bytes);
    }

    private sealed class Upload(MemoryArchive archive, string name) : IArchiveUpload
    {
        private readonly ArrayBufferWriter<byte> _bytes = new();

        public void Write(ReadOnlyMemory<byte> bytes) => _bytes.Write(bytes.Span);

        public void Complete() => archive.Put(name, _bytes.WrittenSpan.ToArray());

        public void Dispose()
        {
        }
    }
}
