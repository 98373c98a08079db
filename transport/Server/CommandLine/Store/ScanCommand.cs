using System.CommandLine;
using System.Text.Json;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.KeyValue;

internal sealed class ScanCommand(Terminal terminal) : ClusterCommand(terminal)
{
    private readonly Argument<string> _prefix = new("PREFIX")
    {
        Description = "The key prefix; omit it to read all keys",
        Arity = ArgumentArity.ZeroOrOne,
        DefaultValueFactory = _ => "",
    };

    private readonly Option<int> _limit = new("--limit")
    {
        Description = "Print at most this many entries",
        HelpName = "N",
        DefaultValueFactory = _ => 100,
        CustomParser = WholeNumber.From(1),
    };

    private readonly Option<string?> _after = new("--after") { Description = "Read only the keys that sort after this key", HelpName = "KEY" };
    private readonly Option<bool> _keysOnly = new("--keys-only") { Description = "Leave the values out" };
    private readonly Option<string?> _consistency = ConsistencyOption.Make();
    private readonly RevisionOptions _past = new();

    protected override Command Define()
    {
        Command command = new("scan", "Print the keys that begin with PREFIX and their values, tab-separated, in key order")
        {
            _prefix, _limit, _after, _keysOnly, _consistency,
        };
        _past.AddTo(command);
        return command;
    }

    protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken)
    {
        string after = parsed.GetValue(_after) is { } key ? $"&after={Uri.EscapeDataString(key)}" : "";
        string prefix = Uri.EscapeDataString(parsed.GetValue(_prefix) ?? "");
        string keysOnly = parsed.GetValue(_keysOnly) ? "&keys_only=true" : "";
        string scan = $"/scan?prefix={prefix}&limit={parsed.GetValue(_limit)}{after}{keysOnly}{ConsistencyOption.Query(parsed.GetValue(_consistency))}";
        return _past.ReadAsync(cluster, parsed, revision => cluster.GetAsync(scan + revision, cancellationToken), cancellationToken);
    }

    protected override int Show(ParseResult parsed, byte[] body)
    {
        ScanResponseBody response = JsonSerializer.Deserialize(body, ApiJson.Default.ScanResponseBody)!;
        foreach (EntryResponseBody entry in response.Entries)
            entry.WriteLine(Terminal);
        if (response.More)
            Terminal.Warn($"there are more keys; {Continuation(response.Entries[^1])}");
        return ExitCode.Done;
    }

    /// <summary>
    /// Returns advice on how to continue the scan. A command-line argument cannot contain a zero byte or invalid UTF-8, so <c>--after</c> cannot name every
    /// key.
    /// </summary>
    private string Continuation(EntryResponseBody last) => last.KeyEncoding is not null || last.Key.Contains('\0', StringComparison.Ordinal)
        ? "the last key is not text, so --after cannot specify it: increase --limit"
        : $"continue with --after {(Terminal.IsErrorScreen ? ScreenText.Quote(last.Key) : last.Key)}";
}
