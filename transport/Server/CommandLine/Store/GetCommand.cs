using System.CommandLine;
using System.Net;
using System.Text;
using System.Text.Json;

namespace DEngine.Server.CommandLine.KeyValue;

internal sealed class GetCommand(Terminal terminal) : ClusterCommand(terminal)
{
    private const int PageEntries = 10_000;

    private readonly Argument<string> _key = new("KEY") { Description = "The key" };
    private readonly Option<string?> _consistency = ConsistencyOption.Make();
    private readonly Option<bool> _raw = new("--raw") { Description = "Print only the bytes of the value, without a trailing newline" };
    private readonly Option<bool> _prefix = new("--prefix")
    {
        Description = "Read all keys that begin with KEY at one revision, and print each key and value separated by a tab",
    };

    private readonly Option<bool> _keysOnly = new("--keys-only") { Description = "With --prefix: leave the values out" };
    private readonly Option<bool> _showTime = ChangeTimes.MakeOption();
    private readonly RevisionOptions _past = new();

    protected override Command Define()
    {
        Command command = new("get", "Print the value of a key; exit code 1 if the key does not exist")
        {
            _key, _prefix, _keysOnly, _showTime, _consistency, _raw,
        };
        _past.AddTo(command);
        command.Validators.Add(result =>
        {
            if (result.GetValue(_raw) && result.GetValue(_prefix))
                result.AddError("get: --raw prints one value, and cannot be used with --prefix");
            if (result.GetValue(_raw) && result.GetValue(_showTime))
                result.AddError("get: --raw prints only the value, and cannot be used with --show-time");
            if (result.GetValue(_keysOnly) && !result.GetValue(_prefix))
                result.AddError("get: --keys-only requires --prefix");
        });
        return command;
    }

    protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken)
    {
        string query = $"{Uri.EscapeDataString(parsed.GetRequiredValue(_key))}{ConsistencyOption.Query(parsed.GetValue(_consistency))}";
        string keysOnly = parsed.GetValue(_keysOnly) ? "&keys_only=true" : "";
        ChangeTimes? times = parsed.GetValue(_showTime) ? new() : null;
        return _past.ReadAsync(
            cluster,
            parsed,
            revision => parsed.GetValue(_prefix)
                ? PrintAllAsync(cluster, $"/scan?limit={PageEntries}{keysOnly}&prefix={query}", revision, IsJson(parsed), times, cancellationToken)
                : times is null ? cluster.GetAsync($"/get?key={query}{revision}", cancellationToken)
                : PrintWithTimeAsync(cluster, $"/get?key={query}{revision}", IsJson(parsed), times, cancellationToken),
            cancellationToken);
    }

    protected override int Show(ParseResult parsed, byte[] body)
    {
        // The entries of a prefix are printed as they arrive, so a prefix's response gets here only if it has no entries.
        if (parsed.GetValue(_prefix))
            return Terminal.Fail(ExitCode.No, "there is no such key");

        byte[] value = JsonSerializer.Deserialize(body, ApiJson.Default.EntryResponseBody)!.ValueBytes;
        Terminal.Write(value, parsed.GetValue(_raw) ? "" : Environment.NewLine, keepsLines: true);
        return ExitCode.Done;
    }

    protected override int ExitCodeOf(byte[] body) => body.AsSpan().StartsWith("{\"entries\":[]"u8) ? ExitCode.No : ExitCode.Done;

    private async Task<ClusterReply> PrintWithTimeAsync(ClusterClient cluster, string get, bool isJson, ChangeTimes times, CancellationToken cancellationToken)
    {
        ClusterReply reply = await cluster.GetAsync(get, cancellationToken).ConfigureAwait(false);
        if (reply.Status != HttpStatusCode.OK)
            return reply;
        EntryResponseBody entry = JsonSerializer.Deserialize(reply.Body, ApiJson.Default.EntryResponseBody)!;
        if (await times.FetchAsync(cluster, [entry.Revision], cancellationToken).ConfigureAwait(false) is { } rejection)
            return rejection;

        Terminal.Out.Write(isJson ? times.AddTo(Encoding.UTF8.GetString(reply.Body), entry.Revision) : times.ColumnOf(entry.Revision));
        Terminal.Write(isJson ? [] : entry.ValueBytes, Environment.NewLine, keepsLines: true);
        return ClusterReply.Printed;
    }

    /// <summary>Prints each page of a scan before requesting the next. All pages are read at the revision of the first.</summary>
    private async Task<ClusterReply> PrintAllAsync(
        ClusterClient cluster, string scan, string rest, bool isJson, ChangeTimes? times, CancellationToken cancellationToken)
    {
        ClusterReply reply = await cluster.GetAsync(scan + rest, cancellationToken).ConfigureAwait(false);
        if (reply.Status != HttpStatusCode.OK || ExitCodeOf(reply.Body) == ExitCode.No)
            return reply;

        using PagePrinter printer = new(Terminal, isJson, times);
        while (true)
        {
            if (times is not null && await times.FetchAsync(cluster, RevisionsIn(reply.Body), cancellationToken).ConfigureAwait(false) is { } rejection)
                return rejection;
            if (printer.Print(reply.Body) is not { } last)
                return ClusterReply.Printed;
            string after = string.Concat(last.Select(static part => $"%{part:X2}"));
            reply = await cluster.GetAsync($"{scan}&revision={printer.Revision}&after={after}", cancellationToken).ConfigureAwait(false);
            if (reply.Status != HttpStatusCode.OK)
                return reply;
        }

        static IEnumerable<long> RevisionsIn(byte[] page) =>
            JsonSerializer.Deserialize(page, ApiJson.Default.ScanResponseBody)!.Entries.Select(static entry => entry.Revision);
    }
}
