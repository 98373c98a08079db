using System.Buffers;

namespace DEngine.Core.Tests.StateMachine.Applying;

/// <summary>Hands out dirty memory, and copies the bytes when it is advanced, so that later writes to that memory are lost.</summary>
internal sealed class CopyingWriter : IBufferWriter<byte>
{
    private byte[] _lent = [];

    public List<byte> Written { get; } = [];

    /// <summary>Returns the bytes that each call writes, until a call returns false.</summary>
    public static List<byte[]> Pieces(Func<IBufferWriter<byte>, bool> writeNext)
    {
        List<byte[]> pieces = [];
        var writer = new CopyingWriter();
        for (; writeNext(writer); writer.Written.Clear()) pieces.Add([.. writer.Written]);
        Assert.False(writeNext(writer));
        Assert.Empty(writer.Written);
        return pieces;
    }

    public void Advance(int count) => Written.AddRange(_lent.AsSpan(0, count));

    public Memory<byte> GetMemory(int sizeHint = 0) => _lent = [.. Enumerable.Repeat((byte)0xEE, Math.Max(1, sizeHint))];

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;
}
