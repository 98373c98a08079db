using System.Collections;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Primitives;

namespace DEngine.Storage.Pages;

/// <summary>
/// A file of versions that never changes (docs/internals/snapshot-format.md): their values, then a summary of all else, in order of address. Memory has where each value
/// begins, and which versions are alive. The snapshots' thread; once it is filled, any thread may look a value up or note damage.
/// </summary>
/// <param name="number">In the file's name.</param>
/// <param name="slots">How many versions it holds.</param>
internal sealed class Page(long number, int slots)
{
    public const int SlotsMax = 1 << 18;

    /// <summary>About what a version takes in the summary beside its key.</summary>
    private const int EntryBytes = 24;

    private readonly int[] _offsets = new int[slots + 1];
    private readonly BitArray _alive = new(slots);

    /// <summary>Null: they have no gaps.</summary>
    private long[]? _addresses;
    private int _filled;
    private volatile bool _isFlawed;

    /// <summary>What a checkpoint says of the file.</summary>
    public PageHead Head { get; set; }

    public long Number => number;

    public int Slots => slots;

    public long FirstAddress { get; private set; }

    public int LiveCount { get; private set; }

    public long LiveBytes { get; private set; }

    /// <summary>Of all that it holds, in the measure of <see cref="LiveBytes"/>.</summary>
    public long Bytes { get; private set; }

    public long OldestRevision { get; private set; } = long.MaxValue;

    /// <summary>The file is damaged, and is to be written again from what memory and checksums can give.</summary>
    public bool IsFlawed
    {
        get => _isFlawed;
        set => _isFlawed = value;
    }

    public static long BytesOf(in Row row) => BytesOf(row.KeyLength, row.ValueLength);

    public static long BytesOf(int keyLength, int valueLength) => EntryBytes + keyLength + (long)valueLength;

    /// <summary>Fills the next slot.</summary>
    public void Add(in Row record, bool isAlive = true)
    {
        int slot = _filled++;
        Invariant.Holds(slot < slots, "a page holds as many versions as it was made for (K7)", number, slots);
        if (slot == 0) FirstAddress = record.Address;
        if (_addresses is null && record.Address != FirstAddress + slot) _addresses = [.. Enumerable.Range(0, slots).Select(at => FirstAddress + at)];
        _addresses?[slot] = record.Address;
        _offsets[slot + 1] = _offsets[slot] + PageWriter.StoredBytesOf(record);
        Bytes += BytesOf(record);
        if (!isAlive) return;
        _alive[slot] = true;
        (LiveCount, LiveBytes, OldestRevision) = (LiveCount + 1, LiveBytes + BytesOf(record), Math.Min(OldestRevision, record.ModifyRevision));
    }

    /// <param name="slot">Of a version that has died.</param>
    /// <param name="bytes">Its <see cref="BytesOf(in Row)"/>.</param>
    public void Remove(int slot, long bytes)
    {
        Invariant.Holds(_alive[slot], "a version dies once (K7)", number, slot);
        (_alive[slot], LiveCount, LiveBytes) = (false, LiveCount - 1, LiveBytes - bytes);
        Invariant.Holds(LiveCount == 0 ? LiveBytes == 0 : LiveBytes > 0, "a page's live bytes are those of its live versions (K7)", LiveCount, LiveBytes);
    }

    public bool IsAlive(int slot) => _alive[slot];

    public bool HasAlive(long address) => SlotOf(address) is >= 0 and var slot && _alive[slot];

    public long AddressOf(int slot) => _addresses?[slot] ?? (FirstAddress + slot);

    /// <returns>Below 0: the file does not have that version.</returns>
    public int SlotOf(long address) => address < FirstAddress || address > AddressOf(slots - 1) ? -1
        : _addresses is null ? (int)(address - FirstAddress) : Array.BinarySearch(_addresses, address);

    /// <summary>Of the value's checksum in the file. The value ends where the next slot's begins.</summary>
    public int OffsetOf(int slot) => _offsets[slot];
}

/// <summary>Where a page's summary is, and what it must come to.</summary>
/// <param name="Number">In the file's name.</param>
/// <param name="SummaryOffset">Behind the values.</param>
/// <param name="SummaryLength">The file ends with it.</param>
/// <param name="Checksum">CRC-32C of the summary, which finds a flipped bit.</param>
/// <param name="Hash">XXH3 of the summary, which has the last word.</param>
internal readonly record struct PageHead(long Number, long SummaryOffset, int SummaryLength, uint Checksum, ulong Hash)
{
    public long FileBytes => SummaryOffset + SummaryLength;
}
