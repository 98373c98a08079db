using System.Buffers;

namespace DEngine.Network.Responses;

/// <summary>A part of some long content, starting at an offset.</summary>
/// <param name="Bytes">The bytes, which are never empty.</param>
/// <param name="IsLast">Whether this is the last part.</param>
internal readonly record struct Window(ReadOnlyMemory<byte> Bytes, bool IsLast);

/// <summary>
/// Receives an encoded item, and keeps the part of it that starts at an offset and fits into an array. JSON escapes can make a text up to six times as long as
/// expected, and the item must not use more memory because of that.
/// </summary>
internal sealed class ItemWindow(byte[] array, long offset) : IBufferWriter<byte>
{
    private const int ScratchBytesMin = 16 << 10;

    private byte[] _scratch = [];
    private bool _isInScratch;

    /// <summary>The position of the next byte in the array. A negative position is before the window.</summary>
    private long _position = -offset;

    public Window Window => new(array.AsMemory(0, (int)Math.Min(_position, array.Length)), _position <= array.Length);

    public void Advance(int count)
    {
        (long from, long to) = (Math.Max(0, _position), Math.Min(array.Length, _position + count));
        if (_isInScratch && from < to) _scratch.AsSpan((int)(from - _position), (int)(to - from)).CopyTo(array.AsSpan((int)from));
        _position += count;
    }

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        int needed = Math.Max(1, sizeHint);
        _isInScratch = _position < 0 || _position + needed > array.Length;
        if (!_isInScratch) return array.AsMemory((int)_position);
        return _scratch.Length >= needed ? _scratch : _scratch = new byte[Math.Max(needed, ScratchBytesMin)];
    }
}
