namespace DEngine;

/// <summary>The statistics of the key-value store, as applied on one node. The <c>dengine_store_*</c> metrics report the same values.</summary>
public sealed record KeyValueStoreStatus
{
    /// <summary>Gets the revision of the last change. It is 0 while the cluster's feature level (its data format version) is below 0.2.</summary>
    public long Revision { get; init; }

    /// <summary>
    /// Gets the oldest revision that can be read or watched from. It is 0 while the cluster's feature level (its data format version) is below 0.2.
    /// </summary>
    public long CompactRevision { get; init; }

    /// <summary>Gets the number of keys in the store.</summary>
    public long Keys { get; init; }

    /// <summary>Gets the size of the current keys and their values, in bytes.</summary>
    public long LiveBytes { get; init; }

    /// <summary>Gets the size of the older versions of keys that have not been compacted yet, in bytes.</summary>
    public long HistoryBytes { get; init; }

    /// <summary>Gets the cluster's limit on <see cref="LiveBytes"/>, or 0 if there is no limit.</summary>
    public long QuotaBytes { get; init; }

    /// <summary>Gets the number of leases in the store.</summary>
    public long Leases { get; init; }
}
