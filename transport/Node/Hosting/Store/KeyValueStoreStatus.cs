namespace DEngine;

/// <summary>The key-value store as one node has applied it. The metrics <c>dengine_store_*</c> have the same numbers.</summary>
public sealed record KeyValueStoreStatus
{
    /// <summary>The revision of the last change; 0 below feature level 0.2.</summary>
    public long Revision { get; init; }

    /// <summary>The oldest revision that can be read or watched from; 0 below feature level 0.2.</summary>
    public long CompactRevision { get; init; }

    /// <summary>Keys that exist.</summary>
    public long Keys { get; init; }

    /// <summary>Bytes of these keys and their values.</summary>
    public long LiveBytes { get; init; }

    /// <summary>Bytes of the old versions that are kept.</summary>
    public long HistoryBytes { get; init; }

    /// <summary>The cluster's bound of <see cref="LiveBytes"/>; 0: none.</summary>
    public long QuotaBytes { get; init; }

    /// <summary>Leases that exist.</summary>
    public long Leases { get; init; }
}
