using System.Buffers;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Archive;

namespace DEngine.Simulation.Archives;

/// <summary>The files of an archive in memory. The properties that can be set make the next calls go wrong.</summary>
internal sealed class MemoryArchive : IArchive
{
    private readonly SortedDictionary<string, (ArchiveFile File, byte[] Bytes)> _files = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _marks = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _damaged = new(StringComparer.Ordinal);

    public string Location => "the simulated archive";

    /// <summary>The sound ones, in the order of their names, which within a history is that of their first entries.</summary>
    public IEnumerable<ArchiveFile> Files => _files.Where(named => !_damaged.Contains(named.Key)).Select(static named => named.Value.File);

    /// <summary>Also gets every file that is written, and keeps it for good; null: none does.</summary>
    public MemoryArchive? Copy { get; init; }

    /// <summary>Nothing can be written. Files can still be listed and deleted.</summary>
    public bool IsFull { get; set; }

    /// <summary>A deletion fails after so many files.</summary>
    public int DeletionsMax { get; set; } = int.MaxValue;

    /// <summary>Files that a listing misses, because they were written while it ran.</summary>
    public IReadOnlyCollection<ArchiveFile> Unlisted { get; set; } = [];

    /// <summary>Gives what is stored in place of a file's bytes; null: the bytes stay as they are.</summary>
    public Func<byte[], byte[]>? OnWrite { get; set; }

    /// <summary>The same for what a read gets.</summary>
    public Func<byte[], byte[]>? OnRead { get; set; }

    /// <summary>Flips a bit or cuts the end off.</summary>
    public static byte[] Garble(byte[] bytes, ref DeterministicRandom random)
    {
        int at = (int)random.Next(bytes.Length);
        return random.Chance(0.3) ? bytes[..at] : [.. bytes[..at], (byte)(bytes[at] ^ (1 << (int)random.Next(8))), .. bytes[(at + 1)..]];
    }

    /// <summary>What an operator does when a restore names a damaged file.</summary>
    /// <param name="refusal">Only the files that it names go; null: all damaged ones.</param>
    /// <returns>Whether any has gone.</returns>
    public bool MoveDamagedOut(string? refusal = null) => _damaged.RemoveWhere(name => refusal?.Contains(name, StringComparison.Ordinal) != false && _files.Remove(name)) > 0;

    public IEnumerable<ArchiveItem> List(string prefix) =>
    [
        .. _files.Where(named => IsIn(named.Key, prefix) && !Unlisted.Contains(named.Value.File))
            .Select(static named => new ArchiveItem(named.Key, named.Value.Bytes.Length)),
        .. _marks.Where(mark => IsIn(mark, prefix)).Select(static mark => new ArchiveItem(mark, 0)),
    ];

    public Stream Open(string name) =>
        _files.TryGetValue(name, out (ArchiveFile, byte[] Bytes) stored) ? new MemoryStream(OnRead?.Invoke(stored.Bytes) ?? stored.Bytes) : throw new FileNotFoundException(name);

    public IArchiveUpload Create(string name) => IsFull ? throw new IOException("The archive is full.") : new Upload(this, name);

    public void Delete(IReadOnlyList<string> names)
    {
        foreach (string name in names.Take(DeletionsMax)) _ = _files.Remove(name) || _marks.Remove(name);
        if (names.Count > DeletionsMax) throw new IOException("The deletion was interrupted.");
    }

    public void Dispose()
    {
    }

    private static bool IsIn(string name, string prefix) =>
        prefix is ['*', .. var part] ? name.Split('/')[0].Contains(part, StringComparison.Ordinal) : name.StartsWith(prefix, StringComparison.Ordinal);

    private void Put(string name, byte[] bytes)
    {
        // The copy has every log, so none of its backups is kept without one.
        if (name.EndsWith(ArchiveFile.MonthlyMark, StringComparison.Ordinal))
        {
            _marks.Add(name);
            return;
        }

        byte[] stored = OnWrite?.Invoke(bytes) ?? bytes;
        _files[name] = (ArchiveFile.TryParse(name, stored.Length) ?? throw new InvalidDataException($"No listing would show {name}."), stored);
        _ = stored == bytes ? _damaged.Remove(name) : _damaged.Add(name);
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
