using System.Buffers;
using System.Security.Cryptography;

namespace DEngine.S3;

/// <summary>
/// Buffers the bytes of one upload part in pooled blocks, so that a busy node's uploads make no large allocations, and a large part needs no contiguous memory.
/// </summary>
internal sealed class PartBuffer
{
    private const int BlockBytes = 1 << 20;

    private readonly List<byte[]> _blocks = [];

    public long Length { get; private set; }

    public void Append(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            int used = (int)(Length % BlockBytes), count = Math.Min(bytes.Length, BlockBytes - used);
            if (used == 0) _blocks.Add(ArrayPool<byte>.Shared.Rent(BlockBytes));
            bytes[..count].CopyTo(_blocks[^1].AsSpan(used));
            bytes = bytes[count..];
            Length += count;
        }
    }

    /// <summary>Opens a new stream over the bytes. Each attempt of a call uses its own.</summary>
    public Stream OpenRead() => new Reader(this);

    /// <summary>
    /// Returns the MD5 hash in Base64. A bucket with Object Lock rejects uploads without a checksum, and MD5 is the one that every server supports.
    /// </summary>
    public string ComputeMd5()
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.MD5);
        for (long at = 0; at < Length; at += BlockBytes) hash.AppendData(RestOfBlock(at));
        return Convert.ToBase64String(hash.GetHashAndReset());
    }

    public void Clear()
    {
        Length = 0;
        foreach (byte[] block in _blocks) ArrayPool<byte>.Shared.Return(block);
        _blocks.Clear();
    }

    private ReadOnlySpan<byte> RestOfBlock(long at)
    {
        int offset = (int)(at % BlockBytes);
        return at >= Length ? [] : _blocks[(int)(at / BlockBytes)].AsSpan(offset, (int)Math.Min(BlockBytes - offset, Length - at));
    }

    private sealed class Reader(PartBuffer part) : Stream
    {
        public override bool CanRead => true;

        public override bool CanSeek => true;

        public override bool CanWrite => false;

        public override long Length => part.Length;

        public override long Position { get; set; }

        public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

        public override int Read(Span<byte> buffer)
        {
            ReadOnlySpan<byte> rest = part.RestOfBlock(Position);
            int count = Math.Min(buffer.Length, rest.Length);
            rest[..count].CopyTo(buffer);
            Position += count;
            return count;
        }

        public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
            Task.FromResult(Read(buffer, offset, count));

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) => new(Read(buffer.Span));

        public override long Seek(long offset, SeekOrigin origin) =>
            Position = offset + (origin == SeekOrigin.Begin ? 0 : origin == SeekOrigin.Current ? Position : Length);

        public override void Flush()
        {
        }

        public override void SetLength(long value) => throw new NotSupportedException();

        public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();
    }
}
