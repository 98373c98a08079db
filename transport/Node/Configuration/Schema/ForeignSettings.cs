namespace DEngine.Configuration.Schema;

/// <summary>
/// Describes how configuration files for the Rust library d-engine differ from DEngine's, so that an error message can name that as the cause.
/// </summary>
internal static class ForeignSettings
{
    public const string VariablePrefix = "RAFT__";

    /// <summary>
    /// The hint for a role of 4 or a status of 3. Every file for d-engine 0.2.3 or later has an active member (status 3), and therefore gets this hint. The
    /// file's other numbers would be accepted, but with a different meaning.
    /// </summary>
    public const string Numbering = "d-engine 0.2.3 and later number these values from 1 (role 3 is leader and 4 is learner; "
        + "status 1 is promotable, 2 is read_only and 3 is active). If the file was written for d-engine, replace every role and status number with its name";

    private static readonly string[] Paths =
    [
        "network", "retry", "storage.unified_db", "raft.general_raft_timeout_duration_in_ms", "raft.metrics", "raft.read_actor", "raft.state_machine",
        "raft.replication.rpc_append_entries_in_batch_threshold", "raft.replication.rpc_append_entries_batch_process_delay_in_ms",
        "raft.snapshot.snapshots_dir", "raft.snapshot.snapshot_cool_down_since_last_check",
    ];

    /// <summary>Returns advice on what to write instead of a setting that only d-engine has, or null for any other path.</summary>
    public static string? Advice(string path) =>
        path == $"{FieldPaths.FlushPolicy}.Batch.idle_flush_interval_ms" ? "interval_ms instead"
        : Paths.Contains(path) || (path.StartsWith("raft.", StringComparison.Ordinal) && path.EndsWith("channel_capacity", StringComparison.Ordinal))
            ? "no equivalent setting; remove it"
        : null;
}
