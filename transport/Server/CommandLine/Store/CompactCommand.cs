using System.CommandLine;
using System.Text.Json;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.KeyValue;

internal sealed class CompactCommand(Terminal terminal) : ClusterCommand(terminal)
{
    private readonly Option<DateTimeOffset?> _at = TimeOption.Make("Instead of REVISION, the oldest time that stays readable");
    private readonly Argument<long?> _revision = new("REVISION")
    {
        Description = "The oldest revision that stays readable",
        Arity = ArgumentArity.ZeroOrOne,
        CustomParser = WholeNumber.OptionalFrom(1L),
    };

    protected override Command Define()
    {
        Command command = new("compact", "Discard the history before a revision; the cluster also compacts automatically") { _revision, _at };
        command.Validators.Add(result =>
        {
            if (result.GetResult(_revision) is { Tokens.Count: > 0 } == result.GetResult(_at) is not null)
                result.AddError("compact: specify either REVISION or --at TIME");
        });
        return command;
    }

    protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken)
    {
        return parsed.GetValue(_at) is { } time
            ? RevisionOptions.AtAsync(cluster, time, CompactAsync, cancellationToken)
            : CompactAsync(parsed.GetValue(_revision)!.Value);

        Task<ClusterReply> CompactAsync(long revision) =>
            cluster.PostAsync("/compact", JsonSerializer.SerializeToUtf8Bytes(new CompactRequest(revision), ApiJson.Default.CompactRequest), cancellationToken);
    }

    protected override int Show(ParseResult parsed, byte[] body) => ShowHistory(Terminal, body);

    internal static int ShowHistory(Terminal terminal, byte[] body)
    {
        terminal.Out.WriteLine(
            $"compacted, history begins at revision {JsonSerializer.Deserialize(body, ApiJson.Default.CompactResponseBody)!.CompactRevision}");
        return ExitCode.Done;
    }
}
