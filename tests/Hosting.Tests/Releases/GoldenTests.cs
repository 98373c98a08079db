using DEngine.Configuration;
using DEngine.Engine;
using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Releases;

/// <summary>The data that each release has stored is loaded completely (tests/golden/README.md).</summary>
public sealed class GoldenTests
{
    private const string NewKey = "new";
    private const int Learner = 4;

    public static TheoryData<string> Sets => [.. GoldenSet.Names];

    [Theory]
    [MemberData(nameof(Sets))]
    public async Task A_killed_cluster_serves_every_key_takes_writes_and_survives_a_snapshot_and_a_restart(string name)
    {
        using var golden = new GoldenSet(name);
        await using var cluster = new EngineCluster(4, options =>
        {
            GoldenSet.Configure(options, name, isStateOnFaster: GoldenSet.IsFaster(name));
            options.Cluster.InitialCluster[Learner - 1].Role = MemberRole.Learner;
            options.Cluster.InitialCluster[Learner - 1].Status = MemberStatus.ReadOnly;
            options.Snapshot.MaxLogEntriesBeforeSnapshot = 60;
        });
        for (int node = 1; node <= 4; node++) golden.MoveTo(cluster, "cluster", node);
        long first = await StartAndWriteAsync();
        await Task.WhenAll(Enumerable.Range(0, 70).Select(_ => cluster.Any.Client.PutAsync(NewKey, "again").AsTask()));
        foreach (EmbeddedEngine engine in cluster.Running) await EngineCluster.UntilAsync(async () => (await engine.GetStatusAsync()).SnapshotIndex > first);
        await Task.WhenAll(Enumerable.Range(1, 4).Select(cluster.StopNodeAsync));
        await StartAndWriteAsync();
        int migrations = cluster.Loggers.LinesOf(EngineLog.EngineCategory).Count(line => line.Contains("Migrated", StringComparison.Ordinal));
        Assert.Equal(name.StartsWith("0.1.0-preview", StringComparison.Ordinal) ? 4 : 0, migrations);
        Assert.DoesNotContain(cluster.Loggers.LinesOf(EngineLog.EngineCategory), line => line.Contains("The state has diverged", StringComparison.Ordinal));
        Assert.DoesNotContain(cluster.Loggers.LinesOf(EngineLog.EngineCategory), line => line.Contains("is already a member", StringComparison.Ordinal));

        async Task<long> StartAndWriteAsync()
        {
            await Task.WhenAll(Enumerable.Range(1, 4).Select(node => cluster.StartNodeAsync(node)));
            long revision = await (await cluster.LeaderAsync()).Client.PutAsync(NewKey, "value");
            foreach (EmbeddedEngine engine in cluster.Running)
            {
                await EngineCluster.UntilAsync(async () => (await engine.GetStatusAsync()).ConfirmedDigestIndex >= revision);
                await golden.AssertServedAsync("cluster", engine, NewKey, "unacknowledged");
                EngineStatus status = await engine.GetStatusAsync();
                Assert.Equal((EngineStatus.MemberStanding, null, 0), (status.MembershipState, status.Recovering, status.DoubtIndex));
                Assert.NotEqual(0UL, status.Digest);
                Assert.Equal([(1u, true), (2u, true), (3u, true), (4u, false)], status.Members.Select(member => (member.Id, member.IsVoter)));
            }

            return revision;
        }
    }

    [Theory]
    [InlineData("0.1.0-wal")]
    [InlineData("0.4.0-paged")]
    public async Task A_majority_raises_an_old_level_before_its_first_request_although_a_voter_and_a_learner_are_gone(string name)
    {
        using var golden = new GoldenSet(name);
        await using var cluster = new EngineCluster(4, options => GoldenSet.Configure(options, name, isStateOnFaster: false));
        for (int node = 1; node <= 2; node++) golden.MoveTo(cluster, "cluster", node);
        EmbeddedEngine[] engines = await Task.WhenAll(cluster.StartNodeAsync(1), cluster.StartNodeAsync(2));

        foreach (EmbeddedEngine engine in engines)
        {
            await engine.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
            Assert.Equal("0.8", (await engine.GetStatusAsync()).FeatureLevel);
            await golden.AssertServedAsync("cluster", engine, NewKey, "unacknowledged");
            await engine.Client.PutAsync(NewKey, "leased", TimeSpan.FromHours(1));
        }

        await cluster.UntilLoggedAsync($"from {name[..3]} to 0.8");
    }

    [Fact]
    public async Task A_client_with_one_endpoint_finds_the_other_members_of_a_migrated_cluster()
    {
        using var golden = new GoldenSet("0.1.0-preview-wal");
        await using var cluster = new EngineCluster(3, EngineCluster.Quick);
        for (int node = 1; node <= 3; node++) golden.MoveTo(cluster, "cluster", node);
        await AssertStartsWithAsync(golden, "cluster", cluster);
        await using var client = new DEngineClient(new() { Endpoints = [cluster.EndpointOf(1)], RequestTimeout = EngineCluster.WaitLimit });
        await client.PutAsync(NewKey, "later");
        await cluster.StopNodeAsync(1);
        Assert.Equal("later", (await client.GetAsync(NewKey))?.ValueText);
    }

    [Theory]
    [MemberData(nameof(Sets))]
    public async Task A_node_that_was_stopped_cleanly_serves_every_key(string name)
    {
        using var golden = new GoldenSet(name);
        await using var cluster = new EngineCluster(1, options => GoldenSet.Configure(options, name, isStateOnFaster: !GoldenSet.IsFaster(name)));
        golden.MoveTo(cluster, "single", 1);
        await AssertStartsWithAsync(golden, "single", cluster);
    }

    [Theory]
    [MemberData(nameof(Sets))]
    public async Task Nodes_restored_from_one_backup_by_its_release_and_by_this_one_form_one_cluster(string name)
    {
        using var golden = new GoldenSet(name);
        await using var cluster = new EngineCluster(2, options => GoldenSet.Configure(options, name, isStateOnFaster: false));
        golden.MoveTo(cluster, "restored", 1);
        using (FileStream backup = File.OpenRead(golden.PathOf("backup.snap")))
            await EmbeddedEngine.RestoreSnapshotAsync(backup, cluster.OptionsOf(2).Cluster.DbRootDir, 2);
        await AssertStartsWithAsync(golden, "backup", cluster);
    }

    [Theory]
    [MemberData(nameof(Sets))]
    public async Task A_stopped_directory_is_saved_as_a_backup_and_left_unchanged(string name)
    {
        using var golden = new GoldenSet(name);
        string directory = golden.PathOf("cluster/2");
        Dictionary<string, byte[]> before = Directory.GetFiles(directory).ToDictionary(path => path, File.ReadAllBytes);
        using var backup = new MemoryStream();
        Assert.Equal("", await EmbeddedEngine.SaveDirectoryAsync(directory, backup));
        Assert.All(before, file => Assert.True(File.ReadAllBytes(file.Key).AsSpan().SequenceEqual(file.Value)));

        await using var cluster = new EngineCluster(1);
        backup.Position = 0;
        await EmbeddedEngine.RestoreSnapshotAsync(backup, cluster.OptionsOf(1).Cluster.DbRootDir, 1);
        await AssertStartsWithAsync(golden, "cluster", cluster);
    }

    private static async Task AssertStartsWithAsync(GoldenSet golden, string set, EngineCluster cluster)
    {
        await Task.WhenAll(Enumerable.Range(1, cluster.Engines.Length).Select(node => cluster.StartNodeAsync(node)));
        long revision = await (await cluster.LeaderAsync()).Client.PutAsync(NewKey, "value");
        foreach (EmbeddedEngine engine in cluster.Running)
        {
            await EngineCluster.UntilAsync(async () => (await engine.GetStatusAsync()).AppliedIndex >= revision);
            await golden.AssertServedAsync(set, engine, NewKey, "unacknowledged");
        }
    }
}
