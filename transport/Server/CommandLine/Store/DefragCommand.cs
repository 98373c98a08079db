using System.CommandLine;

namespace DEngine.Server.CommandLine.KeyValue;

internal sealed class DefragCommand(Terminal terminal) : ClusterCommand(terminal)
{
    protected override Command Define() => new("defrag", "After 'compact REVISION', also discard the values that REVISION replaced or deleted");

    protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken) =>
        cluster.PostAsync("/defrag", [], cancellationToken);

    protected override int Show(ParseResult parsed, byte[] body) => CompactCommand.ShowHistory(Terminal, body);
}
