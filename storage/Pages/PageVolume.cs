using System.Collections.Concurrent;
using DEngine.Core.Persistence;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Storage.Pages;

/// <summary>
/// The values of one state. A put keeps its value in memory, as the store in memory does. The writer notes which versions come and go, and hands the notes to the
/// snapshots' thread with each capture, so that thread sees exactly the captured state and neither needs a lock.
/// </summary>
internal sealed class PageVolume(PageFiles files) : IValueStore
{
    /// <summary>By <see cref="PagePlace.Key"/>, also those that only readers still need.</summary>
    private readonly ConcurrentDictionary<int, Page> _byKey = new();
    private readonly ConcurrentDictionary<KeyValueRecord, Page> _lost = new();
    private readonly Queue<(KeyValueRecord Record, ulong Digest)> _unwritten = new();
    private volatile bool _mayHaveLost;
    private volatile bool _wantsSave;
    private long _diskBytes;
    private int _users = 1;

    public ValueCache Cache { get; } = new(files.Options.CacheBytes);

    /// <summary>The writer's, since the last capture.</summary>
    public VersionNotes Notes { get; private set; } = new();

    /// <summary>In the order of their changes. The snapshots' thread.</summary>
    public List<Page> Pages { get; } = [];

    /// <summary>Of the versions that the snapshots' thread has notes of, and has not written.</summary>
    public long UnwrittenBytes { get; private set; }

    /// <summary>Of its pages, as of the last save. Any thread.</summary>
    public long DiskBytes
    {
        get => Volatile.Read(ref _diskBytes);
        set => Volatile.Write(ref _diskBytes, value);
    }

    /// <summary>Pages wait to be cleaned, written again or named. Any thread.</summary>
    public bool WantsSave
    {
        get => _wantsSave;
        set => _wantsSave = value;
    }

    /// <summary>Any thread.</summary>
    public string? Damage => _mayHaveLost ? _lost.Select(static lost => lost.Value.Damage).FirstOrDefault() : null;

    /// <summary>Any thread.</summary>
    public IEnumerable<KeyValueRecord> Lost => _lost.Select(static lost => lost.Key);

    /// <summary>What a new page holds.</summary>
    public long PageBytes => Math.Clamp(DiskBytes / 512, files.Options.PageBytes, 8L * files.Options.PageBytes);

    public ReadOnlyMemory<byte> Keep(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, ulong digest, ReadOnlyMemory<byte> payload) =>
        MemoryValues.Instance.Keep(key, value, digest, value.Length > KeyValueRecord.ResidentBytesMax ? payload : default);

    public void OnKept(KeyValueRecord record, ulong digest)
    {
        if (record.Place == PagePlace.Unwritten) Notes.Keep(record, digest);
    }

    public ulong Release(KeyValueRecord record)
    {
        OnDropped(record);
        if (_mayHaveLost) _lost.TryRemove(record, out _);
        return record.Digest();
    }

    public void OnDropped(KeyValueRecord tombstone) => Notes.Drop(tombstone);

    public int LengthOf(KeyValueRecord record) => record.ValueLength;

    public KeyValueRecord Load(KeyValueRecord record)
    {
        if (record.TryCopy() is { } resident) return resident;
        ulong digest = record.Digest();
        byte[] bytes = Read(record, digest);
        record.Reside(bytes);
        Cache.Add(record, digest);
        return record.CopyWith(bytes);
    }

    public KeyValueRecord LoadOnce(KeyValueRecord record) => record.TryCopy() ?? record.CopyWith(Read(record, record.Digest()));

    /// <summary>For the scrub: whether the file has a value as it was written, or memory still has it.</summary>
    public bool TryVerify(Page page, KeyValueRecord record, IPageReads reads)
    {
        // Readers may still have a file open that has lost its name.
        if (IsIn(reads) || IsIn(files.Reads))
        {
            if (_mayHaveLost) _lost.TryRemove(record, out _);
            return true;
        }

        if (record.TryCopy() is not null) return true;
        Lose(record, page);
        return false;

        bool IsIn(IPageReads source) => PageReader.ReadValue(source, page, PagePlace.Of(record).Offset, record, record.Digest()) is not null;
    }

    public bool HasLostIn(Page page) => _mayHaveLost && _lost.Any(lost => lost.Value == page);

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
        foreach ((KeyValueRecord Record, ulong Digest) kept in notes.Kept) _unwritten.Enqueue(kept);
        UnwrittenBytes += notes.KeptBytes;
        foreach (KeyValueRecord record in notes.Dropped)
        {
            if (record.Place == PagePlace.Unwritten) (record.Place, UnwrittenBytes) = (PagePlace.Dropped, UnwrittenBytes - Page.BytesOf(record));
            else Unplace(record);
        }

        // A reader of an older state may have met the damage after the version's release.
        foreach ((KeyValueRecord record, Page page) in _lost)
        {
            if (PagePlace.Of(record) is var place && (place.Key != PagePlace.KeyOf(page.Number) || page.Records[place.Slot] != record)) _lost.TryRemove(record, out _);
        }
    }

    /// <summary>Writes the oldest versions that are in no page. False: there are none.</summary>
    /// <exception cref="StateDivergedException">A version is not what it was when it was made.</exception>
    public bool TryWriteNext()
    {
        while (_unwritten.TryPeek(out (KeyValueRecord Record, ulong Digest) oldest) && oldest.Record.Place == PagePlace.Dropped) _unwritten.Dequeue();
        List<(KeyValueRecord Record, ulong Digest)> versions = [];
        (int taken, long bytes, long bytesMax) = (0, 0, PageBytes);
        foreach ((KeyValueRecord Record, ulong Digest) version in _unwritten)
        {
            if (bytes >= bytesMax || versions.Count == PagePlace.SlotsMax) break;
            taken++;
            if (version.Record.Place == PagePlace.Dropped) continue;
            versions.Add(version);
            bytes += Page.BytesOf(version.Record);
        }

        if (versions.Count == 0) return false;
        Write(Pages.Count, versions.ConvertAll(static version => version.Record), slot => Verified(versions[slot].Record, versions[slot].Digest));
        for (UnwrittenBytes -= bytes; taken > 0; taken--) _unwritten.Dequeue();
        foreach ((KeyValueRecord record, ulong digest) in versions)
        {
            if (record.ValueLength > KeyValueRecord.ResidentBytesMax) Cache.Add(record, digest);
        }

        return true;
    }

    /// <summary>Moves versions into a new page at a position among the others.</summary>
    /// <exception cref="StorageDamagedException">One cannot be read, and none has moved.</exception>
    public void Move(int position, List<KeyValueRecord> records) => Write(position, records, slot => (LoadOnce(records[slot]), records[slot].Digest()));

    /// <summary>A page of the checkpoint that the state is built from.</summary>
    public void Adopt(Page page) => Insert(Pages.Count, page);

    /// <summary>Gives up the pages in which nothing is alive.</summary>
    public void RetireEmpty()
    {
        files.Retire(Pages.FindAll(static page => page.LiveCount == 0), page => _byKey.TryRemove(PagePlace.KeyOf(page.Number), out _));
        Pages.RemoveAll(static page => page.LiveCount == 0);
        DiskBytes = Pages.Sum(static page => page.Head.FileBytes);
    }

    public void RetireAll() => files.Retire(Pages, static _ => { });

#pragma warning disable RS0030 // The loop may replace a state that the snapshots' thread is saving.
    /// <summary>Before a save, which ends with <see cref="Close"/>.</summary>
    public void Use() => Interlocked.Increment(ref _users);

    /// <summary>Any thread.</summary>
    public void Close()
    {
        if (Interlocked.Decrement(ref _users) == 0) files.OnClosed(this);
    }
#pragma warning restore RS0030

    /// <summary>Every new version passes by, so this is where memory that has changed by itself is found out.</summary>
    private static (KeyValueRecord Record, ulong Digest) Verified(KeyValueRecord record, ulong digest) =>
        record.Digest() is var found && found == digest ? (record, digest) : throw StateDivergedException.InMemory(digest, found);

    private void Write(int position, List<KeyValueRecord> records, Func<int, (KeyValueRecord Record, ulong Digest)> whole)
    {
        long number;
        do number = files.NextNumber();
        while (PagePlace.KeyOf(number) is var key && (key == 0 || _byKey.ContainsKey(key)));
        var page = new Page(files.Writer.Write(number, records.Count, whole), records.Count);
        Insert(position, page);
        long offset = 0;
        for (int slot = 0; slot < records.Count; offset += PageWriter.StoredBytesOf(records[slot++].ValueLength))
        {
            if (records[slot].Place != PagePlace.Unwritten) Unplace(records[slot]);
            page.Add(slot, offset, records[slot]);
        }
    }

    private void Insert(int position, Page page)
    {
        files.Hold(page.Number);
        _byKey[PagePlace.KeyOf(page.Number)] = page;
        Pages.Insert(position, page);
        DiskBytes += page.Head.FileBytes;
    }

    private void Unplace(KeyValueRecord record)
    {
        PagePlace place = PagePlace.Of(record);
        _byKey[place.Key].Remove(place.Slot);
    }

    private byte[] Read(KeyValueRecord record, ulong digest)
    {
        PagePlace place = PagePlace.Of(record);
        Page page = _byKey[place.Key];
        byte[]? bytes = PageReader.ReadValue(files.Reads, page, place.Offset, record, digest);
        if (bytes is null) throw new StorageDamagedException(Lose(record, page));
        if (page.IsFlawed && !HasLostIn(page)) WantsSave = true;
        if (_mayHaveLost) _lost.TryRemove(record, out _);
        return bytes;
    }

    private string Lose(KeyValueRecord record, Page page)
    {
        // The next checkpoint notes it; and the next read opens the file anew, which an operator may have put back.
        if (page.Damage is null) WantsSave = true;
        files.Reads.Close(page.Number);
        string damage = page.Damage = $"{PageName.Of(page.Number)} is missing, or damaged at offset {PagePlace.Of(record).Offset}, where a value of revision {record.ModifyRevision} lies";
        _lost[record] = page;
        _mayHaveLost = true;
        return damage;
    }
}

/// <summary>The versions that have come and gone between two captures.</summary>
internal sealed class VersionNotes
{
    public List<(KeyValueRecord Record, ulong Digest)> Kept { get; } = [];

    public List<KeyValueRecord> Dropped { get; } = [];

    public long KeptBytes { get; private set; }

    public long DroppedBytes { get; private set; }

    public void Keep(KeyValueRecord record, ulong digest)
    {
        Kept.Add((record, digest));
        KeptBytes += Page.BytesOf(record);
    }

    public void Drop(KeyValueRecord record)
    {
        Dropped.Add(record);
        DroppedBytes += Page.BytesOf(record);
    }
}
