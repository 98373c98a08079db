using DEngine.Configuration.Loading;
using DEngine.Configuration.Section;

namespace DEngine.Configuration;

/// <summary>
/// The options of a DEngine node, with one property for each section of the configuration file. Load them from a file with <see cref="ConfigurationLoader"/>,
/// or set them in code and validate them with <see cref="ConfigurationLoader.Check"/>. The node reads them only at startup, so do not change them while it is
/// running.
/// </summary>
public sealed class DEngineOptions
{
    /// <summary>Gets or sets this node's ID, addresses and directories, and the cluster's initial members (<c>[cluster]</c>).</summary>
    public ClusterOptions Cluster { get; set; } = new();

    /// <summary>Gets or sets the election timeouts (<c>[raft.election]</c>).</summary>
    public ElectionOptions Election { get; set; } = new();

    /// <summary>Gets or sets the options for heartbeats and log replication (<c>[raft.replication]</c>).</summary>
    public ReplicationOptions Replication { get; set; } = new();

    /// <summary>Gets or sets the options for request batching (<c>[raft.batching]</c>).</summary>
    public BatchingOptions Batching { get; set; } = new();

    /// <summary>Gets or sets the options for read consistency (<c>[raft.read_consistency]</c>).</summary>
    public ReadConsistencyOptions ReadConsistency { get; set; } = new();

    /// <summary>Gets or sets the options for write durability (<c>[raft.persistence]</c>).</summary>
    public PersistenceOptions Persistence { get; set; } = new();

    /// <summary>Gets or sets the options for writing and sending snapshots (<c>[raft.snapshot]</c>).</summary>
    public SnapshotOptions Snapshot { get; set; } = new();

    /// <summary>Gets or sets the limits on pending requests (<c>[raft.backpressure]</c>).</summary>
    public BackpressureOptions Backpressure { get; set; } = new();

    /// <summary>
    /// Gets or sets the options for promoting learners (<c>[raft.membership.promotion]</c>, and <c>learner_catchup_threshold</c> in <c>[raft]</c>).
    /// </summary>
    public PromotionOptions Promotion { get; set; } = new();

    /// <summary>Gets or sets the options for watches (<c>[raft.watch]</c>).</summary>
    public WatchOptions Watch { get; set; } = new();

    /// <summary>Gets or sets the limits on keys, values, transactions and client connections (<c>[raft.limits]</c>).</summary>
    public LimitsOptions Limits { get; set; } = new();

    /// <summary>Gets or sets the history retention and storage quota of the key-value store (<c>[store]</c>).</summary>
    public KeyValueStoreOptions Store { get; set; } = new();

    /// <summary>Gets or sets the node's memory budget (<c>[memory]</c>).</summary>
    public MemoryOptions Memory { get; set; } = new();

    /// <summary>Gets or sets the storage backends and the options for the scrub, a background check for disk corruption (<c>[storage]</c>).</summary>
    public StorageOptions Storage { get; set; } = new();

    /// <summary>Gets or sets the options for continuous backup (<c>[backup]</c>).</summary>
    public BackupOptions Backup { get; set; } = new();

    /// <summary>
    /// Gets or sets the options for pausing timers, the handlers of events and external calls, and hosted services that run only on the leader
    /// (<c>[handlers]</c>).
    /// </summary>
    public HandlersOptions Handlers { get; set; } = new();

    /// <summary>Gets or sets the options for the monitoring port and for logging slow and large requests (<c>[monitoring]</c>).</summary>
    public MonitoringOptions Monitoring { get; set; } = new();

    /// <summary>Gets or sets the TLS options (<c>[tls]</c>).</summary>
    public TlsOptions Tls { get; set; } = new();

    /// <summary>Gets or sets the options for authentication tokens and the audit log (<c>[auth]</c>).</summary>
    public AuthOptions Auth { get; set; } = new();

    /// <summary>
    /// Gets or sets a value indicating whether <c>AddDEngine</c> runs an empty single node for a test instead of the configured node. That node listens on a
    /// free loopback port, uses no peers, TLS or archive, and keeps its data in a new directory that is deleted with the host.
    /// </summary>
    /// <remarks>
    /// The key <c>DEngine:Temporary</c> in the application's configuration enables this option, wherever the other options come from. It is applied after all
    /// other configuration. It is rejected in the Production environment, and for a node that <c>AddDEngine</c> has not registered.
    /// </remarks>
    public bool Temporary { get; set; }

    /// <summary>Whether <see cref="Temporary"/> has been applied, so that these options no longer refer to any real data.</summary>
    internal bool IsIsolated { get; set; }

    /// <summary>The result of reading a section of the application's configuration into these options, or null if none was read.</summary>
    internal SectionReport? Section { get; set; }

    /// <summary>The path of the file from which these options were loaded, as it was given. Null if there is no such file.</summary>
    internal string? ConfigurationPath { get; set; }

    /// <summary>Whether the node's port uses TLS, with certificates or with the secret.</summary>
    internal bool UsesTls => Tls.EnableTls || Cluster.Secret is not null;

    /// <summary>Whether the node's port accepts only TLS.</summary>
    internal bool RequiresTls => UsesTls && !Tls.AllowClearText;

    /// <summary>Returns a copy with a different data directory. The copy shares all other sections with this instance.</summary>
    internal DEngineOptions WithDbRootDir(string directory)
    {
        var copy = (DEngineOptions)MemberwiseClone();
        copy.Cluster = Cluster.WithDbRootDir(directory);
        return copy;
    }

    /// <summary>Takes over all sections of another instance.</summary>
    internal void Take(DEngineOptions other)
    {
        (Cluster, Election, Replication, Batching) = (other.Cluster, other.Election, other.Replication, other.Batching);
        (ReadConsistency, Persistence, Snapshot, Backpressure) = (other.ReadConsistency, other.Persistence, other.Snapshot, other.Backpressure);
        (Promotion, Watch, Limits, Store, Memory) = (other.Promotion, other.Watch, other.Limits, other.Store, other.Memory);
        (Storage, Monitoring, Tls, Auth) = (other.Storage, other.Monitoring, other.Tls, other.Auth);
        (Backup, Handlers, ConfigurationPath) = (other.Backup, other.Handlers, other.ConfigurationPath);
        Temporary |= other.Temporary;
    }
}
