using System.Numerics;

namespace DEngine.Storage.Pages;

/// <summary>The newest bytes of a stream, from <see cref="Start"/> to <see cref="End"/>, in one array that is used again and again.</summary>
internal sealed class ByteRing
{
    private byte[] _bytes = [];

    public long Start { get; private set; }

    public long End { get; private set; }

    /// <param name="bytes">The next ones of the stream.</param>
    /// <param name="keptBytes">At least so many before them stay.</param>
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
