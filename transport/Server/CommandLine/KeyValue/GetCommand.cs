using System.CommandLine;
using System.Text.Json;

namespace DEngine.Server.CommandLine.KeyValue;

internal sealed class GetCommand(Terminal terminal) : ClusterCommand(terminal)
{
    private readonly Argument<string> _key = new("KEY") { Description = "The key" };
    private readonly Option<string?> _consistency = ConsistencyOption.Make();
    private readonly Option<bool> _raw = new("--raw") { Description = "The bytes of the value alone, without a newline" };

    protected override Command Define() => new("get", "Read a key: its value on standard output, exit code 1 when there is no such key") { _key, _consistency, _raw };

    protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken) =>
        cluster.GetAsync($"/get?key={Uri.EscapeDataString(parsed.GetRequiredValue(_key))}{ConsistencyOption.Query(parsed.GetValue(_consistency))}", cancellationToken);

    protected override int Show(ParseResult parsed, byte[] body)
    {
        byte[] value = JsonSerializer.Deserialize(body, ApiJson.Default.EntryAnswer)!.ValueBytes;
        Terminal.Write(value, parsed.GetValue(_raw) ? "" : Environment.NewLine, keepsLines: true);
        return ExitCode.Done;
    }
}
