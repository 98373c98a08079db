using System.Runtime.InteropServices;
using DEngine.Protocol.Log;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// The long values of one <see cref="Slab"/>. They are apart from the rows, so that a paged store can evict them together. A new value stays where it is, in the
/// log's payload, until the slab is packed. One thread adds, and any reads.
/// </summary>
/// <param name="slots">To have space for at first.</param>
internal sealed class SlabValues(int slots)
{
    /// <summary>A value of this length has an array of its own. One object for so many bytes costs the collector little, and the log and callers can share it.</summary>
    public const int LargeBytesMin = PayloadSlabs.OwnArrayBytesMin;

    /// <summary>A slab that is being filled may keep so many bytes of the log alive, however few values it has.</summary>
    private const int LooseBytesMax = 256 << 10;

    /// <summary>By slot; empty: the value is not here.</summary>
    private ReadOnlyMemory<byte>[] _values = new ReadOnlyMemory<byte>[slots];

    private byte[]? _lastArray;

    /// <summary>Of the whole arrays that the small values lie in.</summary>
    private long _arrayBytes;

    /// <summary>Of the values that are not large.</summary>
    public int SmallBytes { get; private set; }

    public long LargeBytes { get; private set; }

    /// <summary>The log's arrays hold more beside these values than the values themselves, so sharing them costs more memory than it spares.</summary>
    public bool IsWasteful => _arrayBytes > 2L * SmallBytes;

    /// <summary>So wasteful that packing cannot wait until the slab is full.</summary>
    public bool IsLoose => _arrayBytes > (2L * SmallBytes) + LooseBytesMax;

    /// <returns>Empty: the value is not here.</returns>
    public ReadOnlyMemory<byte> At(int slot) => _values is var values && slot < values.Length ? values[slot] : default;

    /// <param name="slot">Above all that were added before.</param>
    /// <param name="value">Long, and never changes.</param>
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
        if (MemoryMarshal.TryGetArray(value, out ArraySegment<byte> part) && part.Array != _lastArray) (_lastArray, _arrayBytes) = (part.Array, _arrayBytes + part.Array!.Length);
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

        // A reader would see half of an element that was changed in place.
        Volatile.Write(ref _values, values);
        (_lastArray, _arrayBytes) = (null, SmallBytes);
    }

    public void Trim(int slots) => Column.Trim(ref _values, slots);
}
