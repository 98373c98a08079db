using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>Reads the values of a store's versions. Any thread, while it has a <see cref="StoreView"/> that shows the version.</summary>
internal interface IValueReader
{
    /// <returns>The value, whose bytes never change.</returns>
    /// <exception cref="IOException">The value is on a disk and cannot be read.</exception>
    ReadOnlyMemory<byte> Load(in Row row);

    /// <summary><see cref="Load"/> for a pass over everything, which is not to fill a cache.</summary>
    ReadOnlyMemory<byte> LoadOnce(in Row row) => Load(row);
}

/// <summary>Where a new long value goes.</summary>
internal enum ValuePlace
{
    /// <summary>Only <see cref="IValueStore.OnAdded"/> gets it.</summary>
    Elsewhere,

    /// <summary>It stays in memory for good, so its slab packs it, and lets go of the log's array.</summary>
    Slabs,

    /// <summary>It leaves memory soon after its entry does, so it may stay in the log's array.</summary>
    SlabsUntilEvicted,
}

/// <summary>Where long values lie: all that the stores in memory, in pages and on FASTER differ in.</summary>
internal interface IValueStore : IValueReader
{
    ValuePlace Place => ValuePlace.Elsewhere;

    /// <summary>For the <see cref="RecentReads"/>.</summary>
    long RecentBytesMax => 16 << 20;

    /// <summary>Gives a value if that takes no disk; else null. Any thread.</summary>
    ReadOnlyMemory<byte>? FindInMemory(in Row row) => row.TryGetValue(out ReadOnlyMemory<byte> value) ? value : default(ReadOnlyMemory<byte>?);

    /// <summary>A new version or tombstone has become part of the state. Their addresses have no gaps. The writer's thread.</summary>
    void OnAdded(long address, in NewRow row)
    {
    }

    /// <summary>The state has dropped a version or a tombstone. Open views may still read it. The writer's thread.</summary>
    void OnDropped(in Row row)
    {
    }
}

/// <summary>All values stay in their slabs.</summary>
internal sealed class MemoryValues : IValueStore
{
    public static MemoryValues Instance { get; } = new();

    public ValuePlace Place => ValuePlace.Slabs;

    public ReadOnlyMemory<byte> Load(in Row row)
    {
        Invariant.Holds(row.TryGetValue(out ReadOnlyMemory<byte> value), "the store in memory evicts no value");
        return value;
    }
}
