using System.Collections;
using System.Runtime.CompilerServices;
using DEngine.Protocol.Log;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>The numbers that describe how much a slab holds.</summary>
/// <param name="Rows">How many.</param>
/// <param name="RowBytes">Of the rows.</param>
internal readonly record struct SlabSize(int Rows, int RowBytes);

/// <summary>
/// Some hundred versions in order of address, in a few arrays, so that the garbage collector has little to move or trace. Rows are added at
/// the end and never change. The writer's thread adds rows and marks dead ones; any thread reads those that its state has.
/// </summary>
/// <param name="firstAddress">Of its first row.</param>
/// <param name="expected">What it has space for at first.</param>
internal sealed class Slab(long firstAddress, SlabSize expected)
{
    /// <summary>A slab is full at so many bytes of rows, so a row's start fits 16 bits.</summary>
    public const int RowBytesMax = 60 << 10;

    /// <summary>From the start of the object to the end of the fields that a lookup reads.</summary>
    public const int LookupBytes = 96;

    /// <summary>Values are evicted and cleaned by the slab, so a slab must not hold too many.</summary>
    private const int ValueBytesMax = 256 << 10;

    private const int UsualRowBytes = 48;

    private byte[] _rows = new byte[expected.RowBytes];
    private ushort[] _starts = new ushort[expected.Rows];

    /// <summary>By slot, the distance of its address from the first; null: the addresses have no gaps.</summary>
    private uint[]? _distances;

    private volatile SlabValues? _values;
    private BitArray? _dead;
    private int _rowBytes;
    private int _deadColumnBytes;
    private long _deadLargeBytes;

    public long FirstAddress => firstAddress;

    /// <summary>Behind its last row.</summary>
    public long EndAddress => Count == 0 ? firstAddress : AddressOf(Count - 1) + 1;

    public int Count { get; private set; }

    public int DeadCount { get; private set; }

    /// <summary>It waits to be cleaned.</summary>
    public bool IsDue { get; set; }

    public bool HasValues => _values is not null;

    public SlabSize Size => new(Count, _rowBytes);

    /// <summary>Of its rows and values, dead ones too.</summary>
    public long Bytes => _rowBytes + (_values is { } values ? values.SmallBytes + values.LargeBytes : 0);

    public long DeadBytes => _deadColumnBytes + _deadLargeBytes;

    /// <summary>What cleaning has to copy. Large values move without a copy.</summary>
    public int LiveColumnBytes => _rowBytes + (_values?.SmallBytes ?? 0) - _deadColumnBytes;

    private SlabValues Values => _values ??= new SlabValues(expected.Rows);

    public bool IsFull(int rowsMax) => Count >= rowsMax || _rowBytes >= RowBytesMax || Bytes - _rowBytes >= ValueBytesMax;

    public bool Reaches(long address) => address - firstAddress <= uint.MaxValue;

    /// <returns>Below 0: the slab does not have that version.</returns>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public int SlotOf(long address) => _distances is { } distances ? Search(distances, address) : (ulong)(address - firstAddress) < (ulong)Count ? (int)(address - firstAddress) : -1;

    public long AddressOf(int slot) => firstAddress + (_distances is { } distances ? distances[slot] : slot);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public Row RowAt(int slot, long address) => new(_rows, _starts[slot], address, this, slot);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ReadOnlySpan<byte> KeyAt(int slot) => Row.KeyAt(_rows, _starts[slot]);

    /// <returns>Empty: the slab does not have the value.</returns>
    public ReadOnlyMemory<byte> ValueAt(int slot) => _values?.At(slot) ?? default;

    public void PrefetchStart(int slot) => Prefetch.Elements(_starts, slot, sizeof(ushort));

    public void PrefetchRow(int slot) => Prefetch.Elements(_rows, _starts[slot], UsualRowBytes);

    public bool IsDead(int slot) => _dead is { } dead && slot < dead.Length && dead[slot];

    /// <param name="address">Above all that the slab has. It may leave a gap only while no reader has the slab.</param>
    /// <param name="row">The version.</param>
    /// <param name="copies">Takes a long value that does not lie in the row's source. Null: the slab keeps no long value.</param>
    public void Add(long address, in NewRow row, PayloadSlabs? copies)
    {
        Column.Reserve(ref _rows, _rowBytes + row.Key.Length + Row.OverheadBytesMax);
        if (copies is not null && row.Value.Length > Row.ShortValueBytesMax)
        {
            Values.Add(Count, row.ValueInSource() is { IsEmpty: false } shared ? shared : copies.Copy(row.Value));
            if (Values.IsLoose) Values.Pack();
        }

        OnAdded(address, Row.Write(_rows.AsSpan(_rowBytes), row, address));
    }

    /// <summary>Copies a row of another slab.</summary>
    public void Add(in Row row, bool keepsValue)
    {
        ReadOnlySpan<byte> encoded = row.EncodedWithLink;
        Column.Reserve(ref _rows, _rowBytes + encoded.Length);
        encoded.CopyTo(_rows.AsSpan(_rowBytes));
        if (keepsValue && row.HasLongValue && row.TryGetValue(out ReadOnlyMemory<byte> value)) Values.Add(Count, value);
        OnAdded(row.Address, encoded.Length);
    }

    /// <summary>No row is added after this.</summary>
    /// <param name="sharesValues">Its values may stay in the arrays that they came in, if that wastes little.</param>
    public void Seal(bool sharesValues)
    {
        Column.Trim(ref _rows, _rowBytes);
        Column.Trim(ref _starts, Count);
        if (_distances is not null) Column.Trim(ref _distances, Count);
        _values?.Trim(Count);
        if (_values is { } values && (!sharesValues || values.IsWasteful)) values.Pack();
    }

    /// <summary>The newest state has dropped a row of this slab. Older states may still read it.</summary>
    public void MarkDead(in Row row)
    {
        _dead ??= new BitArray(_starts.Length);
        if (row.Slot >= _dead.Length) _dead.Length = _starts.Length;
        _dead[row.Slot] = true;
        DeadCount++;
        int valueBytes = row.HasLongValue ? ValueAt(row.Slot).Length : 0;
        if (valueBytes >= SlabValues.LargeBytesMin) _deadLargeBytes += valueBytes;
        else _deadColumnBytes += valueBytes;
        _deadColumnBytes += row.EncodedWithLink.Length;
    }

    /// <summary>Frees the long values, also for older states. So each of them must be in a page, which a dead one need not be.</summary>
    public void EvictValues() => _values = null;

    private void OnAdded(long address, int rowBytes)
    {
        Column.Reserve(ref _starts, Count + 1);
        _starts[Count] = checked((ushort)_rowBytes);
        if (_distances is null && address != firstAddress + Count)
        {
            _distances = new uint[_starts.Length];
            for (int slot = 0; slot < Count; slot++) _distances[slot] = (uint)slot;
        }

        if (_distances is not null)
        {
            Column.Reserve(ref _distances, Count + 1);
            _distances[Count] = checked((uint)(address - firstAddress));
        }

        _rowBytes += rowBytes;
        Count++;
    }

    /// <summary>Survivors are spread about evenly, so a guess and its neighbourhood spare most of a binary search's cache misses.</summary>
    private int Search(uint[] distances, long address)
    {
        const int Reach = 16;
        (long distance, int last) = (address - firstAddress, Count - 1);
        if (distance < 0 || distance > distances[last]) return -1;
        int guess = (int)(distance * last / Math.Max(1, distances[last]));
        (int low, int high) = (Math.Max(0, guess - Reach), Math.Min(last, guess + Reach));
        if (distances[low] > distance) (low, high) = (0, low);
        else if (distances[high] < distance) (low, high) = (high, last);
        int found = distances.AsSpan(low, high - low + 1).IndexOf((uint)distance);
        return found < 0 ? -1 : low + found;
    }
}
