using System.Text.Json;
using DEngine.Engine;
using DEngine.Server.Http;
using DEngine.StateMachines;

namespace DEngine.Server.Page;

/// <summary>
/// Serves the web UI's list of the services and databases that its user may inspect. It omits their states, so its cost does not grow with them.
/// The contents of commands, requests and replies are included only with <c>values=true</c>.
/// </summary>
internal sealed class ServicesApi(NodeHandle node)
{
    private const int RowsMax = 5, CommandsMax = 10;

    public async Task ListAsync(HttpContext context)
    {
        bool withValues = new QueryText(context.Request.QueryString.Value, "values").Flag("values");
        NodeParts parts = node.Require();

        // The reports are gathered concurrently, because without a leader each of them waits for one.
        JsonElement[] cards = await Task.WhenAll(parts.Inspector.ServicesFor(Callers.Of(context))
            .Select(name => GatherAsync(context, parts, name))).ConfigureAwait(false);
        context.Response.Headers.CacheControl = "no-store";
        await ApiResponse.WriteAsync(context, cards, (json, cards) =>
        {
            json.WriteStartArray("services"u8);
            foreach (JsonElement card in cards)
            {
                if (withValues) json.WriteRawValue(card.GetRawText(), skipInputValidation: true);
                else ValueFilter.Copy(json, card);
            }

            json.WriteEndArray();
        }).ConfigureAwait(false);
    }

    private static async Task<JsonElement> GatherAsync(HttpContext context, NodeParts parts, string name)
    {
        MachineReport report = await MachineReport.GatherAsync(context, parts, name, RowsMax, withState: false).ConfigureAwait(false);
        if (!parts.Databases.Names.Contains(name)) return ApiResponse.ToElement(report.WriteFields);
        RecentLog log = await parts.Inspector.GetRecentLogAsync(Callers.Of(context), name, context.RequestAborted).ConfigureAwait(false);
        (uint Id, JsonElement? Report)[] replicas = await ReplicasApi.GatherAsync(context, parts, name).ConfigureAwait(false);
        return ApiResponse.ToElement(json =>
        {
            report.WriteFields(json);
            parts.Databases.WriteOutlineOf(name, json);
            json.WriteStartArray("commands"u8);
            foreach (StateMachineCommand command in log.Commands.TakeLast(CommandsMax)) MachineJson.WriteCommand(json, command);
            json.WriteEndArray();
            MachineJson.WriteList(json, "replicas", replicas, static (json, replica) =>
            {
                json.WriteNumber("id"u8, replica.Id);
                if (replica.Report is not { } own) return;
                json.WritePropertyName("report"u8);
                own.WriteTo(json);
            });
        });
    }
}
