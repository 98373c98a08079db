using System.Buffers;
using System.Text.Json;
using DEngine.Network.Service;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Services;
using DEngine.Services;
using DEngine.StateMachines;

namespace DEngine.Server.Http;

/// <summary>
/// Serves the exposed commands, queries and events of the application's services, for callers in any language. All JSON is in the plain form,
/// which is the form for remote callers and can differ from the JSON that the engine stores.
/// </summary>
internal sealed class ServiceApi(NodeHandle node, HttpRequestLimits limits)
{
    public const string MessageRoute = "/machines/NAME/MESSAGE";
    public const string EventsRoute = "/machines/NAME/events";

    private const string Root = "/machines/";
    private const string KeyHeader = "Idempotency-Key";

    /// <summary>
    /// Returns the route for a path that names a service, or null for any other path. A message may also be named "events", so the HTTP method decides.
    /// </summary>
    public static string? RouteOf(HttpRequest request) => NamesIn(request) is not (_, var message) ? null
        : message == "events" && !HttpMethods.IsPost(request.Method) ? EventsRoute
        : MessageRoute;

    public Task CallAsync(HttpContext context) => WithErrorsAsync(context, async (gateway, request, service, message) =>
    {
        ReadConsistency? consistency = ConsistencyNames.Find(new QueryText(context.Request.QueryString.Value, "consistency"));
        if (consistency is { } asked && !node.Require().Store.Grants(asked))
            throw Invalid($"this node allows only {node.Require().View.Options.ReadConsistency.DefaultPolicy} reads "
                + "(raft.read_consistency.allow_client_override); omit consistency");
        string key = KeyOf(context.Request);
        PlainMessage admitted = await gateway.AdmitAsync(request, service, message, context.RequestAborted).ConfigureAwait(false);
        byte[] json = await RequestReader.ReadAsync(context, limits, limits.ValueBytesMax, 0, static (body, _, _) => BodyOf(body)).ConfigureAwait(false);
        node.AddMembershipHeader(context);
        if (admitted.IsQuery)
            await WriteReadAsync(context, await admitted.QueryAsync(json, consistency, context.RequestAborted).ConfigureAwait(false)).ConfigureAwait(false);
        else await WriteAsync(context, await admitted.SendAsync(json, key, context.RequestAborted).ConfigureAwait(false)).ConfigureAwait(false);
    });

    public Task ReadEventsAsync(HttpContext context) => WithErrorsAsync(context, async (gateway, request, service, _) =>
    {
        QueryText query = new(context.Request.QueryString.Value, "after", "wait_secs");
        TimeSpan wait = TimeSpan.FromSeconds(query.FindNumber("wait_secs", 0, ServiceRead.WaitMsMax / 1000) ?? 0);
        using IDisposable? place = wait > TimeSpan.Zero ? limits.HeldConnections.Take(context, node.Require().View, node.Require().Authentication) : null;
        using CancellationTokenSource ending = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, node.Stopping);
        EventPosition after = query.FindText("after") switch
        {
            null => default,
            "newest" => (await ReadPageAsync(new ServiceRead.Newest(service)).ConfigureAwait(false)).Newest,
            var text =>
                EventPosition.TryParse(text, out EventPosition position) ? position : throw Invalid("after must be the position of an event, or newest"),
        };
        EventPage page = await ReadPageAsync(new ServiceRead.Events(service, after, wait)).ConfigureAwait(false);
        if (page.Status != EventPageStatus.Ok) throw ServiceErrors.EventsLost(service, after, page);
        await WriteReadAsync(context, JsonOf(page, service, gateway)).ConfigureAwait(false);

        async Task<EventPage> ReadPageAsync(ServiceRead read) =>
            ((ServiceResponse.Events)await gateway.ReadAsync(request, read, consistency: null, ending.Token).ConfigureAwait(false)).Page;
    });

    private static (string Service, string Message)? NamesIn(HttpRequest request) =>
        request.Path.Value is { } path && path.StartsWith(Root, StringComparison.Ordinal) && path[Root.Length..].Split('/') is [var service, var message]
        && NamePrefix.IsValid(service) && NamePrefix.IsValid(message) ? (service, message) : null;

    private static string KeyOf(HttpRequest request)
    {
        if (request.Headers[KeyHeader] is not [{ } key, ..] given) return "";
        if (given.Count > 1) throw Invalid($"{KeyHeader} is given twice");
        ServiceErrors.CheckKey(key);
        return key;
    }

    /// <summary>Returns a message's JSON. An empty body is read as an empty object, because a message without members needs no body.</summary>
    private static byte[] BodyOf(ReadOnlySequence<byte> body) =>
        RequestReader.WithoutByteOrderMark(body) is { IsEmpty: false } json ? json.ToArray() : "{}"u8.ToArray();

    private static ReadOnlyMemory<byte> JsonOf(EventPage page, string service, ServiceGateway gateway)
    {
        ArrayBufferWriter<byte> bytes = new();
        using Utf8JsonWriter json = new(bytes, ApiResponse.WriterOptions);
        json.WriteStartObject();
        json.WriteStartArray("events"u8);
        foreach (StoredEvent stored in page.Events)
        {
            json.WriteStartObject();
            json.WriteString("position"u8, stored.Position.ToString());
            json.WriteString("name"u8, stored.Name);
            json.WriteString("date"u8, DateTimeOffset.FromUnixTimeMilliseconds(stored.DateMs).UtcDateTime);
            json.WritePropertyName("event"u8);
            json.WriteRawValue(gateway.PlainOf(service, stored).Span, skipInputValidation: true);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteString("next"u8, page.Next.ToString());
        json.WriteString("newest"u8, page.Newest.ToString());
        json.WriteEndObject();
        json.Flush();
        return bytes.WrittenMemory;
    }

    private static Task WriteAsync(HttpContext context, ReadOnlyMemory<byte> json) =>
        ApiResponse.WriteTextAsync(context, ApiResponse.Json, (byte[])[.. json.Span, (byte)'\n']);

    private static ApiException Invalid(string message) => new(ApiError.InvalidRequest(message));

    /// <summary>Writes the response to a read. It may be large, so it is charged to the memory budget until the client has received it.</summary>
    private async Task WriteReadAsync(HttpContext context, ReadOnlyMemory<byte> json)
    {
        long held = 0;
        if (!limits.BufferedResponseMemory.TryHold(ref held, json.Length)) throw new ApiException(ApiError.NoCapacity);
        try
        {
            await WriteAsync(context, json).ConfigureAwait(false);
        }
        finally
        {
            limits.BufferedResponseMemory.Release(ref held);
        }
    }

    /// <summary>
    /// Runs a handler with the service and message names from its path, and converts the errors that are specific to services into responses.
    /// </summary>
    private async Task WithErrorsAsync(HttpContext context, Func<ServiceGateway, RequestContext, string, string, Task> handler)
    {
        (string service, string message) = NamesIn(context.Request)!.Value;
        try
        {
            await handler(node.Require().Gateway, new RequestContext(Callers.Of(context)) { IsRemote = true }, service, message).ConfigureAwait(false);
        }
        catch (InvalidRequestException unknown) when (unknown.Code == ErrorCodes.NotFound)
        {
            throw new ApiException(ApiError.NotFound(unknown.Message));
        }
        catch (ApplyFailedException thrown)
        {
            // This bypasses the dispatcher, which would log a message that may quote the caller's values.
            await ApiResponse.WriteErrorAsync(
                context, new ApiError(StatusCodes.Status422UnprocessableEntity, ServiceResponse.Failure.HandlerThrew, thrown.Message)).ConfigureAwait(false);
        }
        catch (EventsLostException lost)
        {
            string code = lost.HasHistoryChanged ? ErrorCodes.HistoryChanged : "events_lost";
            throw new ApiException(new ApiError(StatusCodes.Status410Gone, code, lost.Message) { KeptAfter = lost.KeptAfter });
        }
    }
}
