using System.Buffers.Binary;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>Keeps only the length and the digest of each value. That is enough to judge a snapshot, in the memory of its keys.</summary>
internal sealed class CheckedValues : IValueStore
{
    public static CheckedValues Instance { get; } = new();

    public ReadOnlyMemory<byte> Keep(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, ulong digest, ReadOnlyMemory<byte> payload)
    {
        byte[] bytes = new byte[key.Length + sizeof(ulong) + sizeof(int)];
        key.CopyTo(bytes);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(key.Length), digest);
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(key.Length + sizeof(ulong)), value.Length);
        return bytes;
    }

    public KeyValueRecord Load(KeyValueRecord record) => throw new NotSupportedException("A store that only judges a snapshot has no values.");

    public int LengthOf(KeyValueRecord record) => BinaryPrimitives.ReadInt32LittleEndian(record.Value.Span[sizeof(ulong)..]);

    public ulong Release(KeyValueRecord record) => BinaryPrimitives.ReadUInt64LittleEndian(record.Value.Span);
}
