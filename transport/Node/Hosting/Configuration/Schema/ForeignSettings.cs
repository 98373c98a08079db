namespace DEngine.Configuration.Schema;

/// <summary>Where files written for the Rust library d-engine differ from ours, so that a mistake can name that cause.</summary>
internal static class ForeignSettings
{
    public const string VariablePrefix = "RAFT__";

    /// <summary>
    /// For a role of 4 or a status of 3. Every such file has an active member, and so gets this; its other numbers would pass with another meaning.
    /// </summary>
    public const string Numbering = "d-engine 0.2.3 and later count from 1 (role 3 is its leader, 4 its learner; status 1 promotable, 2 read_only, 3 active): "
        + "in such a file, replace every role and status by its name";

    private static readonly string[] Paths =
    [
        "network", "retry", "storage.unified_db", "raft.general_raft_timeout_duration_in_ms", "raft.metrics", "raft.read_actor", "raft.state_machine",
        "raft.replication.rpc_append_entries_in_batch_threshold", "raft.replication.rpc_append_entries_batch_process_delay_in_ms",
        "raft.snapshot.snapshots_dir", "raft.snapshot.snapshot_cool_down_since_last_check",
    ];

    /// <summary>What to write instead of a setting that only d-engine has; null for any other path.</summary>
    public static string? Advice(string path) =>
        path == $"{FieldPaths.FlushPolicy}.Batch.idle_flush_interval_ms" ? "interval_ms in its place"
        : Paths.Contains(path) || (path.StartsWith("raft.", StringComparison.Ordinal) && path.EndsWith("channel_capacity", StringComparison.Ordinal))
            ? "nothing in its place: remove it"
        : null;
}
