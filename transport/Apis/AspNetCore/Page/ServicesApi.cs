using DEngine.Engine;
using DEngine.Server.Http;

namespace DEngine.Server.Page;

/// <summary>
/// Serves the web UI's list of the services and databases that its user may inspect. It omits their states, so its cost does not grow with them.
/// </summary>
internal sealed class ServicesApi(NodeHandle node)
{
    private const int RowsMax = 5;

    public async Task ListAsync(HttpContext context)
    {
        NodeParts parts = node.Require();

        // The reports are gathered concurrently, because without a leader each of them waits for one.
        MachineReport[] reports = await Task.WhenAll(parts.Inspector.ServicesFor(Callers.Of(context))
            .Select(name => MachineReport.GatherAsync(context, parts, name, RowsMax, withState: false))).ConfigureAwait(false);
        context.Response.Headers.CacheControl = "no-store";
        await ApiResponse.WriteAsync(context, reports, static (json, reports) =>
            MachineJson.WriteList(json, "services", reports, static (json, report) => report.WriteFields(json))).ConfigureAwait(false);
    }
}
