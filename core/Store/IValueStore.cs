using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>Reads the values of a store's versions. Any thread may call it while it holds a <see cref="StoreView"/> that contains the version.</summary>
internal interface IValueReader
{
    /// <returns>The value, whose bytes never change.</returns>
    /// <exception cref="IOException">The value is on disk and cannot be read.</exception>
    ReadOnlyMemory<byte> Load(in Row row);

    /// <summary>Loads a value like <see cref="Load"/>, but for a full scan, which should not fill the cache.</summary>
    ReadOnlyMemory<byte> LoadOnce(in Row row) => Load(row);
}

/// <summary>Specifies where a new long value is stored.</summary>
internal enum ValueLocation
{
    /// <summary>The value is not stored in a slab. It is only passed to <see cref="IValueStore.OnAdded"/>.</summary>
    Elsewhere,

    /// <summary>The value stays in memory permanently, so its slab packs it and releases the log's array.</summary>
    Slabs,

    /// <summary>The value leaves memory soon after its log entry does, so it may stay in the log's array.</summary>
    SlabsUntilEvicted,
}

/// <summary>Stores long values. This is the only difference between the in-memory, paged and FASTER stores.</summary>
internal interface IValueStore : IValueReader
{
    ValueLocation Place => ValueLocation.Elsewhere;

    /// <summary>The memory limit of <see cref="RecentReads"/>, in bytes.</summary>
    long RecentBytesMax => 16 << 20;

    /// <summary>Returns a value if that needs no disk access, and otherwise null. Thread-safe.</summary>
    ReadOnlyMemory<byte>? FindInMemory(in Row row) => row.TryGetValue(out ReadOnlyMemory<byte> value) ? value : default(ReadOnlyMemory<byte>?);

    /// <summary>Called on the writer's thread when a new version or tombstone has been added to the state. Successive addresses have no gaps.</summary>
    void OnAdded(long address, in NewRow row)
    {
    }

    /// <summary>Called on the writer's thread when a version or tombstone has been dropped from the state. Open views may still read it.</summary>
    void OnDropped(in Row row)
    {
    }
}

/// <summary>A value store that keeps all values in their slabs.</summary>
internal sealed class MemoryValues : IValueStore
{
    public static MemoryValues Instance { get; } = new();

    public ValueLocation Place => ValueLocation.Slabs;

    public ReadOnlyMemory<byte> Load(in Row row)
    {
        Invariant.Holds(row.TryGetValue(out ReadOnlyMemory<byte> value), "the in-memory store never evicts a value");
        return value;
    }
}
