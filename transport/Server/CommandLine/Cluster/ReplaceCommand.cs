using System.CommandLine;
using System.Text.Json;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Server.CommandLine.Cluster;

/// <summary>The admin request for when a voter's data directory has been lost. The node that now runs with that voter's ID takes its place.</summary>
internal sealed class ReplaceCommand(Terminal terminal) : ClusterCommand(terminal, withoutTimeout: "the command waits as long as the node makes progress")
{
    private readonly Argument<uint> _node = new("NODE")
    {
        Description = "The ID of the node whose data directory was wiped or swapped. The node must be running",
        CustomParser = WholeNumber.From(1u),
    };

    protected override Command Define() => new("replace", "Re-add a node whose data directory was wiped, as a new member with the same ID") { _node };

    protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken)
    {
        cluster.WaitsWhileProgressing = !IsTimeoutGiven(parsed);
        return cluster.PostUntilDoneAsync("/replace",
            JsonSerializer.SerializeToUtf8Bytes(new TransferRequest(parsed.GetValue(_node)), ApiJson.Default.TransferRequest), cancellationToken);
    }

    protected override int Show(ParseResult parsed, byte[] body)
    {
        Terminal.Out.WriteLine(
            $"node {parsed.GetValue(_node)} has caught up on its new data directory, and has its previous role again: see `dengine cluster`");
        return ExitCode.Done;
    }
}
