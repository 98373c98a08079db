namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>Where values lie: all that the store in memory and the one on FASTER differ in. It never sees a tombstone.</summary>
internal interface IValueStore
{
    /// <summary>Keeps a value, and gives the bytes of its record: the key, then the value or what stands for it. The writer's thread.</summary>
    /// <param name="key">Copied.</param>
    /// <param name="value">Copied.</param>
    /// <param name="digest">Of the record with its value.</param>
    byte[] Keep(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, ulong digest);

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
    public static MemoryValues Instance { get; } = new();

    public byte[] Keep(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, ulong digest) => [.. key, .. value];

    public KeyValueRecord Load(KeyValueRecord record) => record;

    public int LengthOf(KeyValueRecord record) => record.Value.Length;

    /// <summary>The digest is computed anew: had the memory changed by itself meanwhile, the store's digest is wrong from here on, and the others notice.</summary>
    public ulong Release(KeyValueRecord record) => record.Digest();
}
