using DEngine.Protocol.KeyValue;

namespace DEngine.Configuration;

/// <summary>
/// Limits on keys, values, transactions and client connections (<c>[raft.limits]</c>). A key or value that is too large is rejected before it reaches the log.
/// </summary>
public sealed class LimitsOptions
{
    internal const int TxnOpsCeiling = StoreLimits.OperationsCeiling;

    private int? _maxConnections;

    /// <summary>Gets or sets the maximum size of a key, in bytes. The default is 4,096, and the range is 1 to 65,536.</summary>
    public int MaxKeyBytes { get; set; } = 4_096;

    /// <summary>Gets or sets the maximum size of a value, in bytes. The default is 1,572,864 (1.5 MiB), and the range is 1 to 16,777,216 (16 MiB).</summary>
    public int MaxValueBytes { get; set; } = KeyValueLimits.DefaultValueBytesMax;

    /// <summary>
    /// Gets or sets the maximum number of conditions in a transaction, and of operations in each of its branches. The default is 128, and the range is 128 to
    /// 4,096. A value above 128 requires the cluster's feature level (its data format version) to be 0.5 or later.
    /// </summary>
    public int MaxTxnOps { get; set; } = StoreLimits.OperationsMax;

    /// <summary>
    /// Gets or sets the maximum number of concurrent client connections, including HTTP. The default is 10,000, or less with a small memory budget, and the
    /// range is 1 to 1,000,000. The open-file limit also caps it: a limit of 1,024 files allows 576 connections.
    /// </summary>
    public int MaxConnections
    {
        get => _maxConnections ?? 10_000;
        set => _maxConnections = value;
    }

    internal bool HasMaxConnections => _maxConnections is not null;
}
