using System.CommandLine;
using System.Net;
using System.Text.Json;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.KeyValue;

internal sealed class GetCommand(Terminal terminal) : ClusterCommand(terminal)
{
    private const int PageEntries = 10_000;

    private readonly Argument<string> _key = new("KEY") { Description = "The key" };
    private readonly Option<string?> _consistency = ConsistencyOption.Make();
    private readonly Option<bool> _raw = new("--raw") { Description = "The bytes of the value alone, without a newline" };
    private readonly Option<bool> _prefix = new("--prefix") { Description = "All keys that begin with KEY, at one revision: key, tab, value" };
    private readonly Option<bool> _keysOnly = new("--keys-only") { Description = "With --prefix: leave the values out" };
    private readonly Option<long?> _revision = new("--revision")
    {
        Description = "Read the store as it was at this revision",
        HelpName = "N",
        CustomParser = WholeNumber.OptionalFrom(0L),
    };

    protected override Command Define()
    {
        Command command = new("get", "Read a key: its value on standard output, exit code 1 when there is no such key")
        {
            _key, _prefix, _keysOnly, _revision, _consistency, _raw,
        };
        command.Validators.Add(result =>
        {
            if (result.GetValue(_raw) && result.GetValue(_prefix))
                result.AddError("get: --raw prints one value, and does not go with --prefix");
            if (result.GetValue(_keysOnly) && !result.GetValue(_prefix))
                result.AddError("get: --keys-only goes with --prefix");
        });
        return command;
    }

    protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken)
    {
        string query = $"{Uri.EscapeDataString(parsed.GetRequiredValue(_key))}{ConsistencyOption.Query(parsed.GetValue(_consistency))}";
        string revision = parsed.GetValue(_revision) is { } number ? $"&revision={number}" : "";
        string keysOnly = parsed.GetValue(_keysOnly) ? "&keys_only=true" : "";
        return parsed.GetValue(_prefix)
            ? PrintAllAsync(cluster, $"/scan?limit={PageEntries}{keysOnly}&prefix={query}", revision, IsJson(parsed), cancellationToken)
            : cluster.GetAsync($"/get?key={query}{revision}", cancellationToken);
    }

    protected override int Show(ParseResult parsed, byte[] body)
    {
        // The entries of a prefix are printed as they come, so its answer is here only if it has none.
        if (parsed.GetValue(_prefix))
            return Terminal.Fail(ExitCode.No, "there is no such key");

        byte[] value = JsonSerializer.Deserialize(body, ApiJson.Default.EntryAnswer)!.ValueBytes;
        Terminal.Write(value, parsed.GetValue(_raw) ? "" : Environment.NewLine, keepsLines: true);
        return ExitCode.Done;
    }

    protected override int Judge(byte[] body) => body.AsSpan().StartsWith("{\"entries\":[]"u8) ? ExitCode.No : ExitCode.Done;

    /// <summary>Prints each page of a scan before it asks for the next. All are read at the revision of the first.</summary>
    private async Task<ClusterReply> PrintAllAsync(ClusterClient cluster, string scan, string rest, bool isJson, CancellationToken cancellationToken)
    {
        ClusterReply reply = await cluster.GetAsync(scan + rest, cancellationToken).ConfigureAwait(false);
        if (reply.Status != HttpStatusCode.OK || Judge(reply.Body) == ExitCode.No)
            return reply;

        using PagePrinter printer = new(Terminal, isJson);
        while (printer.Print(reply.Body) is { } last)
        {
            string after = string.Concat(last.Select(static part => $"%{part:X2}"));
            reply = await cluster.GetAsync($"{scan}&revision={printer.Revision}&after={after}", cancellationToken).ConfigureAwait(false);
            if (reply.Status != HttpStatusCode.OK)
                return reply;
        }

        return ClusterReply.Printed;
    }
}
