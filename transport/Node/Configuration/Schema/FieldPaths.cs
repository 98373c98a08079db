namespace DEngine.Configuration.Schema;

/// <summary>The field paths that are used both by the schema's table and by the cross-field checks.</summary>
internal static class FieldPaths
{
    public const string Temporary = "temporary";
    public const string NodeId = "cluster.node_id";
    public const string ListenAddress = "cluster.listen_address";
    public const string InitialCluster = "cluster.initial_cluster";
    public const string PreferredLeaders = "cluster.preferred_leaders";
    public const string DbRootDir = "cluster.db_root_dir";
    public const string LogDir = "cluster.log_dir";
    public const string Secret = "cluster.secret";
    public const string Insecure = "cluster.insecure";
    public const string AllowedHosts = "cluster.allowed_hosts";
    public const string ElectionTimeoutMin = "raft.election.election_timeout_min";
    public const string ElectionTimeoutMax = "raft.election.election_timeout_max";
    public const string Heartbeat = "raft.replication.rpc_append_entries_clock_in_ms";
    public const string LeaseDuration = "raft.read_consistency.lease_duration_ms";
    public const string Strategy = "raft.persistence.strategy";
    public const string FlushPolicy = "raft.persistence.flush_policy";
    public const string MemoryMaxBytes = "memory.max_bytes";
    public const string StorageLog = "storage.log";
    public const string StorageStateMachine = "storage.state_machine";
    public const string BackupTo = "backup.to";
    public const string HoldHandlers = "handlers.hold";
    public const string BackupLeaveBehind = "backup.leave_behind";
    public const string BackupKey = "backup.encryption_key_path";
    public const string PrometheusPort = "monitoring.prometheus_port";
    public const string EnableTls = "tls.enable_tls";
    public const string EnableMtls = "tls.enable_mtls";
    public const string AllowClearText = "tls.allow_clear_text";
    public const string Certificate = "tls.server_certificate_path";
    public const string PrivateKey = "tls.server_private_key_path";
    public const string KeyPassword = "tls.server_private_key_password_path";
    public const string Authority = "tls.certificate_authority_root_path";
}
