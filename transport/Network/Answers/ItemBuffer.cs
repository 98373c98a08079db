using System.Buffers;

namespace DEngine.Network.Answers;

/// <summary>Takes one encoded item. It begins with an array that may have been used before, and doubles it when that is too short.</summary>
internal sealed class ItemBuffer(byte[] array) : IBufferWriter<byte>
{
    private byte[] _array = array;
    private int _length;

    public ReadOnlyMemory<byte> Written => _array.AsMemory(0, _length);

    public void Advance(int count) => _length += count;

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        int needed = checked(_length + Math.Max(1, sizeHint));
        if (needed > _array.Length) Array.Resize(ref _array, (int)Math.Clamp(2L * _array.Length, needed, Array.MaxLength));
        return _array.AsMemory(_length);
    }
}
