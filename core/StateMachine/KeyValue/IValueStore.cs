using System.Runtime.InteropServices;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>Reads the values of a store's records. Any thread.</summary>
internal interface IValueReader
{
    /// <summary>The record with its value.</summary>
    /// <exception cref="IOException">The value is on a disk and cannot be read.</exception>
    KeyValueRecord Load(KeyValueRecord record);

    /// <summary><see cref="Load"/> for a pass over everything, which is not to fill a cache.</summary>
    KeyValueRecord LoadOnce(KeyValueRecord record) => Load(record);

    /// <summary>Bytes of the value, without reading it.</summary>
    int LengthOf(KeyValueRecord record);
}

/// <summary>Where values lie: all that the stores in memory, in pages and on FASTER differ in. Only <see cref="OnKept"/> and <see cref="OnDropped"/> see tombstones.</summary>
internal interface IValueStore : IValueReader
{
    /// <summary>Keeps a value, and gives the bytes of its record: the key, then the value or what stands for it. The writer's thread.</summary>
    /// <param name="key">Valid during the call.</param>
    /// <param name="value">Valid during the call.</param>
    /// <param name="digest">Of the record with its value.</param>
    /// <param name="payload">May be kept. Key and value often lie in it.</param>
    ReadOnlyMemory<byte> Keep(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, ulong digest, ReadOnlyMemory<byte> payload);

    /// <summary>Lets go of a value as soon as no published state shows it. The writer's thread.</summary>
    /// <returns>The digest of its record.</returns>
    ulong Release(KeyValueRecord record);

    /// <summary>The object of this version that has its value in memory, if one does. Any thread.</summary>
    KeyValueRecord? FindCached(KeyValueRecord record) => null;

    /// <summary>A version has become part of the state. The writer's thread.</summary>
    void OnKept(KeyValueRecord record, ulong digest)
    {
    }

    /// <summary>A tombstone has left history. The writer's thread.</summary>
    void OnDropped(KeyValueRecord tombstone)
    {
    }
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

    public int LengthOf(KeyValueRecord record) => record.ValueLength;

    /// <summary>The digest is computed anew: had the memory changed by itself meanwhile, the store's digest is wrong from here on, and the others notice.</summary>
    public ulong Release(KeyValueRecord record) => record.Digest();
}
