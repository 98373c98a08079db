using System.Text.Json;
using DEngine.Engine;
using DEngine.Events;
using DEngine.Network.Access;
using DEngine.Quotas;
using DEngine.Server.Http;

namespace DEngine.Server.Page;

/// <summary>
/// Serves the state that an open web UI polls twice a second: the node, the members, and the activity samples that the web UI does not have
/// yet. The quotas name users and key prefixes, so only an administrator gets them.
/// </summary>
internal sealed class StateApi(NodeHandle node, bool isMonitoringPort)
{
    /// <summary>
    /// The path of the member list. Like the leader's member metrics, it needs no authentication, because a follower's monitoring port has no credentials to
    /// pass on.
    /// </summary>
    public const string MembersPath = "/ui/members";

    /// <summary>The maximum number of quotas in a response. A cluster may have thousands, and the web UI polls twice a second.</summary>
    private const int QuotasShownMax = 20;

    public async Task StateAsync(HttpContext context)
    {
        QueryText query = new(context.Request.QueryString.Value, "run", "from");
        long from = query.FindNumber("from") is { } asked && query.FindText("run") == node.Activity.RunId ? asked : 0;
        NodeParts parts = node.Require();
        EngineStatus status = await parts.View.GetStatusAsync(context.RequestAborted).ConfigureAwait(false);
        JsonElement? ofLeader = status.Role != NodeRole.Leader && ClusterApi.LeaderOf(status) is { } leader
            ? await LeaderView.AskAsync(context, parts.View, leader, MembersPath).ConfigureAwait(false)
            : null;
        context.Response.Headers.CacheControl = "no-store";
        await ApiResponse.WriteAsync(context, node.Activity, (json, activity) =>
        {
            WriteMembers(json, status, ofLeader?.GetProperty("members").GetRawText());
            WriteTroubles(json, parts, ofLeader);
            ClusterApi.WriteCriticalAlerts(json, parts.Alerts.Evaluate());
            foreach ((string name, long number) in status.NamedNumbers) json.WriteNumber(name, number);
            json.WriteNumber("leader"u8, status.LeaderId ?? 0);
            json.WriteBoolean("seen_by_leader"u8, ofLeader is not null || status.Role == NodeRole.Leader);
            json.WriteString("problem"u8, parts.Readiness.KnownProblem);
            json.WriteBoolean("backup_late"u8, parts.Backups.Archive?.Problem is not null);
            json.WriteString("scheme"u8, parts.View.Options.UsesTls ? "https" : "http");
            json.WriteBoolean("monitoring_port"u8, isMonitoringPort);
            WriteUse(json, parts);
            WriteViews(json, parts, isMonitoringPort ? null : Callers.Of(context));
            json.WriteString("run"u8, activity.RunId);
            json.WriteNumber("now_ms"u8, activity.NowMs);
            json.WritePropertyName("samples"u8);
            JsonSerializer.Serialize(json, activity.SamplesSince(from), PageJson.Default.ActivitySampleArray);
        }).ConfigureAwait(false);
    }

    public async Task MembersAsync(HttpContext context)
    {
        NodeParts parts = node.Require();
        EngineStatus status = await parts.View.GetStatusAsync(context.RequestAborted).ConfigureAwait(false);
        await ApiResponse.WriteAsync(context, (status, parts), static (json, own) =>
        {
            WriteMembers(json, own.status, leadersMembers: null);
            WriteTroubles(json, own.parts, ofLeader: null);
        }).ConfigureAwait(false);
    }

    /// <summary>
    /// Writes the problems that need an operator's attention, without names. Only the leader runs handlers and writes the archive, so a follower passes on the
    /// leader's report. Without that report, it writes what it knows itself.
    /// </summary>
    private static void WriteTroubles(Utf8JsonWriter json, NodeParts parts, JsonElement? ofLeader)
    {
        json.WritePropertyName("troubles"u8);
        if (ofLeader is { } response && response.TryGetProperty("troubles"u8, out JsonElement troubles))
        {
            troubles.WriteTo(json);
            return;
        }

        ServiceProblems own = ServiceProblems.Of(parts.Handlers);
        json.WriteStartObject();
        json.WriteNumber("stuck_handlers"u8, own.StuckHandlers);
        json.WriteNumber("failed_timers"u8, own.FailedTimers);
        json.WriteNumber("failed_call_results"u8, own.FailedCallResults);
        json.WriteBoolean("is_held"u8, own.IsHeld);
        json.WriteBoolean("backup_late"u8, parts.Backups.Archive?.Problem is not null);
        json.WriteEndObject();
    }

    /// <summary>
    /// Writes the quotas that are closest to their limits. A limit of 0 is sorted last, because it is always exhausted and would displace the others.
    /// </summary>
    private static void WriteQuotas(Utf8JsonWriter json, NodeParts parts)
    {
        QuotaUse[] uses = [.. QuotaReport.Of(parts.Store.Service)];
        json.WriteNumber("quota_count"u8, uses.Length);
        QuotaApi.Write(json, uses.OrderByDescending(static use => use.Limit == 0 ? 0 : (double)use.Used / use.Limit).Take(QuotasShownMax));
    }

    /// <summary>Writes the node's resource usage. These numbers are in the metrics too, so the monitoring port may show them.</summary>
    private static void WriteUse(Utf8JsonWriter json, NodeParts parts)
    {
        EngineMetrics metrics = parts.View.Metrics;
        json.WriteNumber("connections"u8, metrics.ClientConnections);
        json.WriteNumber("connections_max"u8, metrics.ClientConnectionsMax);
        json.WriteNumber("watches"u8, parts.Store.WatchCount);
        json.WriteNumber("watches_max"u8, parts.View.Options.Watch.MaxWatcherCount);
        json.WriteNumber("services"u8, parts.Handlers.Machines.Count);
        if (parts.Databases.Bytes is not { } bytes) return;
        json.WriteNumber("database_bytes"u8, bytes);
        json.WriteNumber("failed_migrations"u8, parts.Databases.FindFailedMigrations().Count());
    }

    /// <summary>
    /// Writes which views the web UI offers, which are only those that have content for its user. The monitoring port has no caller, and so offers none of
    /// them.
    /// </summary>
    private static void WriteViews(Utf8JsonWriter json, NodeParts parts, Caller? caller)
    {
        AccessGate access = parts.Authentication.Access;
        bool hasKeys = caller is not null && parts.Store.HasKeys;
        json.WriteBoolean("shows_keys"u8, hasKeys);
        json.WriteBoolean("may_read_keys"u8, hasKeys && parts.Store.Browsing.ReadableBy(caller!).Length > 0);
        bool administers = hasKeys && (!access.IsEnabled || access.IsAdministrator(caller!));
        json.WriteBoolean("shows_top"u8, administers);
        if (administers) WriteQuotas(json, parts);
        json.WriteBoolean("shows_services"u8, caller is not null && parts.Inspector.ServicesFor(caller).Any());
        json.WriteString("user"u8, caller is null ? null : parts.Authentication.UserOf(caller));
    }

    private static void WriteMembers(Utf8JsonWriter json, EngineStatus status, string? leadersMembers)
    {
        json.WriteNumber("node_id"u8, status.NodeId);
        json.WriteString("role"u8, ClusterApi.NameOf(status.Role));
        json.WritePropertyName("members"u8);
        if (leadersMembers is null) ClusterApi.WriteMembers(json, status, withDigests: false);
        else json.WriteRawValue(leadersMembers);
    }
}
