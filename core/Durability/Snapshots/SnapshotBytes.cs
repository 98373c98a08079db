using System.Buffers;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Snapshots;

/// <summary>
/// Holds snapshot bytes in a pooled array while they pass between the event loop and the snapshot thread. A new array for each message would mean thousands of
/// large allocations per transfer, and the garbage collector would have to traverse the whole state to free them. Use it from one thread at a time. The last
/// user should release it. An array that is never released is garbage-collected as usual.
/// </summary>
internal sealed class SnapshotBytes
{
    private byte[] _array;

    private SnapshotBytes(byte[] array, int length)
    {
        _array = array;
        Length = length;
    }

    /// <summary>Gets the number of bytes.</summary>
    public int Length { get; private set; }

    /// <summary>Gets the bytes, which are valid until <see cref="Release"/> is called.</summary>
    public Span<byte> Span => _array.AsSpan(0, Length);

    /// <summary>Rents a buffer of the given length. Its initial content is undefined.</summary>
    public static SnapshotBytes Rent(int length) => new(length == 0 ? [] : ArrayPool<byte>.Shared.Rent(length), length);

    /// <summary>Returns a pooled copy of the bytes.</summary>
    public static SnapshotBytes CopyOf(ReadOnlySpan<byte> bytes)
    {
        SnapshotBytes copy = Rent(bytes.Length);
        bytes.CopyTo(copy.Span);
        return copy;
    }

    /// <summary>Reduces the length, when fewer bytes were written than were rented.</summary>
    public void Shorten(int length)
    {
        Invariant.Holds(length >= 0 && length <= Length, "the shortened length is between 0 and the current length", length, Length);
        Length = length;
    }

    /// <summary>Returns the array to the pool, and leaves this object empty. Further calls do nothing.</summary>
    public void Release()
    {
        byte[] array = _array;
        _array = [];
        Length = 0;
        if (array.Length > 0) ArrayPool<byte>.Shared.Return(array);
    }
}
