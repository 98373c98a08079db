using System.Text.Json;
using DEngine.Engine;

namespace DEngine.Server.Http;

/// <summary>
/// Combines this node's details of a state machine with what the leader knows about its handlers. Both <c>machine show</c> and the web UI display it.
/// </summary>
internal sealed class MachineReport(StateMachineDetails details, NodeParts parts, JsonElement? leadersHandlers, bool withState)
{
    private static readonly TimeSpan LeaderTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Collects the report. The engine checks the caller's permissions, both here and on the leader.</summary>
    public static async Task<MachineReport> GatherAsync(HttpContext context, NodeParts parts, string name, int rowsMax, bool withState)
    {
        StateMachineDetails details =
            await parts.Inspector.GetStateMachineAsync(Callers.Of(context), name, rowsMax, withState, context.RequestAborted).ConfigureAwait(false);
        if (details.Handlers.Count + details.CallHandlers.Count == 0) return new(details, parts, leadersHandlers: null, withState);
        string path = $"/machines/handlers?name={Uri.EscapeDataString(name)}&calls={rowsMax}";
        return new(details, parts, await AskLeaderAsync(context, parts.View, path).ConfigureAwait(false), withState);
    }

    public void WriteFields(Utf8JsonWriter json)
    {
        MachinesApi.WriteFields(json, details.Status);
        json.WriteNumber("node_id"u8, parts.View.NodeId);
        json.WriteNumber("applied_index"u8, details.AppliedIndex);
        json.WriteBoolean("is_current"u8, details.IsCurrent);
        if (details.Bytes > 0) json.WriteNumber("bytes"u8, details.Bytes);
        parts.Databases.WriteStatusOf(details.Status.Name, withSql: withState, json);
        ExcerptJson.Write(json, "state", details.State);
        MachineJson.WriteIfAny(json, "state_problem"u8, details.StateProblem);
        if (details.Events is not { } events) return;
        MachineJson.WriteTimers(json, details);
        MachineJson.WriteFailed(json, details);
        MachineJson.WriteEvents(json, events);
        json.WriteBoolean("handlers_are_held"u8, details.AreHandlersHeld);
        json.WriteBoolean("handlers_are_from_leader"u8, leadersHandlers is not null || parts.View.IsLeader);
        MachineJson.WriteHandlers(json, details, leadersHandlers);
    }

    /// <summary>
    /// Gets the handler lists from the leader, because handlers run there and only the leader knows their failures. Returns null if this node is the leader, or
    /// if no leader responds.
    /// </summary>
    private static async Task<JsonElement?> AskLeaderAsync(HttpContext context, ClusterView view, string path) =>
        view.Leader is not { } leader || leader.NodeId == view.NodeId ? null
            : await MemberRequest.TryGetAsync(context, view, leader.Address, path, LeaderTimeout).ConfigureAwait(false);
}
