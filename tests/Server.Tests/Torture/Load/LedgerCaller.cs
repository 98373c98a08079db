using System.Text.Json;
using System.Text.Json.Nodes;
using DEngine.Server.Tests.FrontEnds.Adapters;
using DEngine.Server.Tests.Torture.Checking;

namespace DEngine.Server.Tests.Torture.Load;

/// <summary>Sends commands and queries to the service, natively or over HTTP, and records them.</summary>
internal sealed class LedgerCaller(Link link, History history, Random random)
{
    /// <summary>A margin for timers that are set to a date, because the cluster's wall-clock time may be slightly ahead of this machine's.</summary>
    private static readonly TimeSpan DateError = TimeSpan.FromMilliseconds(250);

    public Task<CallResponse> CallAsync() => random.Next(3) == 0 ? QueryAsync() : EnterAsync();

    public async Task<CallResponse> QueryAsync()
    {
        Call call = Begin(CallKind.Query, TimeSpan.Zero);
        Ledger.ReadHead query = new();
        return End(call, await AskAsync(call, query, service => service.QueryAsync(query)));
    }

    /// <summary>Sends a command. Over the native client, one with an unknown outcome is retried under its idempotency key.</summary>
    public async Task<CallResponse> EnterAsync()
    {
        int delayMs = random.Next(4) == 0 ? random.Next(1, 3000) : 0;
        Call call = Begin(CallKind.Command, TimeSpan.FromMilliseconds(delayMs));
        Ledger.Enter command = new(call.Number, delayMs, DateTimeOffset.UtcNow + call.Duration + DateError);
        CallResponse response = await SendAsync();
        if (response.Outcome == Outcome.Unknown && link.Wire is DEngineClient && await SendAsync() is { Outcome: Outcome.Done } repeat) response = repeat;
        return End(call, response);

        Task<CallResponse> SendAsync() => AskAsync(call, command, service => service.SendAsync(command, $"{call.Number}"));
    }

    private static async Task<Ledger.Head> PostAsync(HttpWire http, object message)
    {
        string path = $"/machines/{Ledger.ServiceName}/{message.GetType().Name}";
        (int status, string line) = await http.SendAsync(path, JsonSerializer.Serialize(message), null, CancellationToken.None).SingleAsync();
        JsonNode response = JsonNode.Parse(line)!;
        return status == 200
            ? response.Deserialize<Ledger.Head>(JsonSerializerOptions.Web)!
            : throw new InvalidRequestException((string)response["message"]!, (string)response["error"]!);
    }

    private Task<CallResponse> AskAsync(Call call, object message, Func<IServiceClient, ValueTask<Ledger.Head>> sendNatively) => link.AskAsync(call, async () =>
    {
        Ledger.Head head = link.Wire is DEngineClient native
            ? await sendNatively(native.Service(Ledger.ServiceName))
            : await PostAsync((HttpWire)link.Wire, message);
        return new CallResponse(Outcome.Done, $"{head}", head.Count);
    });

    private Call Begin(CallKind kind, TimeSpan delay)
    {
        Call call = new(history.NextNumber(), kind, link.FrontEnd, link.Node) { Duration = delay };
        history.Begin(call);
        return call;
    }

    private CallResponse End(Call call, CallResponse response)
    {
        history.End(call, response);
        return response;
    }
}
