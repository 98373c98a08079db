using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Primitives;

namespace DEngine.Storage.Pages;

/// <summary>The versions that the snapshots' thread has notes of, and has not written. Their addresses follow those of all pages, without a gap.</summary>
internal sealed class UnwrittenVersions
{
    /// <summary>By distance from the first address, the note of a version; the default: it has died meanwhile.</summary>
    private readonly List<NewVersion> _versions = [];

    /// <summary>Of the last capture, which has every one of them that is alive.</summary>
    private SlabTable _rows = SlabTable.Empty;

    private long _firstAddress;

    public long Bytes { get; private set; }

    public void Add(VersionNotes notes, SlabTable rows)
    {
        if (_versions.Count == 0) _firstAddress = notes.FirstAddress;
        long nextAddress = _firstAddress + _versions.Count;
        Invariant.Holds(notes.Kept.Count == 0 || notes.FirstAddress == nextAddress, "no capture's notes are skipped (K7)", notes.FirstAddress, nextAddress);
        _versions.AddRange(notes.Kept);
        (Bytes, _rows) = (Bytes + notes.KeptBytes, rows);
    }

    /// <returns>False: the version has been written.</returns>
    public bool TryDrop(long address, long bytes)
    {
        if (_versions.Count == 0 || address < _firstAddress) return false;
        (_versions[(int)(address - _firstAddress)], Bytes) = (default, Bytes - bytes);
        return true;
    }

    /// <summary>Counts the oldest that are alive, enough for a page.</summary>
    /// <returns>With the address of the first live one that is left.</returns>
    public (int Count, long EndAddress) Measure(long bytesMax)
    {
        (int count, int at) = (0, 0);
        for (; at < _versions.Count; at++)
        {
            if (_versions[at].Bytes == 0) continue;
            if (bytesMax <= 0 || count == Page.SlotsMax) break;
            (count, bytesMax) = (count + 1, bytesMax - _versions[at].Bytes);
        }

        return (count, _firstAddress + at);
    }

    /// <summary>The live versions before an address. Every new version passes by, so this is where memory that has changed by itself is found out.</summary>
    /// <exception cref="StateDivergedException">A version is not what it was when it was made.</exception>
    public IEnumerable<LoadedRow> Before(long endAddress)
    {
        Slab? slab = null;
        for (long address = _firstAddress; address < endAddress; address++)
        {
            if (_versions[(int)(address - _firstAddress)] is not { Bytes: > 0, Check: var check }) continue;
            Row row = slab?.SlotOf(address) is >= 0 and int slot ? slab.RowAt(slot, address) : _rows[address];
            slab = row.Slab;
            _ = row.TryGetValue(out ReadOnlyMemory<byte> value);
            ulong found = row.Facts.Digest(row.KeyBytes, value.Span);
            if ((uint)found != check || (row.HasLongValue && row.Digest != found)) throw StateDivergedException.InMemory(row.HasLongValue ? row.Digest : check, found);
            yield return new LoadedRow(row, value);
        }
    }

    /// <param name="endAddress">From the last <see cref="Measure"/>.</param>
    /// <param name="bytes">Of the page that has them.</param>
    public void OnWritten(long endAddress, long bytes)
    {
        _versions.RemoveRange(0, (int)(endAddress - _firstAddress));
        (_firstAddress, Bytes) = (endAddress, Bytes - bytes);
        Invariant.Holds(_versions.Count > 0 || Bytes == 0, "each unwritten version has died or is in a page (K7)", Bytes, endAddress);
        if (_versions.Count == 0) _rows = SlabTable.Empty;
    }
}

/// <summary>The note of a version that is not written yet.</summary>
/// <param name="Check">Half of its digest. A row with a short value has no digest of its own.</param>
/// <param name="Bytes">See <see cref="Page.BytesOf(in Row)"/>; above 0.</param>
internal readonly record struct NewVersion(uint Check, uint Bytes);

/// <summary>The versions that have come and gone between two captures.</summary>
/// <param name="expectedCount">Of new versions.</param>
internal sealed class VersionNotes(int expectedCount)
{
    /// <summary>Of the first new version.</summary>
    public long FirstAddress { get; private set; }

    public List<NewVersion> Kept { get; } = new(expectedCount);

    public List<(long Address, long Bytes)> Dropped { get; } = [];

    public long KeptBytes { get; private set; }

    public long DroppedBytes { get; private set; }

    public void Keep(long address, in NewRow row)
    {
        if (Kept.Count == 0) FirstAddress = address;
        long bytes = Page.BytesOf(row.Key.Length, row.ValueLength);
        Kept.Add(new NewVersion((uint)row.Digest, (uint)bytes));
        KeptBytes += bytes;
    }

    public void Drop(in Row row)
    {
        Dropped.Add((row.Address, Page.BytesOf(row)));
        DroppedBytes += Page.BytesOf(row);
    }
}
