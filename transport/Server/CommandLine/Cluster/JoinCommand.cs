using System.CommandLine;
using System.Text.Json;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.Cluster;

internal sealed class JoinCommand(Terminal terminal) : ClusterCommand(terminal)
{
    private readonly Argument<uint> _node = new("NODE") { Description = "The node; it runs", CustomParser = WholeNumber.From(1u) };
    private readonly Option<string?> _address = new("--address") { Description = "Its address, as in its own initial_cluster", HelpName = "HOST:PORT" };

    protected override Command Define() => new("join", "Add a node as a learner, or give a member that has moved its new address") { _node, _address };

    protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken)
    {
        var request = new JoinRequest(parsed.GetValue(_node), parsed.GetValue(_address));
        return cluster.PostUntilDoneAsync("/join", JsonSerializer.SerializeToUtf8Bytes(request, ApiJson.Default.JoinRequest), cancellationToken);
    }

    protected override int Show(ParseResult parsed, byte[] body)
    {
        Terminal.Out.WriteLine($"node {parsed.GetValue(_node)} is a member: `dengine cluster` shows whether it votes");
        return ExitCode.Done;
    }
}
