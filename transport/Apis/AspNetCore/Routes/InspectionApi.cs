using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using DEngine.Connection;
using DEngine.Engine;
using DEngine.StateMachines;

namespace DEngine.Server.Http;

/// <summary>
/// Shows what is inside one state machine. That is the application's secret, so these routes exist only beside <c>/snapshot</c>, which has always given the same
/// state away, and never on the monitoring port or in the application's own web server. The engine checks the caller's right.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore has no wait handle.")]
internal sealed class InspectionApi(NodeHandle node)
{
    public const int TimersDefault = 10, TimersMax = 1000;

    /// <summary>Each download keeps an old version of a state alive for as long as its client takes.</summary>
    private const int DownloadsMax = 4;

    private static readonly TimeSpan LeaderPatience = TimeSpan.FromSeconds(2);

    private readonly SemaphoreSlim _downloads = new(DownloadsMax);

    public async Task ShowAsync(HttpContext context)
    {
        QueryText query = new(context.Request.QueryString.Value, "name", "timers");
        (NodeParts parts, string name) = (node.Require(), NameIn(query));
        int timers = (int)(query.FindNumber("timers", 0, TimersMax) ?? TimersDefault);
        StateMachineDetails details = await parts.Inspector.GetStateMachineAsync(Callers.Of(context), name, timers, context.RequestAborted).ConfigureAwait(false);
        byte[]? leadersHandlers = details.Handlers.Count == 0 ? null : await AskLeaderForHandlersAsync(context, parts.View, name).ConfigureAwait(false);
        await ApiResponse.WriteAsync(context, details, (json, details) =>
        {
            MachinesApi.WriteFields(json, details.Status);
            json.WriteNumber("node_id"u8, parts.View.NodeId);
            json.WriteNumber("applied_index"u8, details.AppliedIndex);
            json.WriteBoolean("is_current"u8, details.IsCurrent);
            ExcerptJson.Write(json, "state", details.State);
            WriteIfAny(json, "state_problem"u8, details.StateProblem);
            if (details.Events is not { } events) return;
            WriteTimers(json, details);
            WriteEvents(json, events);
            json.WriteBoolean("handlers_are_from_leader"u8, leadersHandlers is not null || parts.View.IsLeader);
            json.WritePropertyName("handlers"u8);
            if (leadersHandlers is null) WriteHandlers(json, details.Handlers);
            else json.WriteRawValue(leadersHandlers, skipInputValidation: true);
        }).ConfigureAwait(false);
    }

    public async Task HandlersAsync(HttpContext context)
    {
        string name = NameIn(new QueryText(context.Request.QueryString.Value, "name"));
        StateMachineDetails details = await node.Require().Inspector.GetStateMachineAsync(Callers.Of(context), name, timersMax: 0, context.RequestAborted).ConfigureAwait(false);
        if (details.Events is null) throw new ApiException(ApiError.Conflict(details.StateProblem!));
        await ApiResponse.WriteAsync(context, details.Handlers, static (json, handlers) =>
        {
            json.WritePropertyName("handlers"u8);
            WriteHandlers(json, handlers);
        }).ConfigureAwait(false);
    }

    public async Task StateAsync(HttpContext context)
    {
        (MachineInspector inspector, string name) = (node.Require().Inspector, NameIn(new QueryText(context.Request.QueryString.Value, "name")));
        if (!await _downloads.WaitAsync(TimeSpan.Zero, context.RequestAborted).ConfigureAwait(false))
            throw new OverloadedException($"This node is sending {DownloadsMax} states already. Ask again, or ask another node.");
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
                WriteCommand(json, command);
            json.WriteEndArray();
        }).ConfigureAwait(false);
    }

    private static string NameIn(QueryText query) => Encoding.UTF8.GetString(query.Require("name"));

    /// <summary>Handlers run on the leader, so only the leader knows their failures. Null: this node leads, or the leader has not answered.</summary>
    private static async Task<byte[]?> AskLeaderForHandlersAsync(HttpContext context, ClusterView view, string name)
    {
        if (view.Leader is not { } leader || leader.NodeId == view.NodeId || !NodeAddress.TryParse(leader.Address, out NodeAddress address)) return null;
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
        patience.CancelAfter(LeaderPatience);
        try
        {
            using HttpRequestMessage request = new(HttpMethod.Get, TcpDialer.UrlOf(address, $"/machines/handlers?name={Uri.EscapeDataString(name)}"));
            Callers.PassOn(context, request);
            using HttpResponseMessage answer = await NodeCalls.Of(view).SendAsync(request, patience.Token).ConfigureAwait(false);
            if (answer.StatusCode != HttpStatusCode.OK) return null;
            byte[] body = await answer.Content.ReadAsByteArrayAsync(patience.Token).ConfigureAwait(false);
            using var document = JsonDocument.Parse(body, new JsonDocumentOptions { MaxDepth = ExcerptJson.AnswerDepthMax });
            return document.RootElement.TryGetProperty("handlers"u8, out JsonElement handlers) ? JsonMarshal.GetRawUtf8Value(handlers).ToArray() : null;
        }
        catch (Exception unanswered) when (unanswered is HttpRequestException or OperationCanceledException or JsonException)
        {
            return null;
        }
    }

    private static void WriteTimers(Utf8JsonWriter json, StateMachineDetails details)
    {
        json.WriteNumber("timer_count"u8, details.TimerCount);
        json.WriteStartArray("timers"u8);
        foreach (StateMachineTimer timer in details.Timers)
        {
            json.WriteStartObject();
            json.WriteString("key"u8, timer.Key);
            json.WriteNumber("left_ms"u8, (long)timer.TimeLeft.TotalMilliseconds);
            WriteIfAny(json, "message"u8, timer.Message);
            ExcerptJson.Write(json, "command", timer.Command);
            json.WriteEndObject();
        }
        json.WriteEndArray();
    }

    private static void WriteEvents(Utf8JsonWriter json, StoredEventRange events)
    {
        json.WriteStartObject("events"u8);
        json.WriteNumber("count"u8, events.Count);
        WriteIfAny(json, "oldest"u8, events.Oldest?.ToString());
        WriteIfAny(json, "newest"u8, events.Newest?.ToString());
        json.WriteNumber("bytes"u8, events.Bytes);
        json.WriteNumber("bytes_max"u8, events.BytesMax);
        json.WriteEndObject();
    }

    private static void WriteHandlers(Utf8JsonWriter json, IReadOnlyList<EventHandlerProgress> handlers)
    {
        json.WriteStartArray();
        foreach (EventHandlerProgress handler in handlers)
        {
            json.WriteStartObject();
            json.WriteString("name"u8, handler.Name);
            json.WriteNumber("pending"u8, handler.Pending);
            json.WriteBoolean("is_registered"u8, handler.IsRegistered);
            json.WriteBoolean("is_blocking"u8, handler.IsBlocking);
            WriteIfAny(json, "position"u8, handler.Position?.ToString());
            ExcerptJson.Write(json, "event", handler.Event);
            json.WriteBoolean("is_stuck"u8, handler.IsStuck);
            json.WriteNumber("failures"u8, handler.Failures);
            WriteIfAny(json, "last_failure"u8, handler.LastFailure);
            json.WriteEndObject();
        }
        json.WriteEndArray();
    }

    private static void WriteCommand(Utf8JsonWriter json, StateMachineCommand command)
    {
        json.WriteStartObject();
        json.WriteNumber("index"u8, command.Index);
        if (command.Date is { } date) json.WriteString("date"u8, date.UtcDateTime);
        json.WriteString("kind"u8, JsonNamingPolicy.SnakeCaseLower.ConvertName(command.Kind.ToString()));
        WriteIfAny(json, "caller"u8, command.Caller);
        WriteIfAny(json, "message"u8, command.Message);
        WriteIfAny(json, "key"u8, command.Key);
        ExcerptJson.Write(json, "command", command.Command);
        json.WriteString("outcome"u8, JsonNamingPolicy.SnakeCaseLower.ConvertName(command.Outcome.ToString()));
        ExcerptJson.Write(json, "reply", command.Reply);
        WriteIfAny(json, "failure"u8, command.Failure);
        json.WriteEndObject();
    }

    private static void WriteIfAny(Utf8JsonWriter json, ReadOnlySpan<byte> name, string? text)
    {
        if (text is not null) json.WriteString(name, text);
    }
}
