using System.Collections;
using System.Runtime.CompilerServices;
using DEngine.Protocol.Log;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>Describes how much a slab holds.</summary>
/// <param name="Rows">The number of rows.</param>
/// <param name="RowBytes">The total size of the rows.</param>
internal readonly record struct SlabSize(int Rows, int RowBytes);

/// <summary>
/// Holds a few hundred versions in address order, in a few arrays, so that the garbage collector has little to move or trace. Rows are appended and never
/// change. The writer's thread adds rows and marks dead ones. Any thread may read the rows that belong to its state.
/// </summary>
/// <param name="firstAddress">The address of the first row.</param>
/// <param name="expected">The initial capacity.</param>
internal sealed class Slab(long firstAddress, SlabSize expected)
{
    /// <summary>The total row size at which a slab is full. It keeps a row's offset within 16 bits.</summary>
    public const int RowBytesMax = 60 << 10;

    /// <summary>The number of bytes from the start of the object to the end of the fields that a lookup reads.</summary>
    public const int LookupBytes = 96;

    /// <summary>The total value size at which a slab is full. Values are evicted and cleaned one slab at a time, so a slab must not hold too many.</summary>
    private const int ValueBytesMax = 256 << 10;

    private const int UsualRowBytes = 48;

    private byte[] _rows = new byte[expected.RowBytes];
    private ushort[] _starts = new ushort[expected.Rows];

    /// <summary>The distance of each slot's address from the first address, or null if the addresses have no gaps.</summary>
    private uint[]? _distances;

    private volatile SlabValues? _values;
    private BitArray? _dead;
    private int _rowBytes;
    private int _deadColumnBytes;
    private long _deadLargeBytes;

    public long FirstAddress => firstAddress;

    /// <summary>The address after the last row.</summary>
    public long EndAddress => Count == 0 ? firstAddress : AddressOf(Count - 1) + 1;

    public int Count { get; private set; }

    public int DeadCount { get; private set; }

    /// <summary>Whether the slab is waiting to be cleaned.</summary>
    public bool NeedsCleaning { get; set; }

    public bool HasValues => _values is not null;

    public SlabSize Size => new(Count, _rowBytes);

    /// <summary>The size of the rows and values, including dead ones.</summary>
    public long Bytes => _rowBytes + (_values is { } values ? values.SmallBytes + values.LargeBytes : 0);

    public long DeadBytes => _deadColumnBytes + _deadLargeBytes;

    /// <summary>The number of bytes that cleaning has to copy. Large values are moved without copying.</summary>
    public int LiveColumnBytes => _rowBytes + (_values?.SmallBytes ?? 0) - _deadColumnBytes;

    private SlabValues Values => _values ??= new SlabValues(expected.Rows);

    public bool IsFull(int rowsMax) => Count >= rowsMax || _rowBytes >= RowBytesMax || Bytes - _rowBytes >= ValueBytesMax;

    public bool Reaches(long address) => address - firstAddress <= uint.MaxValue;

    /// <returns>The slot of the version, or a negative number if the slab does not contain it.</returns>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public int SlotOf(long address) =>
        _distances is { } distances ? Search(distances, address) : (ulong)(address - firstAddress) < (ulong)Count ? (int)(address - firstAddress) : -1;

    public long AddressOf(int slot) => firstAddress + (_distances is { } distances ? distances[slot] : slot);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public Row RowAt(int slot, long address) => new(_rows, _starts[slot], address, this, slot);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public ReadOnlySpan<byte> KeyAt(int slot) => Row.KeyAt(_rows, _starts[slot]);

    /// <returns>The value, or empty if it is not in the slab.</returns>
    public ReadOnlyMemory<byte> ValueAt(int slot) => _values?.At(slot) ?? default;

    public void PrefetchStart(int slot) => Prefetch.Elements(_starts, slot, sizeof(ushort));

    public void PrefetchRow(int slot) => Prefetch.Elements(_rows, _starts[slot], UsualRowBytes);

    public bool IsDead(int slot) => _dead is { } dead && slot < dead.Length && dead[slot];

    /// <param name="address">An address above all those in the slab. It may leave a gap only while no reader has the slab.</param>
    /// <param name="row">The version.</param>
    /// <param name="copies">Receives a copy of a long value that cannot be shared with the row's source. If null, the slab keeps no long values.</param>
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

    /// <summary>Trims the slab to its content. No row may be added afterward.</summary>
    /// <param name="sharesValues">True if the values may stay in their original arrays, provided that this wastes little memory.</param>
    public void Seal(bool sharesValues)
    {
        Column.Trim(ref _rows, _rowBytes);
        Column.Trim(ref _starts, Count);
        if (_distances is not null) Column.Trim(ref _distances, Count);
        _values?.Trim(Count);
        if (_values is { } values && (!sharesValues || values.IsWasteful)) values.Pack();
    }

    /// <summary>Marks a row as dropped from the newest state. Older states may still read it.</summary>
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

    /// <summary>Frees the long values, for older states too. Every value must therefore be in a page, which the value of a dead row may not be.</summary>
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

    /// <summary>
    /// Finds the slot of an address. The surviving rows are spread about evenly, so searching near an interpolated position avoids most of a binary search's
    /// cache misses.
    /// </summary>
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
