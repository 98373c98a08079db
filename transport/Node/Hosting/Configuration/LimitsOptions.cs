using DEngine.Protocol.KeyValue;

namespace DEngine.Configuration;

/// <summary>
/// The largest key and value (<c>[raft.limits]</c>), larger ones are refused before they reach the log; and how many clients may be connected.
/// </summary>
public sealed class LimitsOptions
{
    internal const int TxnOpsCeiling = StoreLimits.OperationsCeiling;

    private int? _maxConnections;

    /// <summary>Bytes of a key. Default 4096, range 1 to 65536.</summary>
    public int MaxKeyBytes { get; set; } = 4_096;

    /// <summary>Bytes of a value. Default 1572864, range 1 to 16777216.</summary>
    public int MaxValueBytes { get; set; } = KeyValueLimits.DefaultValueBytesMax;

    /// <summary>Conditions of a transaction, and operations of each branch. Default 128, range 128 to 4096. More than 128 need feature level 0.5.</summary>
    public int MaxTxnOps { get; set; } = StoreLimits.OperationsMax;

    /// <summary>
    /// Connections of clients at one time, HTTP included. Default 10000, range 1 to 1000000. Unless it is set, it is no more than the memory budget
    /// holds. It is never more than the system's limit on open files leaves: 576 of 1024.
    /// </summary>
    public int MaxConnections
    {
        get => _maxConnections ?? 10_000;
        set => _maxConnections = value;
    }

    internal bool HasMaxConnections => _maxConnections is not null;
}
