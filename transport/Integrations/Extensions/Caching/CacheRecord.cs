using System.Buffers.Binary;

namespace DEngine.Extensions.Caching;

/// <summary>A stored cache entry. Its encoding is a format byte, a byte that indicates sliding expiration, the deadline in UTC ticks, and the value.</summary>
internal readonly record struct CacheRecord(bool Slides, long DeadlineTicks, ReadOnlyMemory<byte> Value)
{
    private const byte Format = 1;
    private const int HeaderBytes = 10;

    public static CacheRecord Decode(KeyValueEntry entry) => entry.Value.Span is { Length: >= HeaderBytes } and [Format, 0 or 1, ..] bytes
        ? new CacheRecord(bytes[1] == 1, BinaryPrimitives.ReadInt64LittleEndian(bytes[2..]), entry.Value[HeaderBytes..])
        : throw new InvalidDataException($"The key \"{entry.KeyText}\" does not contain a cache entry. Delete it, or use a dedicated cache prefix.");

    public byte[] Encode()
    {
        byte[] bytes = new byte[HeaderBytes + Value.Length];
        bytes[0] = Format;
        bytes[1] = Slides ? (byte)1 : (byte)0;
        BinaryPrimitives.WriteInt64LittleEndian(bytes.AsSpan(2), DeadlineTicks);
        Value.CopyTo(bytes.AsMemory(HeaderBytes));
        return bytes;
    }
}
