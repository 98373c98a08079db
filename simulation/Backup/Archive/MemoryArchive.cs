using System.Buffers;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Archive;

namespace DEngine.Simulation.Archives;

/// <summary>An in-memory archive. The settable properties inject faults into subsequent calls.</summary>
internal sealed class MemoryArchive : IArchive
{
    private readonly SortedDictionary<string, (ArchiveFile File, byte[] Bytes)> _files = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _marks = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _corrupted = new(StringComparer.Ordinal);

    public string Location => "the simulated archive";

    /// <summary>The uncorrupted files in name order, which within a history is the order of their first entries.</summary>
    public IEnumerable<ArchiveFile> Files => _files.Where(named => !_corrupted.Contains(named.Key)).Select(static named => named.Value.File);

    /// <summary>A second archive that also receives every written file and keeps it permanently, or null if there is none.</summary>
    public MemoryArchive? Copy { get; init; }

    /// <summary>Whether writes fail, and leave a partial file behind. Files can still be listed and deleted.</summary>
    public bool IsFull { get; set; }

    /// <summary>The number of files after which a deletion fails.</summary>
    public int DeletionsMax { get; set; } = int.MaxValue;

    /// <summary>Files that a listing misses, because they were written while it ran.</summary>
    public IReadOnlyCollection<ArchiveFile> Unlisted { get; set; } = [];

    /// <summary>A function that returns the bytes to store in place of a file's contents, or null to store them unchanged.</summary>
    public Func<byte[], byte[]>? OnWrite { get; set; }

    /// <summary>A function that returns the bytes that a read gets in place of a file's contents, or null to read them unchanged.</summary>
    public Func<byte[], byte[]>? OnRead { get; set; }

    /// <summary>Returns a copy of the bytes that is truncated or has one bit flipped.</summary>
    public static byte[] Garble(byte[] bytes, ref DeterministicRandom random)
    {
        int at = (int)random.Next(bytes.Length);
        return random.Chance(0.3) ? bytes[..at] : [.. bytes[..at], (byte)(bytes[at] ^ (1 << (int)random.Next(8))), .. bytes[(at + 1)..]];
    }

    /// <summary>Removes corrupted files, as an operator does when a failed restore names one.</summary>
    /// <param name="rejection">The restore's error message, to remove only the files that it names, or null to remove all corrupted files.</param>
    /// <returns>True if any file was removed.</returns>
    public bool RemoveCorruptedFiles(string? rejection = null) =>
        _corrupted.RemoveWhere(name => rejection?.Contains(name, StringComparison.Ordinal) != false && _files.Remove(name)) > 0;

    /// <summary>Returns a new archive with those of the uncorrupted files that meet a condition.</summary>
    public MemoryArchive Where(Func<ArchiveFile, bool> isKept)
    {
        var kept = new MemoryArchive();
        foreach (ArchiveFile file in Files.Where(isKept)) kept._files[file.Name] = _files[file.Name];
        return kept;
    }

    /// <summary>Adds a name that listings show, but that is not one of the <see cref="Files"/>.</summary>
    public void AddEmpty(string name) => _marks.Add(name);

    public IEnumerable<ArchiveItem> List(string prefix) =>
    [
        .. _files.Where(named => IsIn(named.Key, prefix) && !Unlisted.Contains(named.Value.File))
            .Select(static named => new ArchiveItem(named.Key, named.Value.Bytes.Length)),
        .. _marks.Where(mark => IsIn(mark, prefix)).Select(static mark => new ArchiveItem(mark, 0)),
    ];

    public Stream Open(string name) =>
        _files.TryGetValue(name, out (ArchiveFile, byte[] Bytes) stored)
            ? new MemoryStream(OnRead?.Invoke(stored.Bytes) ?? stored.Bytes)
            : throw new FileNotFoundException(name);

    public IArchiveUpload Create(string name)
    {
        if (!IsFull) return new Upload(this, name);
        AddEmpty($"{name}{ArchiveFile.PartialMark}1");
        throw new IOException("The archive is full.");
    }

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
        // The marker files that identify monthly backups are not passed on to the copy. A marker says that a backup is kept without its log, and the
        // copy has every log file.
        if (name.EndsWith(ArchiveFile.MonthlyMark, StringComparison.Ordinal))
        {
            _marks.Add(name);
            return;
        }

        byte[] stored = OnWrite?.Invoke(bytes) ?? bytes;
        _files[name] = (ArchiveFile.TryParse(name, stored.Length) ?? throw new InvalidDataException($"No listing would show {name}."), stored);
        _ = stored == bytes ? _corrupted.Remove(name) : _corrupted.Add(name);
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
