using DEngine.Configuration.Loading;
using DEngine.Configuration.Section;

namespace DEngine.Configuration;

/// <summary>
/// Everything that a node is told before it starts, one property per section of the configuration file. Filled by
/// <see cref="ConfigurationLoader"/> from a file, or by hand and then judged by <see cref="ConfigurationLoader.Check"/>. Not to be changed once
/// the node runs: it reads them at start only.
/// </summary>
public sealed class DEngineOptions
{
    /// <summary><c>[cluster]</c>: this node's number, where it listens, and the members.</summary>
    public ClusterOptions Cluster { get; set; } = new();

    /// <summary><c>[raft.election]</c></summary>
    public ElectionOptions Election { get; set; } = new();

    /// <summary><c>[raft.replication]</c></summary>
    public ReplicationOptions Replication { get; set; } = new();

    /// <summary><c>[raft.batching]</c></summary>
    public BatchingOptions Batching { get; set; } = new();

    /// <summary><c>[raft.read_consistency]</c></summary>
    public ReadConsistencyOptions ReadConsistency { get; set; } = new();

    /// <summary><c>[raft.persistence]</c></summary>
    public PersistenceOptions Persistence { get; set; } = new();

    /// <summary><c>[raft.snapshot]</c></summary>
    public SnapshotOptions Snapshot { get; set; } = new();

    /// <summary><c>[raft.backpressure]</c></summary>
    public BackpressureOptions Backpressure { get; set; } = new();

    /// <summary><c>[raft.membership.promotion]</c> and <c>learner_catchup_threshold</c> of <c>[raft]</c>.</summary>
    public PromotionOptions Promotion { get; set; } = new();

    /// <summary><c>[raft.watch]</c></summary>
    public WatchOptions Watch { get; set; } = new();

    /// <summary><c>[raft.limits]</c></summary>
    public LimitsOptions Limits { get; set; } = new();

    /// <summary><c>[store]</c></summary>
    public KeyValueStoreOptions Store { get; set; } = new();

    /// <summary><c>[memory]</c></summary>
    public MemoryOptions Memory { get; set; } = new();

    /// <summary><c>[storage]</c></summary>
    public StorageOptions Storage { get; set; } = new();

    /// <summary><c>[backup]</c></summary>
    public BackupOptions Backup { get; set; } = new();

    /// <summary><c>[handlers]</c></summary>
    public HandlersOptions Handlers { get; set; } = new();

    /// <summary><c>[monitoring]</c></summary>
    public MonitoringOptions Monitoring { get; set; } = new();

    /// <summary><c>[tls]</c></summary>
    public TlsOptions Tls { get; set; } = new();

    /// <summary><c>[auth]</c></summary>
    public AuthOptions Auth { get; set; } = new();

    /// <summary>Null unless a section of the application's configuration has been read into these options.</summary>
    internal SectionReport? Section { get; set; }

    /// <summary>A copy with another data directory. It shares everything else.</summary>
    internal DEngineOptions WithDbRootDir(string directory)
    {
        var copy = (DEngineOptions)MemberwiseClone();
        copy.Cluster = Cluster.WithDbRootDir(directory);
        return copy;
    }

    /// <summary>Takes over what another one says, section by section.</summary>
    internal void Take(DEngineOptions other)
    {
        (Cluster, Election, Replication, Batching) = (other.Cluster, other.Election, other.Replication, other.Batching);
        (ReadConsistency, Persistence, Snapshot, Backpressure) = (other.ReadConsistency, other.Persistence, other.Snapshot, other.Backpressure);
        (Promotion, Watch, Limits, Store, Memory) = (other.Promotion, other.Watch, other.Limits, other.Store, other.Memory);
        (Storage, Monitoring, Tls, Auth) = (other.Storage, other.Monitoring, other.Tls, other.Auth);
        (Backup, Handlers) = (other.Backup, other.Handlers);
    }
}
