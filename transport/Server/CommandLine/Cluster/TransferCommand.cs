using System.CommandLine;
using System.Text.Json;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.Cluster;

internal sealed class TransferCommand(Terminal terminal) : ClusterCommand(terminal)
{
    private readonly Argument<uint?> _node = new("NODE")
    {
        Description = "The ID of the new leader. Default: the healthiest voter that is up to date",
        Arity = ArgumentArity.ZeroOrOne,
        CustomParser = WholeNumber.OptionalFrom(1u),
    };

    protected override Command Define() => new("transfer", "Transfer leadership to another node") { _node };

    protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken) =>
        cluster.PostAsync("/transfer",
            JsonSerializer.SerializeToUtf8Bytes(new TransferRequest(parsed.GetValue(_node)), ApiJson.Default.TransferRequest), cancellationToken);

    protected override int Show(ParseResult parsed, byte[] body)
    {
        TransferResponseBody response = JsonSerializer.Deserialize(body, ApiJson.Default.TransferResponseBody)!;
        Terminal.Out.WriteLine((parsed.GetValue(_node) ?? response.Leader?.Id) is { } leader
            ? $"node {leader} is now the leader"
            : "leadership was transferred; the new leader is not known yet");
        return ExitCode.Done;
    }
}
