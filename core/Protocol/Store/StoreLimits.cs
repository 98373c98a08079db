namespace DEngine.Protocol.KeyValue;

/// <summary>Limits of transactions, leases and answers. Those that a command is measured against when it is applied belong to feature level 0.2: never change one.</summary>
internal static class StoreLimits
{
    /// <summary>Conditions of a transaction, and operations of each branch. A nested transaction gets what its parent's longest list leaves, as in etcd.</summary>
    /// <remarks>It is the default of a setting, and the limit of the log below feature level 0.5.</remarks>
    public const int OperationsMax = 128;

    /// <summary>The highest value of that setting, and the limit of the log from feature level 0.5 on.</summary>
    public const int OperationsCeiling = 4096;

    /// <summary>Conditions and operations of a transaction with all that is nested in it. This bounds the reply that a session remembers.</summary>
    /// <remarks>It grows with the setting of <see cref="OperationsMax"/>.</remarks>
    public const int PartsMax = PartsPerOperation * OperationsMax;

    public const int PartsCeiling = PartsPerOperation * OperationsCeiling;

    public const int PartsPerOperation = 4;

    public const int DepthMax = 16;

    /// <summary>Keys that one transaction compares and deletes, and keys of one lease: the loop does nothing else while it goes through them.</summary>
    public const int KeysPerRevisionMax = 200_000;

    /// <summary>Bytes of stored values that one transaction compares or keeps, beyond the last. A short command could else make the loop read and copy gigabytes.</summary>
    public const int StoredBytesMax = 8 << 20;

    /// <summary>Granted leases above which none is granted. A put with a time to live is not refused, for its lease is bounded by its key.</summary>
    public const int LeasesMax = 1_000_000;

    public const int RenewalsMax = 512;

    public const long TimeToLiveMsMin = 100;

    public const long TimeToLiveMsMax = 9_000_000_000_000;

    public const int PageEntriesMax = 10_000;

    /// <summary>Bytes of keys and values of one page, beyond its first entry.</summary>
    public const int PageBytesMax = 4 << 20;

    /// <summary>Bytes of all entries that one transaction answers with.</summary>
    public const int ResultBytesMax = 64 << 20;

    /// <summary>A transaction may always have so many bytes, however small the configured limits of keys and values are.</summary>
    public const int TransactionBytesLeast = 2 << 20;
}
