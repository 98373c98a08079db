using System.CommandLine;
using System.Text.Json;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.Cluster;

internal sealed class JoinCommand(Terminal terminal) : ClusterCommand(terminal)
{
    private readonly Argument<uint> _node = new("NODE") { Description = "The ID of the node, which must be running", CustomParser = WholeNumber.From(1u) };
    private readonly Option<string?> _address = new("--address")
    {
        Description = "The node's address, as listed in its own initial_cluster",
        HelpName = "HOST:PORT",
    };

    protected override Command Define() => new("join", "Add a node as a learner, or update the address of a member that has moved") { _node, _address };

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
