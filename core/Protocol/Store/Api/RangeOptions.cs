using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;

namespace DEngine;

/// <summary>Specifies the field by which the entries of a range are sorted. Entries that compare equal are returned in ascending key order.</summary>
/// <remarks>The numeric values are sent on the wire, and must never change.</remarks>
public enum RangeOrder : byte
{
    /// <summary>Sorts by key.</summary>
    Key = 0,

    /// <summary>Sorts by the key's version.</summary>
    Version = 1,

    /// <summary>Sorts by the revision at which the key was created.</summary>
    CreateRevision = 2,

    /// <summary>Sorts by the revision at which the key was last modified.</summary>
    Revision = 3,

    /// <summary>Sorts by value.</summary>
    Value = 4,
}

/// <summary>Options for reading a range of keys. The filters are applied first, then the sort order, and then the limit.</summary>
public sealed record RangeOptions
{
    internal static RangeOptions Default { get; } = new();

    /// <summary>Gets the revision at which to read the store. The default, 0, reads the current state.</summary>
    public long Revision { get; init; }

    /// <summary>
    /// Gets the maximum number of entries to return, from 1 to 10,000. The default is 1,000. A page ends earlier if its keys and values reach 4 MiB.
    /// </summary>
    public int Limit { get; init; } = 1000;

    /// <summary>Gets the field by which the entries are sorted. The default is <see cref="RangeOrder.Key"/>.</summary>
    public RangeOrder OrderBy { get; init; }

    /// <summary>Gets whether the entries are sorted in descending order.</summary>
    public bool Descending { get; init; }

    /// <summary>Gets whether the values are omitted from the entries.</summary>
    public bool KeysOnly { get; init; }

    /// <summary>Gets whether the result includes the total number of keys in the range, regardless of the limit and the filters.</summary>
    public bool WithCount { get; init; }

    /// <summary>Gets whether only the number of keys is returned, without any entries.</summary>
    public bool CountOnly { get; init; }

    /// <summary>Gets the lowest last-modified revision that a returned key may have. The default, 0, disables this filter.</summary>
    public long MinRevision { get; init; }

    /// <summary>Gets the highest last-modified revision that a returned key may have. The default, 0, disables this filter.</summary>
    public long MaxRevision { get; init; }

    /// <summary>Gets the lowest create revision that a returned key may have. The default, 0, disables this filter.</summary>
    public long MinCreateRevision { get; init; }

    /// <summary>Gets the highest create revision that a returned key may have. The default, 0, disables this filter.</summary>
    public long MaxCreateRevision { get; init; }

    /// <summary>Gets the consistency level of the read, or null to use the configured default. It has no effect inside a transaction.</summary>
    public ReadConsistency? Consistency { get; init; }
}

/// <summary>One page of the entries in a range, all read at the same revision.</summary>
/// <param name="Entries">The entries, in the requested order.</param>
/// <param name="More">Whether more entries matched than fit in this page.</param>
/// <param name="Count">
/// The total number of keys in the range, if <see cref="RangeOptions.WithCount"/> or <see cref="RangeOptions.CountOnly"/> was set; otherwise, null.
/// </param>
/// <param name="Revision">The revision at which the range was read. A watch that starts at the next revision neither misses nor repeats a change.</param>
public sealed record RangeResult(IReadOnlyList<KeyValueEntry> Entries, bool More, long? Count, long Revision)
{
    /// <summary>Gets the revision of the store's latest change at the time of the read.</summary>
    public long StoreRevision { get; init; }

    /// <summary>
    /// The entries in a form that is read later from the store. It is set instead of <see cref="Entries"/> if the query's
    /// <see cref="StoreQuery.Memory"/> had no capacity to hold them.
    /// </summary>
    internal UnreadPage? Unread { get; init; }
}
