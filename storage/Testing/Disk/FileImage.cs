using DEngine.Storage.Disk;

namespace DEngine.Testing.Disk;

/// <summary>Holds the bytes of a file, either on the disk or in the cache, and tracks which bits have been flipped since they were written.</summary>
internal sealed class FileImage
{
    private readonly SparseBytes _bytes = new();
    private Dictionary<long, byte> _flips = [];

    /// <summary>The masks of the flipped bits, by byte offset. A mask is never 0.</summary>
    public IReadOnlyDictionary<long, byte> Flips => _flips;

    public void Read(long offset, Span<byte> target) => _bytes.Read(offset, target);

    /// <summary>
    /// Writes the bytes, followed by zeros up to the given length. Corrupted bytes that are read and written back unchanged still count as corrupted.
    /// </summary>
    public void Write(long offset, ReadOnlySpan<byte> bytes, int length)
    {
        if (_flips.Count > 0 && !IsRewrite(offset, bytes, length)) Forget(offset, length);
        if (!bytes.IsEmpty) _bytes.Write(offset, bytes);
        if (bytes.Length < length) _bytes.Zero(offset + bytes.Length, length - bytes.Length);
    }

    public void Zero(long offset, long length)
    {
        Forget(offset, length);
        _bytes.Zero(offset, length);
    }

    public void Flip(long offset, int bit)
    {
        Span<byte> one = stackalloc byte[1];
        _bytes.Read(offset, one);
        one[0] ^= (byte)(1 << bit);
        _bytes.Write(offset, one);
        if ((_flips[offset] = (byte)(_flips.GetValueOrDefault(offset) ^ (1 << bit))) == 0) _flips.Remove(offset);
    }

    public void CopyFrom(FileImage other)
    {
        _bytes.CopyFrom(other._bytes);
        _flips = new(other._flips);
    }

    private bool IsRewrite(long offset, ReadOnlySpan<byte> bytes, int length)
    {
        byte[] there = new byte[length];
        _bytes.Read(offset, there);
        return !bytes.IsEmpty && bytes.SequenceEqual(there.AsSpan().TrimEnd((byte)0));
    }

    private void Forget(long offset, long length)
    {
        foreach (long at in _flips.Keys)
        {
            if (at >= offset && at < offset + length) _flips.Remove(at);
        }
    }
}
