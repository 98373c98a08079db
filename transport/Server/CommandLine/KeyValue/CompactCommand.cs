using System.CommandLine;
using System.Text.Json;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.KeyValue;

internal sealed class CompactCommand(Terminal terminal) : ClusterCommand(terminal)
{
    private readonly Argument<long> _revision = new("REVISION") { Description = "The oldest revision that stays readable", CustomParser = WholeNumber.From(1L) };

    protected override Command Define() => new("compact", "Forget the history before a revision; the cluster also does this by itself") { _revision };

    protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken) =>
        cluster.PostAsync("/compact", JsonSerializer.SerializeToUtf8Bytes(new CompactRequest(parsed.GetValue(_revision)), ApiJson.Default.CompactRequest), cancellationToken);

    protected override int Show(ParseResult parsed, byte[] body) => ShowHistory(Terminal, body);

    internal static int ShowHistory(Terminal terminal, byte[] body)
    {
        terminal.Out.WriteLine($"compacted, history begins at revision {JsonSerializer.Deserialize(body, ApiJson.Default.CompactAnswer)!.CompactRevision}");
        return ExitCode.Done;
    }
}
