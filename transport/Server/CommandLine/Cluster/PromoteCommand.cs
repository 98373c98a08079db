using System.CommandLine;
using System.Text.Json;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.Cluster;

internal sealed class PromoteCommand(Terminal terminal) : ClusterCommand(terminal)
{
    private readonly Argument<uint[]> _nodes = new("NODE")
    {
        Description = "The IDs of the learners",
        Arity = ArgumentArity.OneOrMore,
        CustomParser = WholeNumber.ManyFrom(1u),
    };
    private readonly Option<uint[]> _remove = new("--remove")
    {
        Description = "A member to remove in the same membership change; may be repeated",
        HelpName = "NODE",
        CustomParser = WholeNumber.ManyFrom(1u),
    };

    protected override Command Define() => new("promote", "Promote learners that have caught up to voters, in one membership change") { _nodes, _remove };

    protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken)
    {
        var request = new MembersRequest(parsed.GetValue(_nodes)!, parsed.GetValue(_remove));
        return cluster.PostUntilDoneAsync("/promote", JsonSerializer.SerializeToUtf8Bytes(request, ApiJson.Default.MembersRequest), cancellationToken);
    }

    protected override int Show(ParseResult parsed, byte[] body)
    {
        foreach (uint node in parsed.GetValue(_nodes)!) Terminal.Out.WriteLine($"node {node} is a voter");
        foreach (uint node in parsed.GetValue(_remove) ?? []) Terminal.Out.WriteLine($"node {node} was removed and can be stopped");
        return ExitCode.Done;
    }
}
