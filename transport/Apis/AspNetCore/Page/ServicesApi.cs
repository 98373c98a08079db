using System.Buffers;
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
        RecentLog? log = parts.Databases.Names.Contains(name)
            ? await parts.Inspector.GetRecentLogAsync(Callers.Of(context), name, context.RequestAborted).ConfigureAwait(false)
            : null;
        ArrayBufferWriter<byte> buffer = new();
        using (Utf8JsonWriter json = new(buffer, ApiResponse.WriterOptions))
        {
            json.WriteStartObject();
            report.WriteFields(json);
            if (log is not null)
            {
                parts.Databases.WriteOutlineOf(name, json);
                json.WriteStartArray("commands"u8);
                foreach (StateMachineCommand command in log.Commands.TakeLast(CommandsMax)) MachineJson.WriteCommand(json, command);
                json.WriteEndArray();
            }

            json.WriteEndObject();
        }

        return JsonElement.Parse(buffer.WrittenSpan, new JsonDocumentOptions { MaxDepth = ExcerptJson.ResponseDepthMax });
    }
}
