using System.Buffers;
using System.CommandLine;
using System.Net;
using System.Text.Json;
using DEngine.Server.CommandLine.Shared;
using DEngine.Server.Http;

namespace DEngine.Server.CommandLine.KeyValue;

internal sealed class GetCommand(Terminal terminal) : ClusterCommand(terminal)
{
    private const int PageEntries = 10_000;

    private readonly Argument<string> _key = new("KEY") { Description = "The key" };
    private readonly Option<string?> _consistency = ConsistencyOption.Make();
    private readonly Option<bool> _raw = new("--raw") { Description = "The bytes of the value alone, without a newline" };
    private readonly Option<bool> _prefix = new("--prefix") { Description = "All keys that begin with KEY, at one revision: key, tab, value" };
    private readonly Option<long?> _revision = new("--revision")
    {
        Description = "Read the store as it was at this revision",
        HelpName = "N",
        CustomParser = WholeNumber.OptionalFrom(0L),
    };

    protected override Command Define()
    {
        Command command = new("get", "Read a key: its value on standard output, exit code 1 when there is no such key") { _key, _prefix, _revision, _consistency, _raw };
        command.Validators.Add(result =>
        {
            if (result.GetValue(_raw) && result.GetValue(_prefix))
                result.AddError("get: --raw prints one value, and does not go with --prefix");
        });
        return command;
    }

    protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken)
    {
        string query = $"{Uri.EscapeDataString(parsed.GetRequiredValue(_key))}{ConsistencyOption.Query(parsed.GetValue(_consistency))}";
        string revision = parsed.GetValue(_revision) is { } number ? $"&revision={number}" : "";
        return parsed.GetValue(_prefix)
            ? ReadAllAsync(cluster, $"/scan?limit={PageEntries}&prefix={query}", revision, cancellationToken)
            : cluster.GetAsync($"/get?key={query}{revision}", cancellationToken);
    }

    protected override int Show(ParseResult parsed, byte[] body)
    {
        if (parsed.GetValue(_prefix))
        {
            foreach (EntryAnswer entry in JsonSerializer.Deserialize(body, ApiJson.Default.ScanAnswer)!.Entries)
                entry.WriteLine(Terminal);
            return Judge(body) == ExitCode.Done ? ExitCode.Done : Terminal.Fail(ExitCode.No, "there is no such key");
        }

        byte[] value = JsonSerializer.Deserialize(body, ApiJson.Default.EntryAnswer)!.ValueBytes;
        Terminal.Write(value, parsed.GetValue(_raw) ? "" : Environment.NewLine, keepsLines: true);
        return ExitCode.Done;
    }

    protected override int Judge(byte[] body) => body.AsSpan().StartsWith("{\"entries\":[]"u8) ? ExitCode.No : ExitCode.Done;

    /// <summary>Joins the pages of a scan into one answer. All are read at the revision of the first.</summary>
    private static async Task<ClusterReply> ReadAllAsync(ClusterClient cluster, string scan, string rest, CancellationToken cancellationToken)
    {
        ArrayBufferWriter<byte> all = new();
        using Utf8JsonWriter json = new(all, ApiResponse.WriterOptions);
        json.WriteStartObject();
        json.WriteStartArray("entries"u8);
        while (true)
        {
            ClusterReply reply = await cluster.GetAsync(scan + rest, cancellationToken).ConfigureAwait(false);
            if (reply.Status != HttpStatusCode.OK)
                return reply;
            using JsonDocument page = JsonDocument.Parse(reply.Body);
            JsonElement last = default;
            foreach (JsonElement entry in page.RootElement.GetProperty("entries"u8).EnumerateArray())
                (last = entry).WriteTo(json);
            long revision = page.RootElement.GetProperty("revision"u8).GetInt64();
            if (page.RootElement.GetProperty("more"u8).GetBoolean())
            {
                rest = $"&revision={revision}&after={string.Concat(last.Deserialize(ApiJson.Default.EntryAnswer)!.KeyBytes.Select(part => $"%{part:X2}"))}";
                continue;
            }

            json.WriteEndArray();
            json.WriteNumber("revision"u8, revision);
            json.WriteBoolean("more"u8, false);
            json.WriteEndObject();
            json.Flush();
            return reply with { Body = all.WrittenSpan.ToArray() };
        }
    }
}
