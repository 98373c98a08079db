using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;

namespace DEngine;

/// <summary>What the entries of a range are sorted by. Equal ones are in ascending order of key. On the wire: never renumber.</summary>
public enum RangeOrder : byte
{
    Key = 0,
    Version = 1,
    CreateRevision = 2,
    Revision = 3,
    Value = 4,
}

/// <summary>How a range is read. Filters come first, then the order, then the limit.</summary>
public sealed record RangeOptions
{
    internal static RangeOptions Default { get; } = new();

    /// <summary>Read the store as it was at this revision; 0: as it is now.</summary>
    public long Revision { get; init; }

    /// <summary>Most entries, 1 to 10,000. A page ends earlier when its keys and values have 4 MiB.</summary>
    public int Limit { get; init; } = 1000;

    public RangeOrder OrderBy { get; init; }

    public bool Descending { get; init; }

    /// <summary>Leave the values out.</summary>
    public bool KeysOnly { get; init; }

    /// <summary>Count all keys of the range too, whatever the limit and the filters.</summary>
    public bool WithCount { get; init; }

    /// <summary>Count the keys, and give no entries.</summary>
    public bool CountOnly { get; init; }

    /// <summary>Only keys last changed at this revision or later; 0: no filter.</summary>
    public long MinRevision { get; init; }

    /// <summary>Only keys last changed at this revision or earlier; 0: no filter.</summary>
    public long MaxRevision { get; init; }

    /// <summary>Only keys created at this revision or later; 0: no filter.</summary>
    public long MinCreateRevision { get; init; }

    /// <summary>Only keys created at this revision or earlier; 0: no filter.</summary>
    public long MaxCreateRevision { get; init; }

    /// <summary>What the read may rely on; null for the configured default. No effect inside a transaction.</summary>
    public ReadConsistency? Consistency { get; init; }
}

/// <summary>A page of a range, all of one revision.</summary>
/// <param name="Entries">In the order that was asked for.</param>
/// <param name="More">The limit has left entries out.</param>
/// <param name="Count">All keys of the range, if <see cref="RangeOptions.WithCount"/> or <see cref="RangeOptions.CountOnly"/> asked for it.</param>
/// <param name="Revision">The state that was read. A watch from the next revision misses nothing, and repeats nothing.</param>
public sealed record RangeResult(IReadOnlyList<KeyValueEntry> Entries, bool More, long? Count, long Revision)
{
    /// <summary>The revision of the store's last change when it was read.</summary>
    public long StoreRevision { get; init; }

    /// <summary>In place of <see cref="Entries"/>, if the query's <see cref="StoreQuery.Memory"/> has declined them.</summary>
    internal UnreadPage? Unread { get; init; }
}
