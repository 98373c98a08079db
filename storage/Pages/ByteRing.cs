using System.Numerics;

namespace DEngine.Storage.Pages;

/// <summary>Holds the newest bytes of a stream, from <see cref="Start"/> to <see cref="End"/>, in a ring buffer.</summary>
internal sealed class ByteRing
{
    private byte[] _bytes = [];

    public long Start { get; private set; }

    public long End { get; private set; }

    /// <param name="bytes">The next bytes of the stream.</param>
    /// <param name="keptBytes">The minimum number of earlier bytes to keep.</param>
    public void Append(ReadOnlySpan<byte> bytes, long keptBytes)
    {
        long needed = Math.Min(keptBytes, End - Start) + bytes.Length;
        if (needed > _bytes.Length) Grow(needed);
        Write(End, bytes);
        End += bytes.Length;
        Start = Math.Max(Start, End - _bytes.Length);
    }

    public void CopyTo(long offset, Span<byte> bytes)
    {
        if (bytes.IsEmpty) return;
        int at = (int)(offset % _bytes.Length), count = Math.Min(bytes.Length, _bytes.Length - at);
        _bytes.AsSpan(at, count).CopyTo(bytes);
        _bytes.AsSpan(0, bytes.Length - count).CopyTo(bytes[count..]);
    }

    private void Grow(long needed)
    {
        byte[] kept = new byte[End - Start];
        CopyTo(Start, kept);
        _bytes = new byte[BitOperations.RoundUpToPowerOf2((ulong)needed)];
        Write(Start, kept);
    }

    private void Write(long offset, ReadOnlySpan<byte> bytes)
    {
        if (bytes.IsEmpty) return;
        int at = (int)(offset % _bytes.Length), count = Math.Min(bytes.Length, _bytes.Length - at);
        bytes[..count].CopyTo(_bytes.AsSpan(at));
        bytes[count..].CopyTo(_bytes);
    }
}
