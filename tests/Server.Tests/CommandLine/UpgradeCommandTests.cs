using DEngine.Protocol.Identity;

namespace DEngine.Server.Tests.CommandLine;

public sealed class UpgradeCommandTests
{
    [Fact]
    public async Task An_upgrade_fails_and_names_the_member_until_that_member_is_updated()
    {
        EngineServices updated = new EngineServices().WithHttpApi();
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(2, updated with { KnownLevel = FeatureLevel.OldestServed });
        await cluster.StartNodeAsync(1, updated);

        Session held = await UntilUpgradePrintsAsync(cluster, "feature level 0.8");
        Assert.Equal(1, held.ExitCode);
        Assert.Contains("node 2 runs an older version", held.Error, StringComparison.Ordinal);
        Assert.Equal(1, (await UntilUpgradePrintsAsync(cluster, "\"held_back_by\":[2]", "--json")).ExitCode);

        await cluster.StartNodeAsync(2, updated);
        Assert.Equal(0, (await UntilUpgradePrintsAsync(cluster, $"feature level {FeatureLevel.Newest}")).ExitCode);
        Assert.Equal(0, (await UntilUpgradePrintsAsync(cluster, "\"held_back_by\":[]", "--json")).ExitCode);
    }

    /// <summary>Retries while the leader has not yet heard from a restarted member.</summary>
    private static async Task<Session> UntilUpgradePrintsAsync(EmbeddedTestCluster cluster, string text, params string[] options)
    {
        Session? last = null;
        await Waiting.UntilAsync(
            async () => (last = await Session.RunWith(["upgrade", .. options], cluster.Endpoints[0])).Out.Contains(text, StringComparison.Ordinal),
            () => last!.Out + last.Error);
        return last!;
    }
}
