using System.Text.Json;

namespace DEngine.Server.Http;

/// <summary>The application's state machines: how they are, and an operator's orders about them.</summary>
internal sealed class MachinesApi(NodeHandle node, RequestLimits limits)
{
    public async Task ListAsync(HttpContext context)
    {
        IReadOnlyList<StateMachineStatus> machines = await node.Require().GetStateMachinesAsync(context.RequestAborted).ConfigureAwait(false);
        await ApiResponse.WriteAsync(context, machines, static (json, machines) =>
        {
            json.WriteStartArray("machines"u8);
            foreach (StateMachineStatus machine in machines)
                Write(json, machine);
            json.WriteEndArray();
        }).ConfigureAwait(false);
    }

    public async Task RaiseAsync(HttpContext context)
    {
        RequestBody body = await ReadAsync(context, RequestFields.Name).ConfigureAwait(false);
        int version = await node.Require().RaiseVersionAsync(Callers.AdministratorOf(context), body.Name, context.RequestAborted).ConfigureAwait(false);
        await ApiResponse.WriteAsync(context, version, static (json, version) => json.WriteNumber("version"u8, version)).ConfigureAwait(false);
    }

    public async Task SkipAsync(HttpContext context)
    {
        RequestBody body = await ReadAsync(context, RequestFields.Name | RequestFields.Index).ConfigureAwait(false);
        await node.Require().SkipCommandAsync(Callers.AdministratorOf(context), body.Name, body.Index, context.RequestAborted).ConfigureAwait(false);
        await ApiResponse.WriteAsync(context, body.Index, static (json, index) => json.WriteNumber("index"u8, index)).ConfigureAwait(false);
    }

    public async Task AdoptAsync(HttpContext context)
    {
        RequestBody body = await ReadAsync(context, RequestFields.Name | RequestFields.NodeId).ConfigureAwait(false);
        await node.Require().AdoptStateAsync(Callers.AdministratorOf(context), body.Name, body.NodeId, context.RequestAborted).ConfigureAwait(false);
        await ApiResponse.WriteAsync(context, body.NodeId, static (json, id) => json.WriteNumber("node_id"u8, id)).ConfigureAwait(false);
    }

    private static void Write(Utf8JsonWriter json, StateMachineStatus machine)
    {
        json.WriteStartObject();
        json.WriteString("name"u8, machine.Name);
        json.WriteNumber("version"u8, machine.Version);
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
        json.WriteEndObject();
    }

    private ValueTask<RequestBody> ReadAsync(HttpContext context, RequestFields fields) =>
        RequestReader.ReadAsync(context, fields, fields, limits, limits.BodyBytesMax);
}
