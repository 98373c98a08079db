using System.Collections;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Primitives;

namespace DEngine.Storage.Pages;

/// <summary>
/// An immutable file of versions (docs/internals/snapshot-format.md). It contains their values, and then a summary of all their other fields, in address order.
/// This object holds the offset of each value, and which versions are live. It belongs to the snapshot thread, but once it is filled, any thread may look up a
/// value or record corruption.
/// </summary>
/// <param name="number">The number in the file's name.</param>
/// <param name="slots">How many versions it holds.</param>
internal sealed class Page(long number, int slots)
{
    public const int SlotsMax = 1 << 18;

    /// <summary>The approximate size of a version in the summary, excluding its key.</summary>
    private const int EntryBytes = 24;

    private readonly int[] _offsets = new int[slots + 1];
    private readonly BitArray _alive = new(slots);

    /// <summary>The addresses of the versions, or null if they are consecutive.</summary>
    private long[]? _addresses;
    private int _filled;
    private volatile bool _isCorrupted;

    /// <summary>What a checkpoint records about the file.</summary>
    public PageHead Head { get; set; }

    public long Number => number;

    public int Slots => slots;

    public long FirstAddress { get; private set; }

    public int LiveCount { get; private set; }

    public long LiveBytes { get; private set; }

    /// <summary>The size of all versions in the page, measured in the same way as <see cref="LiveBytes"/>.</summary>
    public long Bytes { get; private set; }

    public long OldestRevision { get; private set; } = long.MaxValue;

    /// <summary>Whether the file is corrupted, and has to be rewritten from what memory and checksums can recover.</summary>
    public bool IsCorrupted
    {
        get => _isCorrupted;
        set => _isCorrupted = value;
    }

    public static long BytesOf(in Row row) => BytesOf(row.KeyLength, row.ValueLength);

    public static long BytesOf(int keyLength, int valueLength) => EntryBytes + keyLength + (long)valueLength;

    /// <summary>Fills the next slot.</summary>
    public void Add(in Row record, bool isAlive = true)
    {
        int slot = _filled++;
        Invariant.Holds(slot < slots, "a page holds no more versions than it has slots (K7)", number, slots);
        if (slot == 0) FirstAddress = record.Address;
        if (_addresses is null && record.Address != FirstAddress + slot) _addresses = [.. Enumerable.Range(0, slots).Select(at => FirstAddress + at)];
        _addresses?[slot] = record.Address;
        _offsets[slot + 1] = _offsets[slot] + PageWriter.StoredBytesOf(record);
        Bytes += BytesOf(record);
        if (!isAlive) return;
        _alive[slot] = true;
        (LiveCount, LiveBytes, OldestRevision) = (LiveCount + 1, LiveBytes + BytesOf(record), Math.Min(OldestRevision, record.ModifyRevision));
    }

    /// <param name="slot">The slot of a version that is now dead.</param>
    /// <param name="bytes">The version's <see cref="BytesOf(in Row)"/>.</param>
    public void Remove(int slot, long bytes)
    {
        Invariant.Holds(_alive[slot], "a version is removed from its page only once (K7)", number, slot);
        (_alive[slot], LiveCount, LiveBytes) = (false, LiveCount - 1, LiveBytes - bytes);
        Invariant.Holds(LiveCount == 0 ? LiveBytes == 0 : LiveBytes > 0, "a page's live bytes are those of its live versions (K7)", LiveCount, LiveBytes);
    }

    public bool IsAlive(int slot) => _alive[slot];

    public bool HasAlive(long address) => SlotOf(address) is >= 0 and var slot && _alive[slot];

    public long AddressOf(int slot) => _addresses?[slot] ?? (FirstAddress + slot);

    /// <returns>The slot, or a negative number if the file does not have that version.</returns>
    public int SlotOf(long address) => address < FirstAddress || address > AddressOf(slots - 1) ? -1
        : _addresses is null ? (int)(address - FirstAddress) : Array.BinarySearch(_addresses, address);

    /// <summary>Returns the file offset of the checksum that precedes a slot's value. The value ends at the next slot's offset.</summary>
    public int OffsetOf(int slot) => _offsets[slot];
}

/// <summary>The location of a page's summary, and the checksums that it must match.</summary>
/// <param name="Number">The number in the file's name.</param>
/// <param name="SummaryOffset">The offset of the summary, which follows the values.</param>
/// <param name="SummaryLength">The length of the summary, which ends the file.</param>
/// <param name="Checksum">The CRC-32C of the summary, which is used to locate a flipped bit.</param>
/// <param name="Hash">The XXH3 hash of the summary, which decides whether the summary is valid.</param>
internal readonly record struct PageHead(long Number, long SummaryOffset, int SummaryLength, uint Checksum, ulong Hash)
{
    public long FileBytes => SummaryOffset + SummaryLength;
}
