using System.Runtime.InteropServices;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>Where values lie: all that the store in memory and the one on FASTER differ in. It never sees a tombstone.</summary>
internal interface IValueStore
{
    /// <summary>Keeps a value, and gives the bytes of its record: the key, then the value or what stands for it. The writer's thread.</summary>
    /// <param name="key">Valid during the call.</param>
    /// <param name="value">Valid during the call.</param>
    /// <param name="digest">Of the record with its value.</param>
    /// <param name="payload">May be kept. Key and value often lie in it.</param>
    ReadOnlyMemory<byte> Keep(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, ulong digest, ReadOnlyMemory<byte> payload);

    /// <summary>The record with its value. Any thread.</summary>
    /// <exception cref="IOException">The value is on a disk and cannot be read.</exception>
    KeyValueRecord Load(KeyValueRecord record);

    /// <summary>Bytes of the value, without reading it. Any thread.</summary>
    int LengthOf(KeyValueRecord record);

    /// <summary>Lets go of a value as soon as no published state shows it. The writer's thread.</summary>
    /// <returns>The digest of its record.</returns>
    ulong Release(KeyValueRecord record);
}

/// <summary>Each record holds its value itself.</summary>
internal sealed class MemoryValues : IValueStore
{
    /// <summary>What a record may keep alive beyond key and value: enough for the headers of a put.</summary>
    private const int SlackBytesMax = 48;

    public static MemoryValues Instance { get; } = new();

    /// <summary>A plain put shares its array with the log, which halves what the collector has to move and the memory of recent writes.</summary>
    public ReadOnlyMemory<byte> Keep(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, ulong digest, ReadOnlyMemory<byte> payload)
    {
        int length = key.Length + value.Length;
        if (payload.Length >= length && MemoryMarshal.TryGetArray(payload, out ArraySegment<byte> kept) && kept.Array!.Length - length <= SlackBytesMax)
        {
            // Spans are equal if they are the same place.
            ReadOnlySpan<byte> tail = kept.AsSpan(payload.Length - length);
            if (tail[..key.Length] == key && tail[key.Length..] == value) return payload[^length..];
        }

        return (byte[])[.. key, .. value];
    }

    public KeyValueRecord Load(KeyValueRecord record) => record;

    public int LengthOf(KeyValueRecord record) => record.Value.Length;

    /// <summary>The digest is computed anew: had the memory changed by itself meanwhile, the store's digest is wrong from here on, and the others notice.</summary>
    public ulong Release(KeyValueRecord record) => record.Digest();
}
