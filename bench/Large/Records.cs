using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Google.Protobuf;

namespace DEngine.Bench.Large;

/// <summary>Keys and values as functions of a key's number and version, so that gigabytes can be verified without a copy of them.</summary>
internal static class Records
{
    public const int KeyBytes = 16, LargeValueBytes = 4096, SmallValueBytes = 100;

    public static ByteString Key(int key) => ByteString.CopyFromUtf8($"key-{key:D12}");

    /// <summary>Returns a value that begins with its version. The rest is SplitMix64 output, which no store can compress.</summary>
    public static ByteString Value(int key, int version, int bytes)
    {
        byte[] value = new byte[(bytes + 7) & ~7];
        ulong state = ((ulong)key << 32) | (uint)version;
        foreach (ref ulong word in MemoryMarshal.Cast<byte, ulong>(value.AsSpan()))
        {
            word = state += 0x9E3779B97F4A7C15;
            word = (word ^ (word >> 30)) * 0xBF58476D1CE4E5B9;
            word = (word ^ (word >> 27)) * 0x94D049BB133111EB;
            word ^= word >> 31;
        }

        BinaryPrimitives.WriteInt32LittleEndian(value, version);
        return UnsafeByteOperations.UnsafeWrap(value.AsMemory(0, bytes));
    }

    /// <summary>Returns the version of a value, or null if the bytes are not a <see cref="Value"/> of this key.</summary>
    public static int? VersionOf(int key, ByteString value, int bytes) =>
        BinaryPrimitives.TryReadInt32LittleEndian(value.Span, out int version) && value.Span.SequenceEqual(Value(key, version, bytes).Span) ? version : null;
}
