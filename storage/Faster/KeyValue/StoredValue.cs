using System.Runtime.InteropServices;
using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Storage.Faster.KeyValue;

/// <summary>What a record of the tree has in the place of its value, so that nothing is read to weigh or to remove it. Never leaves the process.</summary>
/// <param name="Number">Under which its <see cref="ValueVolume"/> keeps the value.</param>
/// <param name="Digest">Of the record with its value.</param>
/// <param name="Length">Bytes of the value.</param>
internal readonly record struct StoredValue(long Number, ulong Digest, int Length)
{
    public static StoredValue Of(KeyValueRecord record) => MemoryMarshal.Read<StoredValue>(record.Value.Span);

    public byte[] ToBytesAfter(ReadOnlySpan<byte> key) => [.. key, .. MemoryMarshal.AsBytes(new ReadOnlySpan<StoredValue>(in this))];
}
