using System.Diagnostics.CodeAnalysis;
using System.Text;
using DEngine.Engine;
using DEngine.StateMachines;

namespace DEngine.Server.Http;

/// <summary>
/// Serves the routes that show the contents of one state machine. That data is confidential to the application, so these routes exist only where
/// <c>/snapshot</c> does, which exposes the same state. They are never on the monitoring port or in the application's own web server. The engine checks the
/// caller's permissions.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore has no wait handle.")]
internal sealed class InspectionApi(NodeHandle node)
{
    public const int TimersDefault = 10, TimersMax = 1000;

    /// <summary>The maximum number of concurrent downloads. Each keeps an old version of a state alive until its client has finished.</summary>
    private const int DownloadsMax = 4;

    private readonly SemaphoreSlim _downloads = new(DownloadsMax);

    public async Task ShowAsync(HttpContext context)
    {
        QueryText query = new(context.Request.QueryString.Value, "name", "timers");
        MachineReport report =
            await MachineReport.GatherAsync(context, node.Require(), NameIn(query), CountIn(query, "timers"), withState: true).ConfigureAwait(false);
        await ApiResponse.WriteAsync(context, report, static (json, report) => report.WriteFields(json)).ConfigureAwait(false);
    }

    public async Task HandlersAsync(HttpContext context)
    {
        QueryText query = new(context.Request.QueryString.Value, "name", "calls");
        StateMachineDetails details = await node.Require().Inspector
            .GetStateMachineAsync(Callers.Of(context), NameIn(query), CountIn(query, "calls"), withState: false, context.RequestAborted).ConfigureAwait(false);
        if (details.Events is null) throw new ApiException(ApiError.Conflict(details.StateProblem!));
        await ApiResponse.WriteAsync(context, details, static (json, details) => MachineJson.WriteHandlers(json, details, leaderLists: null))
            .ConfigureAwait(false);
    }

    public async Task StateAsync(HttpContext context)
    {
        (MachineInspector inspector, string name) = (node.Require().Inspector, NameIn(new QueryText(context.Request.QueryString.Value, "name")));
        if (!await _downloads.WaitAsync(TimeSpan.Zero, context.RequestAborted).ConfigureAwait(false))
            throw new OverloadedException(
                $"Too many downloads of a state machine's state: this node is already serving {DownloadsMax}. Retry later, or use another node.");
        try
        {
            context.Response.ContentType = ApiResponse.Json;
            Stream body = HttpMethods.IsHead(context.Request.Method) ? Stream.Null : context.Response.BodyWriter.AsStream();
            await inspector.WriteStateAsync(Callers.Of(context), name, body, context.RequestAborted).ConfigureAwait(false);
            await body.WriteAsync("\n"u8.ToArray(), context.RequestAborted).ConfigureAwait(false);
        }
        finally
        {
            _downloads.Release();
        }
    }

    public async Task LogAsync(HttpContext context)
    {
        QueryText query = new(context.Request.QueryString.Value, "name", "limit");
        (NodeParts parts, int limit) = (node.Require(), (int)(query.FindNumber("limit", 1, int.MaxValue) ?? int.MaxValue));
        RecentLog log = await parts.Inspector.GetRecentLogAsync(Callers.Of(context), NameIn(query), context.RequestAborted).ConfigureAwait(false);
        await ApiResponse.WriteAsync(context, log, (json, log) =>
        {
            json.WriteNumber("node_id"u8, parts.View.NodeId);
            json.WriteString("problem"u8, log.Problem);
            json.WriteStartArray("commands"u8);
            foreach (StateMachineCommand command in log.Commands.TakeLast(limit))
                MachineJson.WriteCommand(json, command);
            json.WriteEndArray();
        }).ConfigureAwait(false);
    }

    private static string NameIn(QueryText query) => Encoding.UTF8.GetString(query.Require("name"));

    private static int CountIn(QueryText query, string name) => (int)(query.FindNumber(name, 0, TimersMax) ?? TimersDefault);
}
