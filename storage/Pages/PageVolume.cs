using DEngine.Core.Persistence;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Primitives;

namespace DEngine.Storage.Pages;

/// <summary>
/// The values of one state. A put keeps its value in memory, as the store in memory does. The writer notes which versions come and go, and hands the notes to the
/// snapshots' thread with each capture, so that thread sees exactly the captured state and neither needs a lock.
/// </summary>
internal sealed class PageVolume : IValueStore
{
    private readonly PageFiles _files;
    private readonly PageList _pages;
    private readonly UnwrittenVersions _unwritten = new();
    private volatile bool _wantsSave;
    private long _nextAddress = 1;
    private long _diskBytes;
    private int _users = 1;

    public PageVolume(PageFiles files)
    {
        (_files, _pages) = (files, new PageList(files));
        Cache = new ValueCache(_pages, files.Options.CacheBytes);
    }

    public ValueCache Cache { get; }

    public LostValues Lost { get; } = new();

    /// <summary>The writer's, since the last capture.</summary>
    public VersionNotes Notes { get; private set; } = new();

    /// <summary>In the order of their changes.</summary>
    public IReadOnlyList<Page> Pages => _pages.All;

    /// <summary>Of the versions that the snapshots' thread has notes of, and has not written.</summary>
    public long UnwrittenBytes => _unwritten.Bytes;

    /// <summary>Of its pages, as of the last save. Any thread.</summary>
    public long DiskBytes
    {
        get => Volatile.Read(ref _diskBytes);
        private set => Volatile.Write(ref _diskBytes, value);
    }

    /// <summary>Pages wait to be cleaned, written again or named. Any thread.</summary>
    public bool WantsSave
    {
        get => _wantsSave;
        set => _wantsSave = value;
    }

    /// <summary>What a new page holds.</summary>
    public long PageBytes => Math.Clamp(DiskBytes / 512, _files.Options.PageBytes, 8L * _files.Options.PageBytes);

    public ReadOnlyMemory<byte> Keep(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, ulong digest, ReadOnlyMemory<byte> payload) =>
        MemoryValues.Instance.Keep(key, value, digest, value.Length > KeyValueRecord.ResidentBytesMax ? payload : default);

    public void OnKept(KeyValueRecord record, ulong digest)
    {
        // One that has an address comes from a page.
        if (record.Address != 0) return;
        (record.Address, record.KeptDigest) = (_nextAddress++, digest);
        Notes.Keep(record);
    }

    public ulong Release(KeyValueRecord record)
    {
        OnDropped(record);
        Lost.Remove(record);
        return record.Digest();
    }

    public void OnDropped(KeyValueRecord tombstone) => Notes.Drop(tombstone);

    public int LengthOf(KeyValueRecord record) => record.ValueLength;

    /// <summary>A mended value comes first, for the cache may name a record that has been evicted.</summary>
    public KeyValueRecord? FindCached(KeyValueRecord record) => Lost.FindMended(record.Address) ?? Cache.Find(record.Address);

    public KeyValueRecord Load(KeyValueRecord record)
    {
        if (InMemory(record) is { } resident) return resident;
        byte[] bytes = Read(record, record.Digest());
        record.Reside(bytes);
        Cache.Add(record);
        return record.CopyWith(bytes);
    }

    public KeyValueRecord LoadOnce(KeyValueRecord record) => InMemory(record) ?? record.CopyWith(Read(record, record.Digest()));

    /// <summary>For the scrub: false if a long value is wrong or missing in the file, and memory does not have it either.</summary>
    public bool TryVerify(Page page, KeyValueRecord record, IPageReads reads)
    {
        try
        {
            // Readers may still have a file open that has lost its name.
            if (IsIn(reads) || IsIn(_files.Reads))
            {
                Lost.Remove(record);
                return true;
            }
        }
        catch (StorageDamagedException failure) when (failure.IsReadFailure)
        {
            // Nothing has been learned about the value.
            return true;
        }

        if (InMemory(record) is not null) return true;
        Lose(record, page);
        return false;

        bool IsIn(IPageReads source) => PageReader.ReadValue(source, page, page.OffsetOf(page.SlotOf(record.Address)), record, record.Digest()) is not null;
    }

    public bool HasLostIn(Page page) => Lost.HasLostIn(page);

    /// <summary>The writer's thread, at a capture.</summary>
    public VersionNotes TakeNotes()
    {
        VersionNotes taken = Notes;
        Notes = new VersionNotes();
        return taken;
    }

    /// <summary>Brings the pages up to the state at which the notes were taken, but for what is still to be written.</summary>
    public void Apply(VersionNotes notes)
    {
        _unwritten.Add(notes);
        foreach ((long address, long bytes) in notes.Dropped)
        {
            if (!_unwritten.TryDrop(address, bytes)) PageOf(address, out int slot).Remove(slot, bytes);
        }

        Lost.KeepOnly(Pages);
        _pages.RetireEmpty();
        CountDisk();
    }

    /// <summary>Writes the oldest versions that are in no page. False: there are none.</summary>
    /// <exception cref="StateDivergedException">A version is not what it was when it was made.</exception>
    public bool TryWriteNext()
    {
        if (_unwritten.Peek(PageBytes) is not [_, ..] versions) return false;
        Page page = _files.Writer.Write(_files.NextNumber(), versions.Count, Verified(versions));
        Append(page);
        _unwritten.OnWritten(page);
        Cache.Add(page, versions);
        return true;
    }

    /// <summary>Moves what is alive in some pages into a new one.</summary>
    /// <param name="neighbours">In order.</param>
    /// <param name="alive">Their versions, in order.</param>
    /// <exception cref="StorageDamagedException">One cannot be read, and none has moved.</exception>
    public void Merge(List<Page> neighbours, IEnumerable<KeyValueRecord> alive)
    {
        Page merged = _files.Writer.Write(_files.NextNumber(), neighbours.Sum(static page => page.LiveCount), alive.Select(record =>
        {
            KeyValueRecord whole = LoadOnce(record);
            whole.Address = record.Address;
            return (whole, record.Digest());
        }));
        for (int slot = 0; slot < merged.Slots; slot++) merged.SetCached(slot, Cache.Find(merged.AddressOf(slot)));
        _pages.Replace(neighbours, merged);
        Lost.KeepOnly(Pages);
        CountDisk();
    }

    /// <summary>Takes the next page of the checkpoint that the state is built from.</summary>
    /// <returns>The versions that are alive in it.</returns>
    /// <exception cref="StorageDamagedException">The page is missing, or its summary is damaged.</exception>
    public List<KeyValueRecord> Adopt(ListedPage listed)
    {
        (Page page, List<KeyValueRecord> alive) = PageReader.Open(_files.Reads, listed, _nextAddress);
        _nextAddress += page.Slots;
        Append(page);
        return alive;
    }

    public void RetireAll() => _pages.RetireAll();

#pragma warning disable RS0030 // The loop may replace a state that the snapshots' thread is saving.
    /// <summary>Before a save, which ends with <see cref="Close"/>.</summary>
    public void Use() => Interlocked.Increment(ref _users);

    /// <summary>Any thread.</summary>
    public void Close()
    {
        if (Interlocked.Decrement(ref _users) == 0) _files.OnClosed(this);
    }
#pragma warning restore RS0030

    /// <summary>Every new version passes by, so this is where memory that has changed by itself is found out.</summary>
    private static IEnumerable<(KeyValueRecord Record, ulong Digest)> Verified(List<KeyValueRecord> versions)
    {
        const int BytesAhead = 4, FieldsAhead = 2 * BytesAhead;
        for (int at = 0; at < versions.Count; at++)
        {
            if (at + FieldsAhead < versions.Count) KeyValueRecord.PrefetchFields(versions[at + FieldsAhead]);
            if (at + BytesAhead < versions.Count) versions[at + BytesAhead].PrefetchBytes();
            KeyValueRecord record = versions[at];
            yield return record.Digest() is var found && found == record.KeptDigest ? (record, found) : throw StateDivergedException.InMemory(record.KeptDigest, found);
        }
    }

    private KeyValueRecord? InMemory(KeyValueRecord record) => record.TryCopy() ?? FindCached(record)?.TryCopy();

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

    private byte[] Read(KeyValueRecord record, ulong digest)
    {
        Page page = PageOf(record.Address, out int slot);
        byte[] bytes = PageReader.ReadValue(_files.Reads, page, page.OffsetOf(slot), record, digest) ?? throw new StorageDamagedException(Lose(record, page));
        if (page.IsFlawed && !HasLostIn(page)) WantsSave = true;
        Lost.Remove(record);
        return bytes;
    }

    private string Lose(KeyValueRecord record, Page page)
    {
        // The next checkpoint notes the damage. It also forgets a version that has died meanwhile, which a reader of an older state may report here.
        bool isNews = !HasLostIn(page);

        // The next read opens the file anew, which an operator may have put back.
        _files.Reads.Close(page.Number);
        string damage =
            $"{PageName.Of(page.Number)} is missing, or damaged at offset {page.OffsetOf(page.SlotOf(record.Address))}, where a value of revision {record.ModifyRevision} lies";
        Lost.Add(record, page, damage);
        if (isNews) WantsSave = true;
        return damage;
    }
}
