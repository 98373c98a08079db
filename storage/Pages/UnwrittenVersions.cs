using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Primitives;

namespace DEngine.Storage.Pages;

/// <summary>
/// Tracks the versions that the snapshot thread has been notified of, but has not written to a page yet. Their addresses follow those of all pages, without a
/// gap.
/// </summary>
internal sealed class UnwrittenVersions
{
    /// <summary>
    /// The size and checksum of each version, indexed by the offset from the first address. A default element means that the version has since been dropped.
    /// </summary>
    private readonly List<NewVersion> _versions = [];

    /// <summary>The rows of the last capture, which include every unwritten version that is still live.</summary>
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

    /// <returns>False if the version has already been written.</returns>
    public bool TryDrop(long address, long bytes)
    {
        if (_versions.Count == 0 || address < _firstAddress) return false;
        (_versions[(int)(address - _firstAddress)], Bytes) = (default, Bytes - bytes);
        return true;
    }

    /// <summary>Counts the oldest live versions, up to as many as fill one page.</summary>
    /// <returns>The count, and the address of the first live version that is not included.</returns>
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

    /// <summary>
    /// Returns the live versions before an address, and verifies their digests. Every new version passes through here, so this is where memory corruption is
    /// detected.
    /// </summary>
    /// <exception cref="StateDivergedException">A version has changed since it was created.</exception>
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
            if ((uint)found != check || (row.HasLongValue && row.Digest != found))
                throw StateDivergedException.InMemory(row.HasLongValue ? row.Digest : check, found);
            yield return new LoadedRow(row, value);
        }
    }

    /// <param name="endAddress">The end address that the last call to <see cref="Measure"/> returned.</param>
    /// <param name="bytes">The size of the versions in the page that was written.</param>
    public void OnWritten(long endAddress, long bytes)
    {
        _versions.RemoveRange(0, (int)(endAddress - _firstAddress));
        (_firstAddress, Bytes) = (endAddress, Bytes - bytes);
        Invariant.Holds(_versions.Count > 0 || Bytes == 0, "each unwritten version is dead or has been written to a page (K7)", Bytes, endAddress);
        if (_versions.Count == 0) _rows = SlabTable.Empty;
    }
}

/// <summary>Describes a version that has not been written to a page yet.</summary>
/// <param name="Check">The low 32 bits of the version's digest. They are kept here because a row with a short value stores no digest.</param>
/// <param name="Bytes">The size of the version, which is greater than 0. See <see cref="Page.BytesOf(in Row)"/>.</param>
internal readonly record struct NewVersion(uint Check, uint Bytes);

/// <summary>Records the versions that were created and dropped between two captures.</summary>
/// <param name="expectedCount">The expected number of new versions.</param>
internal sealed class VersionNotes(int expectedCount)
{
    /// <summary>The address of the first new version.</summary>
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
