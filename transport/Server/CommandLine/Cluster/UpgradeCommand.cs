using System.CommandLine;
using System.Text.Json;
using DEngine.Engine;
using DEngine.Protocol.Identity;

namespace DEngine.Server.CommandLine.Cluster;

/// <summary>Implements <c>upgrade</c>, which an operator runs once every node has the new release, so that the cluster may use the release's formats.</summary>
internal sealed class UpgradeCommand(Terminal terminal) : ClusterCommand(terminal)
{
    protected override Command Define() => new("upgrade", "Enable a new release's features once every node runs it; this cannot be undone");

    protected override Task<ClusterReply> AskAsync(ClusterClient cluster, ParseResult parsed, CancellationToken cancellationToken) =>
        cluster.PostUntilDoneAsync("/upgrade", "{}"u8.ToArray(), cancellationToken);

    protected override int Show(ParseResult parsed, byte[] body)
    {
        UpgradeResponseBody response = Read(body);
        Terminal.Out.WriteLine($"the cluster is at feature level {response.FeatureLevel}, the highest that all its nodes support");
        return WhyHeldBack(response) is { } reason ? Terminal.Fail(ExitCode.No, reason) : ExitCode.Done;
    }

    protected override int ExitCodeOf(byte[] body) => WhyHeldBack(Read(body)) is null ? ExitCode.Done : ExitCode.No;

    private static UpgradeResponseBody Read(byte[] body) => JsonSerializer.Deserialize(body, ApiJson.Default.UpgradeResponseBody)!;

    /// <returns>The reason why the feature level cannot be higher, or null if no member holds it back and it is at least this release's newest level.</returns>
    private static string? WhyHeldBack(UpgradeResponseBody response)
    {
        if (response.HeldBackBy is [_, ..] older)
            return $"{NodeCondition.Nodes([.. older])} {(older.Count == 1 ? "runs" : "run")} an older version, which prevents a higher feature level: "
                + "update every node, and run 'dengine upgrade' again";
        if (Version.Parse(response.FeatureLevel) >= Version.Parse($"{FeatureLevel.Newest}")) return null;
        return $"every node runs an older version than DEngine {FeatureLevel.Newest}, which prevents a higher feature level: "
            + "update the nodes, and run 'dengine upgrade' again";
    }
}
