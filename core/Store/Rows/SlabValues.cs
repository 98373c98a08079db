using System.Runtime.InteropServices;
using DEngine.Protocol.Log;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// The long values of one <see cref="Slab"/>. They are kept apart from the rows, so that a paged store can evict them together. A new value stays in the log
/// entry's payload until the slab is packed. One thread adds values, and any thread may read them.
/// </summary>
/// <param name="slots">The initial capacity.</param>
internal sealed class SlabValues(int slots)
{
    /// <summary>
    /// The length from which a value has its own array. One object for that many bytes costs the garbage collector little, and the log and callers can share
    /// it.
    /// </summary>
    public const int LargeBytesMin = PayloadSlabs.OwnArrayBytesMin;

    /// <summary>The number of bytes of the log that a slab may keep alive while it is being filled, however few values it has.</summary>
    private const int LooseBytesMax = 256 << 10;

    /// <summary>The values by slot. An element is empty if the value is not stored here.</summary>
    private ReadOnlyMemory<byte>[] _values = new ReadOnlyMemory<byte>[slots];

    private byte[]? _lastArray;

    /// <summary>The total length of the arrays that contain the small values.</summary>
    private long _arrayBytes;

    /// <summary>The total size of the values that are not large.</summary>
    public int SmallBytes { get; private set; }

    public long LargeBytes { get; private set; }

    /// <summary>
    /// Whether the log's arrays are more than twice the size of the small values in them, so that sharing them costs more memory than it saves.
    /// </summary>
    public bool IsWasteful => _arrayBytes > 2L * SmallBytes;

    /// <summary>Whether so much memory is wasted that packing cannot wait until the slab is full.</summary>
    public bool IsLoose => _arrayBytes > (2L * SmallBytes) + LooseBytesMax;

    /// <returns>The value, or empty if it is not stored here.</returns>
    public ReadOnlyMemory<byte> At(int slot) => _values is var values && slot < values.Length ? values[slot] : default;

    /// <param name="slot">A slot above all slots that were added before.</param>
    /// <param name="value">A long value, whose bytes must never change.</param>
    public void Add(int slot, ReadOnlyMemory<byte> value)
    {
        Column.Reserve(ref _values, slot + 1);
        _values[slot] = value;
        if (value.Length >= LargeBytesMin)
        {
            LargeBytes += value.Length;
            return;
        }

        SmallBytes += value.Length;
        if (MemoryMarshal.TryGetArray(value, out ArraySegment<byte> part) && part.Array != _lastArray)
            (_lastArray, _arrayBytes) = (part.Array, _arrayBytes + part.Array!.Length);
    }

    /// <summary>Copies the small values into one array of their own.</summary>
    public void Pack()
    {
        if (SmallBytes == 0) return;
        (byte[] packed, ReadOnlyMemory<byte>[] values, int end) = (new byte[SmallBytes], [.. _values], 0);
        foreach (ref ReadOnlyMemory<byte> value in values.AsSpan())
        {
            if (value.Length is 0 or >= LargeBytesMin) continue;
            value.Span.CopyTo(packed.AsSpan(end));
            value = packed.AsMemory(end, value.Length);
            end += value.Length;
        }

        // Replace the whole array, because a reader could see a torn element if it were changed in place.
        Volatile.Write(ref _values, values);
        (_lastArray, _arrayBytes) = (null, SmallBytes);
    }

    public void Trim(int slots) => Column.Trim(ref _values, slots);
}
