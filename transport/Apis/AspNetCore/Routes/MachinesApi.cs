using System.Text.Json;

namespace DEngine.Server.Http;

/// <summary>Serves the status of the application's state machines, and the admin requests for them.</summary>
internal sealed class MachinesApi(NodeHandle node, HttpRequestLimits limits)
{
    private const int TextsBytesMax = 8 << 10;

    public async Task ListAsync(HttpContext context)
    {
        IReadOnlyList<StateMachineStatus> machines = await node.Require().MachineAdmin.GetStateMachinesAsync(context.RequestAborted).ConfigureAwait(false);
        await ApiResponse.WriteAsync(context, machines, static (json, machines) =>
        {
            json.WriteStartArray("machines"u8);
            foreach (StateMachineStatus machine in machines)
            {
                json.WriteStartObject();
                WriteFields(json, machine);
                json.WriteEndObject();
            }
            json.WriteEndArray();
        }).ConfigureAwait(false);
    }

    public async Task RaiseAsync(HttpContext context)
    {
        RequestBody body = await ReadAsync(context, RequestFields.Name).ConfigureAwait(false);
        StateMachineStatus raised = await node.Require().MachineAdmin
            .RaiseAndMigrateAsync(Callers.AdministratorOf(context), body.Name, context.RequestAborted).ConfigureAwait(false);
        await ApiResponse.WriteAsync(context, raised, WriteVersions).ConfigureAwait(false);
    }

    public async Task SkipAsync(HttpContext context)
    {
        RequestBody body = await ReadAsync(context, RequestFields.Name | RequestFields.Index).ConfigureAwait(false);
        await node.Require().MachineAdmin.SkipCommandAsync(Callers.AdministratorOf(context),
            body.Name, body.Index, context.RequestAborted).ConfigureAwait(false);
        await ApiResponse.WriteAsync(context, body.Index, static (json, index) => json.WriteNumber("index"u8, index)).ConfigureAwait(false);
    }

    public async Task CancelAsync(HttpContext context)
    {
        RequestBody body = await ReadAsync(context, RequestFields.Name | RequestFields.Index).ConfigureAwait(false);
        bool isCanceled = await node.Require().MachineAdmin.CancelCommandAsync(
            Callers.AdministratorOf(context), body.Name, body.Index, context.RequestAborted).ConfigureAwait(false);
        await ApiResponse.WriteAsync(context, isCanceled, static (json, isCanceled) => json.WriteBoolean("changed"u8, isCanceled)).ConfigureAwait(false);
    }

    public async Task AdoptAsync(HttpContext context)
    {
        RequestBody body = await ReadAsync(context, RequestFields.Name | RequestFields.NodeId).ConfigureAwait(false);
        await node.Require().MachineAdmin.AdoptStateAsync(Callers.AdministratorOf(context),
            body.Name, body.NodeId, context.RequestAborted).ConfigureAwait(false);
        await ApiResponse.WriteAsync(context, body.NodeId, static (json, id) => json.WriteNumber("node_id"u8, id)).ConfigureAwait(false);
    }

    public async Task SkipEventAsync(HttpContext context)
    {
        string[] fields = await ReadTextsAsync(context, ["name", "handler", "position"]).ConfigureAwait(false);
        if (!EventPosition.TryParse(fields[2], out EventPosition position))
            throw new ApiException(ApiError.InvalidRequest(
                "position must be an event position as printed by `dengine machine show`, such as 12-9f3a6c01d2e47b58, or only its number"));
        bool isSkipped = await node.Require().HandlerAdmin.SkipEventAsync(
            Callers.AdministratorOf(context), fields[0], fields[1], position, context.RequestAborted).ConfigureAwait(false);
        await ApiResponse.WriteAsync(context, isSkipped, static (json, isSkipped) => json.WriteBoolean("changed"u8, isSkipped)).ConfigureAwait(false);
    }

    public async Task RemoveHandlerAsync(HttpContext context)
    {
        string[] fields = await ReadTextsAsync(context, ["name", "handler"]).ConfigureAwait(false);
        bool isRemoved = await node.Require().HandlerAdmin.RemoveEventHandlerAsync(
            Callers.AdministratorOf(context), fields[0], fields[1], context.RequestAborted).ConfigureAwait(false);
        await ApiResponse.WriteAsync(context, isRemoved, static (json, isRemoved) => json.WriteBoolean("changed"u8, isRemoved)).ConfigureAwait(false);
    }

    public async Task GiveUpAsync(HttpContext context)
    {
        string[] fields = await ReadTextsAsync(context, ["name", "key"]).ConfigureAwait(false);
        bool isGivenUp = await node.Require().CallAndTimerAdmin.GiveUpCallAsync(
            Callers.AdministratorOf(context), fields[0], fields[1], context.RequestAborted).ConfigureAwait(false);
        await ApiResponse.WriteAsync(context, isGivenUp, static (json, isGivenUp) => json.WriteBoolean("changed"u8, isGivenUp)).ConfigureAwait(false);
    }

    public async Task RetryAsync(HttpContext context)
    {
        (string name, long? index) = await ReadChoiceAsync(context).ConfigureAwait(false);
        RetryFailedResult result = await node.Require().CallAndTimerAdmin
            .RetryFailedAsync(Callers.AdministratorOf(context), name, index, context.RequestAborted).ConfigureAwait(false);
        await ApiResponse.WriteAsync(context, result, static (json, result) =>
        {
            json.WriteNumber("succeeded"u8, result.Succeeded);
            json.WriteNumber("failed_again"u8, result.FailedAgain);
        }).ConfigureAwait(false);
    }

    public async Task DropAsync(HttpContext context)
    {
        (string name, long? index) = await ReadChoiceAsync(context).ConfigureAwait(false);
        int dropped =
            await node.Require().CallAndTimerAdmin.DropFailedAsync(Callers.AdministratorOf(context), name, index, context.RequestAborted).ConfigureAwait(false);
        await ApiResponse.WriteAsync(context, dropped, static (json, dropped) => json.WriteNumber("dropped"u8, dropped)).ConfigureAwait(false);
    }

    public static void WriteFields(Utf8JsonWriter json, StateMachineStatus machine)
    {
        json.WriteString("name"u8, machine.Name);
        WriteVersions(json, machine);
        json.WriteNumber("compared_index"u8, machine.ComparedIndex);
        json.WriteString("problem"u8, machine.Problem);
        json.WriteStartArray("members"u8);
        foreach (StateMachineMember member in machine.Members)
        {
            json.WriteStartObject();
            json.WriteNumber("id"u8, member.NodeId);
            if (member.Version is { } version)
                json.WriteNumber("version"u8, version);
            if (member.HaltedAt is { } index)
                json.WriteNumber("halted_at"u8, index);
            json.WriteString("problem"u8, member.Problem);
            json.WriteEndObject();
        }
        json.WriteEndArray();
    }

    private static void WriteVersions(Utf8JsonWriter json, StateMachineStatus machine)
    {
        json.WriteNumber("version"u8, machine.Version);
        if (machine.SchemaVersion is { } schema) json.WriteNumber("schema_version"u8, schema);
        MachineJson.WriteIfAny(json, "migration_problem"u8, machine.MigrationProblem);
    }

    private static string TextIn(JsonFields body, string name) => body.FindText(name) ?? throw body.InvalidField(name, "is missing");

    /// <summary>Reads a body that has exactly these fields, all of them strings.</summary>
    private ValueTask<string[]> ReadTextsAsync(HttpContext context, string[] names) =>
        ReadAsync(context, names, body => Array.ConvertAll(names, name => TextIn(body, name)));

    /// <summary>
    /// Reads which failed commands an admin request applies to. A null index means all of them. The body must request that explicitly, because otherwise a
    /// forgotten index would drop them all.
    /// </summary>
    private ValueTask<(string Name, long? Index)> ReadChoiceAsync(HttpContext context) => ReadAsync(context, ["name", "index", "all"], static body =>
        body.FindNumber("index", min: 1) is var index && (index is null) == body.Flag("all")
            ? (TextIn(body, "name"), index)
            : throw new ApiException(ApiError.InvalidRequest("give either index, as `dengine machine show` prints it, or \"all\":true")));

    private ValueTask<T> ReadAsync<T>(HttpContext context, string[] names, Func<JsonFields, T> read) =>
        RequestReader.ReadAsync(context, limits, TextsBytesMax, names, (json, _, names) =>
        {
            try
            {
                using JsonDocument document = JsonDocument.Parse(RequestReader.WithoutByteOrderMark(json));
                return read(new JsonFields(document.RootElement, path: "", outer: null, names));
            }
            catch (Exception e) when (e is JsonException or InvalidOperationException)
            {
                throw RequestReader.Malformed(e, $"{{\"{string.Join("\", \"", names)}\"}}");
            }
        });

    private ValueTask<RequestBody> ReadAsync(HttpContext context, RequestFields fields) =>
        RequestReader.ReadAsync(context, fields, fields, limits, limits.BodyBytesMax);
}
