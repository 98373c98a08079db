using DEngine.Core.Persistence;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Primitives;

namespace DEngine.Storage.Pages;

/// <summary>
/// Holds the values of one state of a paged store. A put leaves its value in a slab, as in the in-memory store. The writer (the event loop) keeps notes,
/// which list the versions that it adds and drops, and hands them to the snapshot thread with each capture. That thread therefore sees exactly the captured
/// state, and neither thread needs a lock.
/// </summary>
internal sealed class PageVolume : IValueStore
{
    private readonly PageFiles _files;
    private readonly PageList _pages;
    private readonly UnwrittenVersions _unwritten = new();
    private volatile bool _wantsSave;
    private long _diskBytes;
    private int _users = 1;

    public PageVolume(PageFiles files) => (_files, _pages, Cache) = (files, new PageList(files), new ValueCache(files.Options.CacheBytes));

    public ValueLocation Place => ValueLocation.SlabsUntilEvicted;

    public long RecentBytesMax => _files.Options.CacheBytes / 2;

    public ValueCache Cache { get; }

    public LostValues Lost { get; } = new();

    public FailedReads Failed { get; } = new();

    /// <summary>The writer's notes since the last capture.</summary>
    public VersionNotes Notes { get; private set; } = new(0);

    /// <summary>The pages, in the order of their changes.</summary>
    public IReadOnlyList<Page> Pages => _pages.All;

    /// <summary>The size of the versions that the snapshot thread has notes for and has not written yet.</summary>
    public long UnwrittenBytes => _unwritten.Bytes;

    /// <summary>The size of the volume's pages, as of the last save. Thread-safe.</summary>
    public long DiskBytes
    {
        get => Volatile.Read(ref _diskBytes);
        private set => Volatile.Write(ref _diskBytes, value);
    }

    /// <summary>Whether pages are waiting to be cleaned, rewritten or listed in a checkpoint. Thread-safe.</summary>
    public bool WantsSave
    {
        get => _wantsSave;
        set => _wantsSave = value;
    }

    /// <summary>The address after the last slot of the checkpoint that the state was built from.</summary>
    public long AdoptedEndAddress { get; private set; } = 1;

    /// <summary>The size of a new page.</summary>
    public long PageBytes => _files.Options.PageBytesFor(DiskBytes);

    public void OnAdded(long address, in NewRow row) => Notes.Keep(address, row);

    public void OnDropped(in Row row)
    {
        Notes.Drop(row);
        Lost.Remove(row);
        Failed.Remove(row);
    }

    public ReadOnlyMemory<byte>? FindInMemory(in Row row) =>
        row.TryGetValue(out ReadOnlyMemory<byte> value) || Cache.TryFind(row.Address, out value) ? value : Lost.FindRepaired(row.Address);

    public ReadOnlyMemory<byte> Load(in Row row)
    {
        if (FindInMemory(row) is { } resident) return resident;
        ReadOnlyMemory<byte> value = Read(row);
        Cache.AddRead(row.Address, value);
        return value;
    }

    public ReadOnlyMemory<byte> LoadOnce(in Row row) => FindInMemory(row) ?? Read(row);

    /// <summary>Verifies a value for the scrub. Returns false if a long value is wrong or missing in the file, and memory does not have it either.</summary>
    public bool TryVerify(Page page, Row record, IPageReads reads) => TryVerify(page, record, reads, out _);

    /// <summary>Verifies a value like the other overload, and also provides the error if the read failed with an I/O error.</summary>
    public bool TryVerify(Page page, Row record, IPageReads reads, out string? rejection)
    {
        rejection = null;
        try
        {
            // Readers may still have a file open that has been deleted or renamed.
            if (IsIn(reads) || (reads != _files.Reads && IsIn(_files.Reads)))
            {
                Lost.Remove(record);
                return true;
            }
        }
        catch (StorageDamagedException failure) when (failure.IsReadFailure)
        {
            // Nothing has been learned about the value, and a recheck follows.
            rejection = failure.Message;
            return true;
        }

        if (FindInMemory(record) is not null) return true;
        Lose(record, page);
        return false;

        bool IsIn(IPageReads source) => ReadFrom(source, page, page.SlotOf(record.Address), record) is not null;
    }

    /// <summary>Handles a value whose reads keep failing. It is repaired like a corrupted value: from memory if it is there, and otherwise by a peer.</summary>
    public void LoseUnreadable(in Row record, Page page, string error)
    {
        if (FindInMemory(record) is not { } value)
        {
            _ = Lose(record, page, $"{error} The error persists at {PlaceOf(record, page)}");
            return;
        }

        Lost.AddRepaired(record, page, value.Span);
        Failed.Remove(record);
    }

    public bool HasLostIn(Page page) => Lost.HasLostIn(page);

    /// <summary>Returns the notes since the last capture, and starts new ones. Call it on the writer's thread, at a capture.</summary>
    public VersionNotes TakeNotes()
    {
        VersionNotes taken = Notes;
        Notes = new VersionNotes(taken.Kept.Count);
        return taken;
    }

    /// <summary>Updates the pages to the state at which the notes were taken, except for the versions that remain to be written.</summary>
    /// <param name="notes">The notes that <see cref="TakeNotes"/> returned.</param>
    /// <param name="rows">The rows of that state.</param>
    public void Apply(VersionNotes notes, SlabTable rows)
    {
        _unwritten.Add(notes, rows);
        foreach ((long address, long bytes) in notes.Dropped)
        {
            if (!_unwritten.TryDrop(address, bytes)) PageOf(address, out int slot).Remove(slot, bytes);
        }

        Lost.KeepOnly(Pages);
        _pages.RetireEmpty();
        CountDisk();
    }

    /// <summary>Writes the oldest versions that are not in a page yet. Returns false if there are none.</summary>
    /// <exception cref="StateDivergedException">A version has changed since it was created.</exception>
    public bool TryWriteNext()
    {
        (int count, long endAddress) = _unwritten.Measure(PageBytes);
        Page? page = count == 0 ? null : _files.Writer.Write(_files.NextNumber(), count, _unwritten.Before(endAddress));
        _unwritten.OnWritten(endAddress, page?.Bytes ?? 0);
        if (page is null) return false;
        Append(page);
        Cache.AddWritten(page, endAddress);
        return true;
    }

    /// <summary>Moves the live versions of some pages into a new page.</summary>
    /// <param name="neighbours">The adjacent pages, in order.</param>
    /// <param name="alive">Their live versions, in order.</param>
    /// <exception cref="StorageDamagedException">A version cannot be read. No version has been moved.</exception>
    public void Merge(List<Page> neighbours, IEnumerable<Row> alive)
    {
        Page merged =
            _files.Writer.Write(_files.NextNumber(), neighbours.Sum(static page => page.LiveCount), alive.Select(row => new LoadedRow(row, LoadOnce(row))));
        _pages.Replace(neighbours, merged);
        Lost.KeepOnly(Pages);
        CountDisk();
    }

    /// <summary>Adopts the next page of the checkpoint that the state is built from.</summary>
    /// <returns>The live versions in the page.</returns>
    /// <exception cref="StorageDamagedException">The page is missing, or its summary is corrupted.</exception>
    public IEnumerable<Row> Adopt(ListedPage listed)
    {
        (Page page, IEnumerable<Row> alive) = PageReader.Open(_files.Reads, listed, AdoptedEndAddress);
        AdoptedEndAddress += page.Slots;
        Append(page);
        return alive;
    }

    public void RetireAll() => _pages.RetireAll();

#pragma warning disable RS0030 // The event loop may replace a state that the snapshot thread is saving.
    /// <summary>Adds a user of the volume. Call it before a save, which ends with <see cref="Close"/>.</summary>
    public void Use() => Interlocked.Increment(ref _users);

    /// <summary>Removes a user of the volume, and closes the volume after the last one. Thread-safe.</summary>
    public void Close()
    {
        if (Interlocked.Decrement(ref _users) == 0) _files.OnClosed(this);
    }
#pragma warning restore RS0030

    private static string PlaceOf(in Row record, Page page) =>
        $"offset {page.OffsetOf(page.SlotOf(record.Address))}, which contains a value of revision {record.ModifyRevision}";

    private void Append(Page page)
    {
        _pages.Add(page);
        DiskBytes += page.Head.FileBytes;
    }

    private void CountDisk() => DiskBytes = Pages.Sum(static page => page.Head.FileBytes);

    private Page PageOf(long address, out int slot)
    {
        Page? page = _pages.Find(address, out slot);
        Invariant.Holds(page is not null, "a page outlives the readers of its versions (K7)");
        return page;
    }

    private ReadOnlyMemory<byte> Read(in Row record)
    {
        Page page = PageOf(record.Address, out int slot);
        ReadOnlyMemory<byte> bytes = ReadFrom(_files.Reads, page, slot, record) ?? throw new StorageDamagedException(Lose(record, page));
        if (page.IsCorrupted && !HasLostIn(page)) WantsSave = true;
        Lost.Remove(record);
        return bytes;
    }

    private ReadOnlyMemory<byte>? ReadFrom(IPageReads reads, Page page, int slot, in Row record)
    {
        try
        {
            ReadOnlyMemory<byte>? value = PageReader.ReadValue(reads, page, slot, record);
            Failed.Remove(record);
            return value;
        }
        catch (StorageDamagedException failure) when (failure.IsReadFailure)
        {
            Failed.Add(new FailedRead(page, record, failure.Message));
            throw;
        }
    }

    private string Lose(in Row record, Page page) => Lose(record, page, $"{PageName.Of(page.Number)} is missing, or is corrupted at {PlaceOf(record, page)}");

    private string Lose(in Row record, Page page, string corruption)
    {
        // Request a save for the page's first lost value, so that a checkpoint records the corruption. A reader of an older state may report a version
        // here that has since been dropped, and that save also removes it from the lost values.
        bool isNews = !HasLostIn(page);

        // The next read reopens the file, which an operator may have restored.
        _files.Reads.Close(page.Number);
        Lost.Add(record, page, corruption);
        if (isNews) WantsSave = true;
        return corruption;
    }
}
