namespace DEngine.Protocol.KeyValue;

/// <summary>
/// The limits on transactions, leases and responses. The limits that are checked when a command is applied are part of feature level 0.2, and must never
/// change.
/// </summary>
internal static class StoreLimits
{
    /// <summary>
    /// The maximum number of conditions in a transaction, and of operations in each branch. As in etcd, a nested transaction may use only what its parent's
    /// longest list leaves over.
    /// </summary>
    /// <remarks>This is the default of a setting, and the limit for log entries below feature level 0.5.</remarks>
    public const int OperationsMax = 128;

    /// <summary>
    /// The highest value of the setting whose default is <see cref="OperationsMax"/>, and the limit for log entries from feature level 0.5 on.
    /// </summary>
    public const int OperationsCeiling = 4096;

    /// <summary>
    /// The maximum number of conditions and operations in a transaction, including all nested ones. This bounds the size of the reply that a session remembers.
    /// </summary>
    /// <remarks>It grows with the setting of <see cref="OperationsMax"/>.</remarks>
    public const int PartsMax = PartsPerOperation * OperationsMax;

    public const int PartsCeiling = PartsPerOperation * OperationsCeiling;

    public const int PartsPerOperation = 4;

    public const int DepthMax = 16;

    /// <summary>
    /// The maximum number of keys that one transaction compares and deletes, and of keys that one lease has. The event loop does nothing else while it
    /// processes them.
    /// </summary>
    public const int KeysPerRevisionMax = 200_000;

    /// <summary>
    /// The maximum size of the stored values that one transaction compares or keeps, not counting the last value. Without this limit, a short command could
    /// make the event loop read and copy gigabytes.
    /// </summary>
    public const int StoredBytesMax = 8 << 20;

    /// <summary>
    /// The maximum number of granted leases. A put with a time to live is not subject to it, because such leases are bounded by the number of keys.
    /// </summary>
    public const int LeasesMax = 1_000_000;

    public const int RenewalsMax = 512;

    public const long TimeToLiveMsMin = 100;

    public const long TimeToLiveMsMax = 9_000_000_000_000;

    public const int PageEntriesMax = 10_000;

    /// <summary>The maximum size of the keys and values in one page, not counting its first entry.</summary>
    public const int PageBytesMax = 4 << 20;

    /// <summary>The maximum total size of the entries that one transaction returns.</summary>
    public const int ResultBytesMax = 64 << 20;

    /// <summary>The size in bytes that a transaction may always have, however small the configured limits on keys and values are.</summary>
    public const int TransactionBytesFloor = 2 << 20;
}
