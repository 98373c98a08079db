using System.CommandLine;
using System.Text.Json;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.Cluster;

internal sealed class RemoveCommand(Terminal terminal) : ClusterCommand(terminal)
{
    private readonly Argument<uint[]> _nodes = new("NODE")
    {
        Description = "The IDs of the members",
        Arity = ArgumentArity.OneOrMore,
        CustomParser = WholeNumber.ManyFrom(1u),
    };

    protected override Command Define() => new("remove", "Remove members in one membership change; a leader transfers leadership first") { _nodes };

    protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken)
    {
        var request = new MembersRequest(parsed.GetValue(_nodes)!);
        return cluster.PostUntilDoneAsync("/remove", JsonSerializer.SerializeToUtf8Bytes(request, ApiJson.Default.MembersRequest), cancellationToken);
    }

    protected override int Show(ParseResult parsed, byte[] body)
    {
        foreach (uint node in parsed.GetValue(_nodes)!) Terminal.Out.WriteLine($"node {node} was removed and can be stopped");
        return ExitCode.Done;
    }
}
