using System.Buffers;

namespace DEngine.Core.Tests.PropertyTests.StateMachines;

/// <summary>A buffer that guarantees no more than its interface. It copies the bytes at <see cref="Advance"/>, and returns dirty memory.</summary>
internal sealed class StrictWriter : IBufferWriter<byte>
{
    private readonly List<byte> _written = [];
    private byte[] _lent = [];

    public void Advance(int count) => _written.AddRange(_lent.AsSpan(0, count));

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        _lent = new byte[sizeHint > 0 ? sizeHint : 256];
        Array.Fill(_lent, (byte)0xA5);
        return _lent;
    }

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    /// <summary>What has been written since the last call.</summary>
    public byte[] Take()
    {
        byte[] bytes = [.. _written];
        _written.Clear();
        return bytes;
    }
}
