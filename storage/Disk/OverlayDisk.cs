namespace DEngine.Storage.Disk;

/// <summary>A copy of some files of a directory that takes no space until they are written to. The original files never change. One thread at a time.</summary>
/// <param name="original">Only read. Stays the caller's.</param>
/// <param name="names">Its files that are part of the copy.</param>
/// <param name="own">Gets the new files and the changed ones, and has none of those names. Stays the caller's.</param>
internal sealed class OverlayDisk(IDisk original, IEnumerable<string> names, IDisk own) : IDisk
{
    private const int CopyBytes = 64 << 10;

    /// <summary>The files that are still read from the original, by their present names.</summary>
    private readonly Dictionary<string, Loan> _loans = names.ToDictionary(static name => name, static name => new Loan(name) { Name = name }, StringComparer.Ordinal);

    public long FreeBytes => own.FreeBytes;

    /// <summary>The name of the original file that has this file's bytes; null: the file is new, or has been written to.</summary>
    public string? OriginalOf(string name) => _loans.GetValueOrDefault(name)?.Original;

    public IDiskFile Create(string name) => _loans.ContainsKey(name) ? throw new IOException($"The file {name} exists already.") : own.Create(name);

    public IDiskFile Open(string name) => _loans.TryGetValue(name, out Loan? loan) ? new BorrowedFile(this, loan, original.Open(loan.Original)) : own.Open(name);

    public bool Exists(string name) => _loans.ContainsKey(name) || own.Exists(name);

    public void Rename(string oldName, string newName)
    {
        if (_loans.Remove(oldName, out Loan? loan))
        {
            Delete(newName);
            (_loans[newName], loan.Name) = (loan, newName);
            return;
        }

        own.Rename(oldName, newName);
        Forget(newName);
    }

    public void Delete(string name)
    {
        Forget(name);
        own.Delete(name);
    }

    public IReadOnlyList<string> List() => [.. _loans.Keys.Concat(own.List()).Order(StringComparer.Ordinal)];

    public void SyncDirectory() => own.SyncDirectory();

    public void Dispose()
    {
        // Both disks stay the caller's.
    }

    private void Forget(string name)
    {
        if (_loans.Remove(name, out Loan? loan)) loan.Name = null;
    }

    private IDiskFile Copy(Loan loan, IDiskFile source)
    {
        string name = loan.Name ?? throw new IOException($"The file {loan.Original} is written to after its deletion.");
        IDiskFile copy = own.Create(name);
        try
        {
            byte[] buffer = new byte[CopyBytes];
            long offset = 0;
            for (int count; (count = source.Read(offset, buffer)) > 0; offset += count) copy.Write(offset, buffer.AsSpan(0, count));
        }
        catch (IOException)
        {
            copy.Dispose();
            own.Delete(name);
            throw;
        }

        _loans.Remove(name);
        return copy;
    }

    /// <summary>What the open handles of one original file share.</summary>
    private sealed class Loan(string original)
    {
        public string Original => original;

        /// <summary>Null: it has been deleted.</summary>
        public string? Name { get; set; }

        /// <summary>Null: no handle has written to it.</summary>
        public IDiskFile? Copy { get; set; }

        public int Handles { get; set; }
    }

    private sealed class BorrowedFile : IDiskFile
    {
        private readonly OverlayDisk _disk;
        private readonly Loan _loan;
        private readonly IDiskFile _source;
        private bool _isDisposed;

        public BorrowedFile(OverlayDisk disk, Loan loan, IDiskFile source)
        {
            (_disk, _loan, _source) = (disk, loan, source);
            loan.Handles++;
        }

        public long Length => (_loan.Copy ?? _source).Length;

        private IDiskFile Writable => _loan.Copy ??= _disk.Copy(_loan, _source);

        public int Read(long offset, Span<byte> buffer) => (_loan.Copy ?? _source).Read(offset, buffer);

        public void Write(long offset, ReadOnlySpan<byte> bytes) => Writable.Write(offset, bytes);

        public void SetLength(long length) => Writable.SetLength(length);

        public void Sync() => _loan.Copy?.Sync();

        public void Dispose()
        {
            if (_isDisposed) return;
            _isDisposed = true;
            _source.Dispose();
            if (--_loan.Handles == 0) _loan.Copy?.Dispose();
        }
    }
}
