using System.Text.Json;
using DEngine.Engine;
using DEngine.Network.Access;
using DEngine.Server.Http;

namespace DEngine.Server.Page;

/// <summary>What an open page asks for twice a second: the node, the members, and the samples that it lacks. No key is in it.</summary>
internal sealed class StateApi(NodeHandle node, bool isMonitoringPort)
{
    /// <summary>Open like the leader's metrics of its members, because a follower's monitoring port has no login to pass on.</summary>
    public const string MembersPath = "/ui/members";

    public async Task StateAsync(HttpContext context)
    {
        QueryText query = new(context.Request.QueryString.Value, "run", "from");
        long from = query.FindNumber("from") is { } asked && query.FindText("run") == node.Activity.Run ? asked : 0;
        NodeParts parts = node.Require();
        EngineStatus status = await parts.View.GetStatusAsync(context.RequestAborted).ConfigureAwait(false);
        string? leadersMembers = status.Role != NodeRole.Leader && ClusterApi.LeaderOf(status) is { } leader
            ? await LeaderView.MembersAsync(context, parts.View, leader, MembersPath).ConfigureAwait(false)
            : null;
        context.Response.Headers.CacheControl = "no-store";
        await ApiResponse.WriteAsync(context, node.Activity, (json, activity) =>
        {
            WriteMembers(json, status, leadersMembers);
            foreach ((string name, long number) in status.NamedNumbers) json.WriteNumber(name, number);
            json.WriteNumber("leader"u8, status.LeaderId ?? 0);
            json.WriteBoolean("seen_by_leader"u8, leadersMembers is not null || status.Role == NodeRole.Leader);
            json.WriteString("problem"u8, parts.Readiness.KnownProblem);
            json.WriteBoolean("backup_late"u8, parts.Backups.Archive?.Problem is not null);
            json.WriteString("scheme"u8, parts.View.Options.Tls.EnableTls ? "https" : "http");
            json.WriteBoolean("monitoring_port"u8, isMonitoringPort);
            WriteUse(json, parts);
            WriteViews(json, parts, isMonitoringPort ? null : Callers.Of(context));
            json.WriteString("run"u8, activity.Run);
            json.WriteNumber("now_ms"u8, activity.NowMs);
            json.WritePropertyName("samples"u8);
            JsonSerializer.Serialize(json, activity.From(from), PageJson.Default.ActivitySampleArray);
        }).ConfigureAwait(false);
    }

    public async Task MembersAsync(HttpContext context)
    {
        EngineStatus status = await node.Require().View.GetStatusAsync(context.RequestAborted).ConfigureAwait(false);
        await ApiResponse.WriteAsync(context, status, static (json, status) => WriteMembers(json, status, leadersMembers: null)).ConfigureAwait(false);
    }

    /// <summary>These are in the metrics too, so the monitoring port may show them.</summary>
    private static void WriteUse(Utf8JsonWriter json, NodeParts parts)
    {
        EngineMetrics metrics = parts.View.Metrics;
        json.WriteNumber("connections"u8, metrics.ClientConnections);
        json.WriteNumber("connections_max"u8, metrics.ClientConnectionsMax);
        json.WriteNumber("watches"u8, parts.Store.WatchCount);
        json.WriteNumber("watches_max"u8, parts.View.Options.Watch.MaxWatcherCount);
        json.WriteNumber("services"u8, parts.Handlers.Machines.Count);
    }

    /// <summary>The page offers only the views that have something for its user. The monitoring port has no caller, and no such views.</summary>
    private static void WriteViews(Utf8JsonWriter json, NodeParts parts, Caller? caller)
    {
        AccessGate access = parts.Logins.Access;
        bool hasKeys = caller is not null && parts.Store.HasKeys;
        json.WriteBoolean("shows_keys"u8, hasKeys);
        json.WriteBoolean("may_read_keys"u8, hasKeys && parts.Store.Browsing.ReadableBy(caller!).Length > 0);
        json.WriteBoolean("shows_top"u8, hasKeys && (!access.IsEnabled || access.IsAdministrator(caller!)));
        json.WriteBoolean("shows_services"u8, caller is not null && parts.Inspector.ServicesFor(caller).Any());
        json.WriteString("user"u8, caller is null ? null : parts.Logins.UserOf(caller));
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
