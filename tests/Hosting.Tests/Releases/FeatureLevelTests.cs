using DEngine.Configuration;
using DEngine.Hosting.Tests.Engine;
using DEngine.Protocol.Identity;

namespace DEngine.Hosting.Tests.Releases;

/// <summary>Real nodes, some of which act as a release that knows only an older feature level.</summary>
public sealed class FeatureLevelTests
{
    private const string Needed = "Install DEngine 0.9";

    [Fact]
    public async Task The_level_rises_by_an_upgrade_when_every_node_is_updated_and_then_no_node_can_go_back()
    {
        FeatureLevel old = FeatureLevel.OldestServed;
        await using var cluster = new EngineCluster(3);
        for (int node = 1; node <= 3; node++) await StartAsync(cluster, node, old);
        var written = new List<string>();
        async Task RestartAsync(int node, FeatureLevel known)
        {
            if (cluster.Engines[node - 1] is { IsLeader: true } leader) await leader.TransferLeadershipAsync();
            await cluster.StopNodeAsync(node);
            written.Add($"k{written.Count}");
            await (await cluster.LeaderAsync()).Client.PutAsync(written[^1], "v");
            await (await StartAsync(cluster, node, known)).WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        }

        await cluster.LeaderAsync();
        for (int node = 1; node <= 3; node++) await RestartAsync(node, FeatureLevel.Newest);
        await RestartAsync(3, old);
        Assert.Equal($"{old}", await UpgradeAsync(cluster));
        await cluster.UntilLoggedAsync("node 3 runs a release that does not support");
        await RestartAsync(3, FeatureLevel.Newest);
        Assert.Equal($"{old}", await LevelAsync(cluster.Any));
        Assert.Equal("0.9", await UpgradeAsync(cluster));
        await EngineCluster.UntilAsync(async () => await LevelAsync(cluster.Engines[2]!) == "0.9");

        await cluster.StopNodeAsync(3);
        var rejection = await Assert.ThrowsAsync<InvalidDataException>(() => StartAsync(cluster, 3, old));
        Assert.Contains(Needed, rejection.Message, StringComparison.Ordinal);
        EmbeddedEngine third = await StartAsync(cluster, 3, FeatureLevel.Newest);
        await third.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        foreach (string key in written) Assert.Equal("v", (await third.Client.GetAsync(key))?.ValueText);
    }

    [Fact]
    public async Task A_new_cluster_is_at_the_newest_level_and_rejects_a_joining_node_with_an_old_release()
    {
        await using var cluster = new EngineCluster(2);
        EmbeddedEngine founder = await StartAsync(cluster, 1, FeatureLevel.Newest, FirstIsAlone);
        await founder.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        Assert.Equal("0.9", await LevelAsync(founder));

        await StartAsync(cluster, 2, FeatureLevel.OldestServed, SecondIsLearner);
        var rejection = await Assert.ThrowsAsync<InvalidRequestException>(() => founder.JoinMemberAsync(2, cluster.EndpointOf(2)));
        Assert.Contains(Needed, rejection.Message, StringComparison.Ordinal);
        await cluster.UntilLoggedAsync($"[Node 2] Node 2 at {cluster.EndpointOf(2)} has not joined. Node 2 runs a DEngine version");
        Assert.Single((await founder.GetStatusAsync()).Members);
    }

    [Fact]
    public async Task A_listed_learner_does_not_hold_a_new_cluster_back_and_is_not_promoted_with_an_old_release()
    {
        await using var cluster = new EngineCluster(2, SecondIsLearner);
        EmbeddedEngine founder = await StartAsync(cluster, 1, FeatureLevel.Newest);
        await founder.Client.PutAsync("a", "1");
        Assert.Equal("0.9", await LevelAsync(founder));

        EmbeddedEngine learner = await StartAsync(cluster, 2, FeatureLevel.OldestServed);
        await cluster.UntilLoggedAsync("[Node 1] Node 2 runs an outdated release, so it receives no entries and does not count");
        var rejection = await Assert.ThrowsAsync<InvalidRequestException>(() => founder.PromoteMemberAsync(2));
        Assert.Contains(Needed, rejection.Message, StringComparison.Ordinal);
        Assert.Equal(0, (await learner.GetStatusAsync()).AppliedIndex);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    public async Task A_restored_cluster_is_at_the_newest_level_and_an_old_release_starts_only_from_an_old_backup(byte minor)
    {
        using var backup = new MemoryStream();
        await using (var before = new EngineCluster(1))
        {
            EmbeddedEngine source = await StartAsync(before, 1, new FeatureLevel(0, minor));
            await source.Client.PutAsync("a", "1");
            await source.WriteSnapshotAsync(backup);
        }

        // A backup of a restored directory that has never run keeps the level.
        await using var cluster = new EngineCluster(2);
        string root = cluster.OptionsOf(1).Cluster.DbRootDir;
        using var second = new MemoryStream();
        backup.Position = 0;
        await EmbeddedEngine.RestoreSnapshotAsync(backup, root, 9);
        await EmbeddedEngine.SaveDirectoryAsync(cluster.DirectoryOf(9), second);
        second.Position = 0;
        await EmbeddedEngine.RestoreSnapshotAsync(second, root, 1);

        // The second voter never starts, so the old release forms no cluster.
        Exception? rejection = await Record.ExceptionAsync(() => StartAsync(cluster, 1, new FeatureLevel(0, Math.Min(minor, FeatureLevel.Fourth.Minor))));
        Assert.Equal(minor == 5, rejection?.Message.Contains("Install DEngine 0.5", StringComparison.Ordinal) ?? false);
        if (rejection is null) await cluster.StopNodeAsync(1);
        EmbeddedEngine restored = await StartAsync(cluster, 1, FeatureLevel.Newest, FirstIsAlone);
        await restored.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        Assert.Equal(("0.9", "1"), (await LevelAsync(restored), (await restored.Client.GetAsync("a"))?.ValueText));
    }

    private static void FirstIsAlone(DEngineOptions options) => options.Cluster.InitialCluster = [options.Cluster.InitialCluster[0]];

    private static void SecondIsLearner(DEngineOptions options) =>
        (options.Cluster.InitialCluster[1].Role, options.Cluster.InitialCluster[1].Status) = (MemberRole.Learner, MemberStatus.Active);

    private static Task<EmbeddedEngine> StartAsync(EngineCluster cluster, int node, FeatureLevel known, Action<DEngineOptions>? change = null)
    {
        cluster.KnownLevel = known;
        return cluster.StartNodeAsync(node, change);
    }

    private static async Task<string> LevelAsync(EmbeddedEngine engine) => (await engine.GetStatusAsync()).FeatureLevel;

    /// <summary>Retries while the leader is changing or has not yet heard from a restarted member.</summary>
    private static async Task<string?> UpgradeAsync(EngineCluster cluster)
    {
        string? level = null;
        await EngineCluster.UntilAsync(async () =>
            await Record.ExceptionAsync(async () => level = await (await cluster.LeaderAsync()).UpgradeAsync()) is not InvalidRequestException);
        return level;
    }
}
