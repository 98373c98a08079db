using System.Text.Json;
using DEngine.Engine;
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
            json.WriteBoolean("shows_keys"u8, !isMonitoringPort && parts.Store.HasKeys);
            json.WriteBoolean("shows_services"u8, !isMonitoringPort && parts.Handlers.Machines.Count > 0);
            json.WriteString("user"u8, isMonitoringPort ? null : parts.Logins.UserOf(Callers.Of(context)));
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

    private static void WriteMembers(Utf8JsonWriter json, EngineStatus status, string? leadersMembers)
    {
        json.WriteNumber("node_id"u8, status.NodeId);
        json.WriteString("role"u8, ClusterApi.NameOf(status.Role));
        json.WritePropertyName("members"u8);
        if (leadersMembers is null) ClusterApi.WriteMembers(json, status, withDigests: false);
        else json.WriteRawValue(leadersMembers);
    }
}
