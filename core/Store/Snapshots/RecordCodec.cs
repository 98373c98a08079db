using System.Buffers;
using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// Encodes a record in a snapshot of feature level 0.1, in little-endian: i32 key length, i32 value length, i64 create revision, i64 modify revision, i64
/// version, key, value.
/// </summary>
internal static class RecordCodec
{
    private const int HeaderBytes = 4 + 4 + 8 + 8 + 8;

    internal static int Write(IBufferWriter<byte> output, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, in RecordMetadata facts)
    {
        int size = HeaderBytes + key.Length + value.Length;
        Span<byte> bytes = output.GetSpan(size);
        BinaryPrimitives.WriteInt32LittleEndian(bytes, key.Length);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[4..], value.Length);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[8..], facts.CreateRevision);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[16..], facts.ModifyRevision);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[24..], facts.Version);
        key.CopyTo(bytes[HeaderBytes..]);
        value.CopyTo(bytes[(HeaderBytes + key.Length)..]);
        output.Advance(size);
        return size;
    }

    /// <summary>Reads one record and advances <paramref name="bytes"/> past it. Returns false if the bytes do not start with a valid record.</summary>
    internal static bool TryRead(ref ReadOnlySpan<byte> bytes, [NotNullWhen(true)] out KeyValueRecord? record)
    {
        record = null;
        if (bytes.Length < HeaderBytes) return false;
        int keyLength = BinaryPrimitives.ReadInt32LittleEndian(bytes);
        int valueLength = BinaryPrimitives.ReadInt32LittleEndian(bytes[4..]);
        long created = BinaryPrimitives.ReadInt64LittleEndian(bytes[8..]);
        long modified = BinaryPrimitives.ReadInt64LittleEndian(bytes[16..]);
        long version = BinaryPrimitives.ReadInt64LittleEndian(bytes[24..]);
        ReadOnlySpan<byte> rest = bytes[HeaderBytes..];
        if (keyLength < 0 || valueLength < 0 || (long)keyLength + valueLength > rest.Length) return false;
        if (created < 1 || modified < created || version < 1) return false;
        record = KeyValueRecord.Restore(rest[..keyLength], rest.Slice(keyLength, valueLength), created, modified, version);
        bytes = rest[(keyLength + valueLength)..];
        return true;
    }
}
