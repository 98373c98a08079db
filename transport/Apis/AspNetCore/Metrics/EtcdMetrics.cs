using System.Collections.Frozen;
using System.Globalization;

namespace DEngine.Server.Metrics;

/// <summary>
/// Exports a node's metrics under the names that etcd's alert rules and dashboard use. They have no <c>node_id</c> label, because those rules aggregate across
/// nodes by dropping only <c>instance</c>.
/// </summary>
internal static class EtcdMetrics
{
    private const string Quota = "dengine_store_quota_bytes";

    /// <summary>
    /// The etcd names for each DEngine metric. Only live keys and values count against the quota, so they are reported as the database size. Including the
    /// history would raise false alerts.
    /// </summary>
    private static readonly FrozenDictionary<string, string[]> Aliases = new Dictionary<string, string[]>
    {
        ["dengine_has_leader"] = ["etcd_server_has_leader"],
        ["dengine_is_leader"] = ["etcd_server_is_leader"],
        ["dengine_leader_changes_total"] = ["etcd_server_leader_changes_seen_total"],
        ["dengine_commit_index"] = ["etcd_server_proposals_committed_total"],
        ["dengine_applied_index"] = ["etcd_server_proposals_applied_total"],
        ["dengine_pending_writes"] = ["etcd_server_proposals_pending"],
        ["dengine_refused_writes_total"] = ["etcd_server_proposals_failed_total"],
        ["dengine_disk_sync_seconds"] = ["etcd_disk_wal_fsync_duration_seconds"],
        ["dengine_store_live_bytes"] = ["etcd_mvcc_db_total_size_in_bytes", "etcd_mvcc_db_total_size_in_use_in_bytes"],
        [Quota] = ["etcd_server_quota_backend_bytes"],
    }.ToFrozenDictionary(StringComparer.Ordinal);

    /// <summary>Writes one node's metric family again under its etcd names, if it has any.</summary>
    public static void WriteAlias(PrometheusText page, MetricFamily family)
    {
        if (!Aliases.TryGetValue(family.Name, out string[]? names)) return;

        // A histogram has no series before its first measurement, but in etcd it exists from the start.
        MetricSeries? series = family.Series.Values.FirstOrDefault() ?? (family.Kind == MetricKind.Histogram ? new MetricSeries(family.Bounds) : null);
        if (series is null) return;
        foreach (string name in names)
        {
            MetricKind kind = name.EndsWith("_total", StringComparison.Ordinal) ? MetricKind.Counter : MetricKind.Gauge;

            // etcd's rules divide by the quota, so an unlimited quota is written as infinity instead of 0.
            if (family.Kind == MetricKind.Histogram) page.WriteDurations(name, family.Help, [("", series.Buckets.ToArray(), series.Value)]);
            else page.Write(name, $"etcd's name for {family.Name}", kind, family.Name == Quota && series.Value == 0 ? double.PositiveInfinity : series.Value);
        }
    }

    public static void WriteTo(PrometheusText page, EngineMetrics node, PeerRoundTrips roundTrips)
    {
        page.Write("etcd_network_peer_sent_failures_total", "etcd's name for dengine_peer_dial_failures_total", MetricKind.Counter,
            [.. node.DialFailures.Select(failures => (To(failures.Key), (double)failures.Value))]);
        page.WriteDurations("etcd_network_peer_round_trip_time_seconds", "The values of dengine_member_round_trip_seconds at each scrape",
            [.. roundTrips.Read().Select(member => (To(member.Id), member.Buckets, member.Seconds))]);
    }

    /// <summary>Formats the label that identifies a peer. etcd writes member IDs in hexadecimal.</summary>
    private static string To(uint member) => PrometheusText.Labels([new("To", member.ToString("x", CultureInfo.InvariantCulture))]);
}
