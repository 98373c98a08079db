using System.Buffers;

namespace DEngine.Protocol.KeyValue;

/// <summary>Collects bytes of unknown total length in a pooled array, so that only their final copy is allocated.</summary>
internal sealed class ScratchWriter : IBufferWriter<byte>, IDisposable
{
    private const int BytesMin = 16 << 10;

    private byte[] _bytes = ArrayPool<byte>.Shared.Rent(BytesMin);
    private int _count;

    public ReadOnlySpan<byte> WrittenSpan => _bytes.AsSpan(0, _count);

    public void Advance(int count) => _count += count;

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        int needed = checked(_count + Math.Max(1, sizeHint));
        if (needed <= _bytes.Length) return _bytes.AsMemory(_count);

        // A pool would keep a large array for each thread that has ever used one.
        byte[] larger = GC.AllocateUninitializedArray<byte>((int)Math.Min(Array.MaxLength, Math.Max(2L * _bytes.Length, (long)needed + BytesMin)));
        WrittenSpan.CopyTo(larger);
        Dispose();
        return (_bytes = larger).AsMemory(_count);
    }

    public void Dispose()
    {
        if (_bytes.Length == BytesMin) ArrayPool<byte>.Shared.Return(_bytes);
        _bytes = [];
    }
}
