using System.Text.Json;
using DEngine.Engine;
using DEngine.Server.Http;

namespace DEngine.Server.Page;

/// <summary>Tells the web UI how far each member's replica of a database has come. Only that member knows its backlog and its waiters.</summary>
internal sealed class ReplicasApi(NodeHandle node)
{
    public const string Path = "/ui/replica";

    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromMilliseconds(500);

    /// <summary>Returns the report of each member that stores data, which is null if it has not responded.</summary>
    public static async Task<(uint Id, JsonElement? Report)[]> GatherAsync(HttpContext context, NodeParts parts, string name)
    {
        EngineStatus status = await parts.View.GetStatusAsync(context.RequestAborted).ConfigureAwait(false);
        string path = $"{Path}?name={Uri.EscapeDataString(name)}";
        IEnumerable<EngineMember> members = status.Members.Where(member => parts.View.ServesClients(member.Id));
        return await Task.WhenAll(members.Select(async member => (member.Id, member.Id == status.NodeId
            ? Describe(parts, status, name)
            : await MemberRequest.TryGetAsync(context, parts.View, member.Address, path, ResponseTimeout).ConfigureAwait(false)))).ConfigureAwait(false);
    }

    public async Task ShowAsync(HttpContext context)
    {
        NodeParts parts = node.Require();
        string name = new QueryText(context.Request.QueryString.Value, "name").FindText("name") ?? "";
        if (!parts.Databases.Names.Intersect(parts.Inspector.ServicesFor(Callers.Of(context))).Contains(name))
            throw new InvalidRequestException("This node has no such database that you may inspect.", ErrorCodes.NotFound);
        EngineStatus status = await parts.View.GetStatusAsync(context.RequestAborted).ConfigureAwait(false);
        await ApiResponse.WriteAsync(context, Describe(parts, status, name), static (json, report) =>
        {
            foreach (JsonProperty field in report.EnumerateObject()) field.WriteTo(json);
        }).ConfigureAwait(false);
    }

    private static JsonElement Describe(NodeParts parts, EngineStatus status, string name) => ApiResponse.ToElement(json =>
    {
        json.WriteNumber("commit_index"u8, status.CommitIndex);
        json.WriteNumber("applied_index"u8, status.AppliedIndex);
        parts.Databases.WriteStatusOf(name, withSql: false, json);
        parts.Databases.WriteStatementsOf(name, json);
    });
}
