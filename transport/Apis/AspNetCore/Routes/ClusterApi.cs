using System.Globalization;
using System.Text.Json;
using DEngine.Engine;
using DEngine.Protocol.Members;

namespace DEngine.Server.Http;

/// <summary>Serves the routes for membership, leadership and load balancer health checks.</summary>
internal sealed class ClusterApi(NodeHandle node, HttpRequestLimits limits)
{
    public async Task ClusterAsync(HttpContext context)
    {
        string? view = new QueryText(context.Request.QueryString.Value, "view").FindText("view");
        if (view is not (null or "own" or "leader"))
            throw new ApiException(ApiError.InvalidRequest($"view must be own or leader, not \"{view}\""));
        NodeParts parts = node.Require();
        EngineStatus status = await parts.View.GetStatusAsync(context.RequestAborted).ConfigureAwait(false);
        string? members = view != "own" && status.Role != NodeRole.Leader && LeaderOf(status) is { } leader
            ? await LeaderView.MembersAsync(context, parts.View, leader).ConfigureAwait(false)
            : null;
        await ApiResponse.WriteAsync(context, (status, members, archive: parts.Backups.Archive, alerts: parts.Alerts.Evaluate()), (json, seen) =>
        {
            if (seen.archive?.Problem is { } late) json.WriteString("backup_problem"u8, late);
            if (seen.archive?.LeftBehind is { } lineage) json.WriteString("backup_left_behind"u8, lineage);
            Write(json, seen.status, seen.members);
            WriteCriticalAlerts(json, seen.alerts);
            WriteFailedMigrations(json, [.. parts.Databases.FindFailedMigrations()]);
        }).ConfigureAwait(false);
    }

    public async Task TransferAsync(HttpContext context)
    {
        RequestBody body = await RequestReader.ReadAsync(
            context, RequestFields.None, RequestFields.NodeId, limits, limits.BodyBytesMax).ConfigureAwait(false);
        uint? target = body.Has(RequestFields.NodeId) ? body.NodeId : null;
        await ExecuteAdminRequestAsync(context, MembershipAdmin.CreateTransferRequest(target)).ConfigureAwait(false);
        await ApiResponse.WriteAsync(context, node.Require().View.Leader, WriteLeader).ConfigureAwait(false);
    }

    public async Task JoinAsync(HttpContext context)
    {
        RequestBody body = await RequestReader.ReadAsync(
            context, RequestFields.NodeId, RequestFields.NodeId | RequestFields.Address, limits, limits.BodyBytesMax).ConfigureAwait(false);
        await WriteChangedAsync(context, MembershipAdmin.CreateJoinRequest(body.NodeId, body.Address)).ConfigureAwait(false);
    }

    public async Task PromoteAsync(HttpContext context)
    {
        RequestBody body = await ReadNodesAsync(context, RequestFields.Remove).ConfigureAwait(false);
        await WriteChangedAsync(context, MembershipAdmin.CreateChangeRequest(body.NodeIds, body.Remove)).ConfigureAwait(false);
    }

    public async Task RemoveAsync(HttpContext context)
    {
        RequestBody body = await ReadNodesAsync(context, RequestFields.None).ConfigureAwait(false);
        await WriteChangedAsync(context, MembershipAdmin.CreateChangeRequest([], body.NodeIds)).ConfigureAwait(false);
    }

    /// <summary>Handles the admin request that replaces a voter whose data directory was wiped with the node that now runs under its ID.</summary>
    public async Task ReplaceAsync(HttpContext context)
    {
        RequestBody body = await RequestReader.ReadAsync(
            context, RequestFields.NodeId, RequestFields.NodeId, limits, limits.BodyBytesMax).ConfigureAwait(false);
        if (await LeaderRelay.TryRelayAsync(context, node.Require().View, $"{{\"node_id\":{body.NodeId}}}").ConfigureAwait(false)) return;
        MembershipAdmin admin = await RequireLeaderAsync(context, "replace a member").ConfigureAwait(false);
        await admin.ReplaceMemberAsync(Callers.AdministratorOf(context), body.NodeId, context.RequestAborted).ConfigureAwait(false);
        await ApiResponse.WriteAsync(context, body.NodeId, static (json, id) => json.WriteNumber("node_id"u8, id)).ConfigureAwait(false);
    }

    /// <summary>Handles the admin request that lets the cluster use the new features of the release that all nodes run.</summary>
    public async Task UpgradeAsync(HttpContext context)
    {
        _ = await RequestReader.ReadAsync(context, RequestFields.None, RequestFields.None, limits, limits.BodyBytesMax).ConfigureAwait(false);
        if (await LeaderRelay.TryRelayAsync(context, node.Require().View, "{}").ConfigureAwait(false)) return;
        MembershipAdmin admin = await RequireLeaderAsync(context, "raise the feature level").ConfigureAwait(false);
        UpgradeOutcome outcome = await admin.UpgradeAsync(Callers.AdministratorOf(context), context.RequestAborted).ConfigureAwait(false);
        await ApiResponse.WriteAsync(context, outcome, static (json, outcome) =>
        {
            json.WriteString("feature_level"u8, outcome.Level.ToString());
            json.WriteStartArray("held_back_by"u8);
            foreach (uint member in outcome.HeldBackBy) json.WriteNumberValue(member);
            json.WriteEndArray();
        }).ConfigureAwait(false);
    }

    /// <summary>Handles the admin request that lets this node continue although acknowledged writes may be lost.</summary>
    public async Task AcceptLossAsync(HttpContext context)
    {
        RequestBody body = await RequestReader.ReadAsync(
            context, RequestFields.None, RequestFields.GiveUp | RequestFields.EmptyStore | RequestFields.DryRun, limits, limits.BodyBytesMax)
                .ConfigureAwait(false);
        var request = new PendingLossAcceptance(body.GiveUp, body.Switches.HasFlag(RequestFields.EmptyStore), body.Switches.HasFlag(RequestFields.DryRun));
        LossAcceptance accepted =
            await node.Require().Losses.AcceptAsync(Callers.AdministratorOf(context), request, context.RequestAborted).ConfigureAwait(false);
        await ApiResponse.WriteAsync(context, accepted, static (json, accepted) =>
        {
            json.WriteNumber("node_id"u8, accepted.NodeId);
            json.WriteNumber("last_index"u8, accepted.LastIndex);
            json.WriteNumber("longest_node_id"u8, accepted.LongestNodeId);
            json.WriteNumber("longest_index"u8, accepted.LongestIndex);
            json.WriteBoolean("empties_store"u8, accepted.EmptiesStore);
            json.WriteString("message"u8, accepted.Message);
        }).ConfigureAwait(false);
    }

    /// <summary>
    /// Serves the liveness check, which succeeds if the process runs and responds. A node that must not run exits instead. The check fails during an unresolved
    /// digest mismatch with another node, so that no clients are sent here. A lagging archive is reported in the response but is not an error, because a
    /// restart would not help.
    /// </summary>
    public async Task HealthAsync(HttpContext context)
    {
        if (node.Parts is { View.Metrics.DoubtIndex: > 0 } parts)
            await ThrowUnlessReadyAsync(parts.Readiness, parts.View, context).ConfigureAwait(false);
        await ApiResponse.WriteAsync(context, node.Parts, static (json, parts) =>
        {
            json.WriteString("status"u8, "alive"u8);
            if (parts?.View.Metrics.BackupAge is not { } age) return;
            json.WriteNumber("backup_age_seconds"u8, (long)age.TotalSeconds);
            json.WriteBoolean("backup_late"u8, parts.Backups.Archive?.Problem is not null);
        }).ConfigureAwait(false);
    }

    /// <summary>Serves the readiness check, which succeeds if requests would be served instead of rejected or kept waiting.</summary>
    public async Task ReadyAsync(HttpContext context)
    {
        NodeParts parts = node.RequireReady();
        await ThrowUnlessReadyAsync(parts.Readiness, parts.View, context).ConfigureAwait(false);
        await WriteRoleAsync(context, await parts.View.GetStatusAsync(context.RequestAborted).ConfigureAwait(false)).ConfigureAwait(false);
    }

    public Task PrimaryAsync(HttpContext context) => RoleAsync(context, NodeRole.Leader);

    public Task ReplicaAsync(HttpContext context) => RoleAsync(context, NodeRole.Follower);

    public static string NameOf(NodeRole role) => JsonNamingPolicy.SnakeCaseLower.ConvertName(role.ToString());

    /// <summary>Succeeds only if the node is ready and has the given role.</summary>
    private async Task RoleAsync(HttpContext context, NodeRole role)
    {
        NodeParts parts = node.RequireReady();
        await ThrowUnlessReadyAsync(parts.Readiness, parts.View, context).ConfigureAwait(false);
        EngineStatus status = await parts.View.GetStatusAsync(context.RequestAborted).ConfigureAwait(false);
        if (status.Role != role)
            throw new ApiException(ApiError.NotReady($"this node is a {NameOf(status.Role)}, not a {NameOf(role)}") with { Leader = LeaderOf(status) });
        await WriteRoleAsync(context, status).ConfigureAwait(false);
    }

    private async Task<RequestBody> ReadNodesAsync(HttpContext context, RequestFields more)
    {
        RequestBody body = await RequestReader.ReadAsync(
            context, RequestFields.None, RequestFields.NodeId | RequestFields.NodeIds | more, limits, limits.BodyBytesMax).ConfigureAwait(false);
        if (body.Has(RequestFields.NodeId) == body.NodeIds.Count > 0)
            throw new ApiException(ApiError.InvalidRequest("specify either node_id for one node, or node_ids for several nodes"));
        if (body.Has(RequestFields.NodeId)) body.NodeIds = [body.NodeId];
        return body;
    }

    private Task<bool> ExecuteAdminRequestAsync(HttpContext context, AdminRequest request) =>
        node.Require().Members.ExecuteAsync(Callers.AdministratorOf(context), request, context.RequestAborted);

    private async Task WriteChangedAsync(HttpContext context, AdminRequest request)
    {
        bool changed = await ExecuteAdminRequestAsync(context, request).ConfigureAwait(false);
        await ApiResponse.WriteAsync(context, changed, static (json, changed) => json.WriteBoolean("changed"u8, changed)).ConfigureAwait(false);
    }

    private static async Task ThrowUnlessReadyAsync(NodeReadiness nodeReadiness, ClusterView view, HttpContext context)
    {
        Readiness readiness = await nodeReadiness.GetReadinessAsync(context.RequestAborted).ConfigureAwait(false);
        if (!readiness.IsReady)
            throw new ApiException(ApiError.NotReady(readiness.Reason) with { Leader = view.Leader });
    }

    private static Task WriteRoleAsync(HttpContext context, EngineStatus status) =>
        ApiResponse.WriteAsync(context, status, static (json, status) =>
        {
            json.WriteNumber("node_id"u8, status.NodeId);
            json.WriteString("role"u8, NameOf(status.Role));
            json.WriteNumber("term"u8, status.Term);
            foreach ((string name, long number) in status.GrowthNumbers) json.WriteNumber(name, number);
        });

    private static void Write(Utf8JsonWriter json, EngineStatus status, string? leadersMembers)
    {
        json.WriteNumber("node_id"u8, status.NodeId);
        json.WriteString("role"u8, NameOf(status.Role));
        WriteLeader(json, LeaderOf(status));
        foreach ((string name, long number) in status.NamedNumbers) json.WriteNumber(name, number);
        json.WriteString("digest"u8, Hex(status.Digest));
        json.WriteString("standing"u8, status.MembershipState);
        json.WriteString("feature_level"u8, status.FeatureLevel);
        if (status.Recovering is { } reason) json.WriteString("recovering"u8, reason);
        json.WriteNumber("members_seen_by"u8, leadersMembers is null ? status.NodeId : status.LeaderId!.Value);
        json.WritePropertyName("members"u8);
        if (leadersMembers is null)
            WriteMembers(json, status);
        else
            json.WriteRawValue(leadersMembers);
    }

    public static void WriteMembers(Utf8JsonWriter json, EngineStatus status, bool withDigests = true)
    {
        json.WriteStartArray();
        foreach (EngineMember member in status.Members)
        {
            json.WriteStartObject();
            json.WriteNumber("id"u8, member.Id);
            json.WriteString("address"u8, member.Address);
            json.WriteString("role"u8, NameOf(member.Role));
            json.WriteString("status"u8, member.Status);
            json.WriteBoolean("voter"u8, member.IsVoter);
            json.WriteString("problem"u8, member.Problem);
            json.WriteString("catch_up_stage"u8, member.CatchUpStage);
            if (member.Preference is { } preference) json.WriteString("preference"u8, preference);
            if (member.PreferenceDelay is { } delay) json.WriteNumber("preference_delay_ms"u8, (long)delay.TotalMilliseconds);
            WriteNumberOrNull(json, "last_heard_ms"u8, (long?)member.LastHeard?.TotalMilliseconds);
            WriteNumberOrNull(json, "round_trip_us"u8, (long?)member.RoundTrip?.TotalMicroseconds);
            WriteNumberOrNull(json, "match_index"u8, member.MatchIndex);
            WriteNumberOrNull(json, "lag"u8, member.Lag);
            if (withDigests)
            {
                WriteNumberOrNull(json, "digest_index"u8, member.DigestIndex);
                json.WriteString("digest"u8, member.Digest is { } digest ? Hex(digest) : null);
            }
            json.WriteEndObject();
        }
        json.WriteEndArray();
    }

    public static void WriteCriticalAlerts(Utf8JsonWriter json, IReadOnlyList<CriticalAlert> alerts)
    {
        json.WriteStartArray("critical_alerts"u8);
        foreach (CriticalAlert alert in alerts)
        {
            json.WriteStartObject();
            json.WriteString("name"u8, alert.Name);
            json.WriteString("message"u8, alert.Message);
            json.WriteEndObject();
        }
        json.WriteEndArray();
    }

    /// <summary>Omits the reasons, which can contain the application's data. The names and versions are in the metrics too.</summary>
    private static void WriteFailedMigrations(Utf8JsonWriter json, (string Name, int Version, int SchemaVersion)[] failed)
    {
        if (failed.Length == 0) return;
        MachineJson.WriteList(json, "failed_migrations", failed, static (json, database) =>
        {
            json.WriteString("name"u8, database.Name);
            json.WriteNumber("version"u8, database.Version);
            json.WriteNumber("schema_version"u8, database.SchemaVersion);
        });
    }

    /// <summary>Formats a digest as text, because many JSON parsers lose precision on 64-bit numbers.</summary>
    private static string Hex(ulong digest) => digest.ToString("x16", CultureInfo.InvariantCulture);

    private static void WriteNumberOrNull(Utf8JsonWriter json, ReadOnlySpan<byte> name, long? number)
    {
        if (number is { } known)
            json.WriteNumber(name, known);
        else
            json.WriteNull(name);
    }

    private static void WriteLeader(Utf8JsonWriter json, LeaderInfo? known)
    {
        if (known is { } leader)
            ApiResponse.WriteLeader(json, leader.NodeId, leader.Address);
        else
            json.WriteNull("leader"u8);
    }

    /// <summary>
    /// Returns this node's membership component, or throws if the node is not the leader, because only the leader can do <paramref name="what"/>. While there
    /// is no leader, the error is transient, and the request can be retried.
    /// </summary>
    private async Task<MembershipAdmin> RequireLeaderAsync(HttpContext context, string what)
    {
        NodeParts parts = node.Require();
        EngineStatus status = await parts.View.GetStatusAsync(context.RequestAborted).ConfigureAwait(false);
        if (status.Role == NodeRole.Leader)
            return parts.Members;
        throw new ApiException(LeaderOf(status) is { } leader
            ? ApiError.Conflict($"only the leader can {what}, and this node is not the leader; send the request to the leader", leader)
            : ApiError.NoLeader($"only the leader can {what}, and there is currently no leader; retry later"));
    }

    public static LeaderInfo? LeaderOf(EngineStatus status) =>
        status.LeaderId is { } id ? new LeaderInfo(id, status.Term, status.Members.FirstOrDefault(m => m.Id == id)?.Address ?? "") : null;
}
