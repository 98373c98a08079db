using System.CommandLine;
using System.Text.Json;
using DEngine.Protocol.Identity;

namespace DEngine.Server.CommandLine.Cluster;

/// <summary>The operator's order at the end of an update: every node runs the new version, so its formats may be used.</summary>
internal sealed class UpgradeCommand(Terminal terminal) : ClusterCommand(terminal)
{
    protected override Command Define() => new("upgrade", "Use what is new in a version, once every node runs it; there is no way back");

    protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken) =>
        cluster.PostUntilDoneAsync("/upgrade", "{}"u8.ToArray(), cancellationToken);

    protected override int Show(ParseResult parsed, byte[] body)
    {
        UpgradeAnswer answer = JsonSerializer.Deserialize(body, ApiJson.Default.UpgradeAnswer)!;
        Terminal.Out.WriteLine($"the cluster is at feature level {answer.FeatureLevel}, the newest that all its nodes know");
        if (answer.FeatureLevel != $"{FeatureLevel.Newest}")
            Terminal.Out.WriteLine($"a node runs an older version than DEngine {FeatureLevel.Newest}: update it, and ask again; the leader's log names it");
        return ExitCode.Done;
    }
}
