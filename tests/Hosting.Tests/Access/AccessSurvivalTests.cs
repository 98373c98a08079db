using DEngine.Configuration;
using DEngine.Hosting.Tests.Engine;
using DEngine.Protocol.Identity;

namespace DEngine.Hosting.Tests.Access;

/// <summary>Users, roles and tokens outlive the processes that have them in memory.</summary>
public sealed class AccessSurvivalTests
{
    [Fact]
    public async Task Users_roles_and_tokens_arrive_by_snapshot_and_survive_a_stop_of_all_nodes()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3, Configure);
        EmbeddedEngine leader = await cluster.LeaderAsync();
        int downNode = (int)cluster.Running.First(engine => engine != leader).NodeId;
        await cluster.StopNodeAsync(downNode);
        await SecuredCluster.SecureAsync(leader);
        string token = await leader.TokenOfAsync("app");
        await using DEngineClient app = cluster.Connect("app", (int)leader.NodeId);
        long written = await app.PutAsync("own/k", "v");
        await EngineCluster.UntilAsync(async () =>
        {
            await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => leader.Client.PutAsync("filler", "x").AsTask()));
            return cluster.Running.All(engine => engine.Metrics.FirstIndex > written);
        });

        EmbeddedEngine back = await cluster.StartNodeAsync(downNode);
        await cluster.UntilLoggedAsync("Received a snapshot");
        await AssertKeptAsync(back, token);

        // The owner of the client's session is in the snapshot too, or this node would differ from the others.
        written = await app.PutAsync("own/k", "v");
        await EngineCluster.UntilAsync(() => back.Metrics.ConfirmedDigestIndex >= written);

        await Task.WhenAll(Enumerable.Range(1, 3).Select(cluster.StopNodeAsync));
        for (int node = 1; node <= 3; node++) await cluster.StartNodeAsync(node);
        foreach (EmbeddedEngine engine in cluster.Running) await AssertKeptAsync(engine, token);
        await app.PutAsync("own/k", "v");
    }

    [Fact]
    public async Task Users_roles_and_tokens_are_restored_from_a_backup()
    {
        using var backup = new MemoryStream();
        string token;
        await using (EngineCluster before = await SecuredCluster.StartAsync(1))
        {
            // A long key makes the state span more than one piece.
            await before.Any.Client.Auth.GrantPermissionAsync("narrow", new string('k', 3000), KeyAccess.Read);
            token = await before.Any.TokenOfAsync("app");
            await before.Any.WriteSnapshotAsync(backup);
        }

        await using var cluster = new EngineCluster(1);
        backup.Position = 0;
        await EmbeddedEngine.RestoreSnapshotAsync(backup, cluster.OptionsOf(1).Cluster.DbRootDir, 1);
        await AssertKeptAsync(await cluster.StartNodeAsync(1), token);
    }

    [Fact]
    public async Task A_cluster_at_the_first_feature_level_rejects_new_roles_and_serves_a_client_with_credentials()
    {
        await using var cluster = new EngineCluster(1) { KnownLevel = FeatureLevel.First };
        EmbeddedEngine engine = await cluster.StartNodeAsync(1);
        await using DEngineClient app = cluster.Connect("app");
        await app.PutAsync("k", "v");
        foreach (IKeyValueClient client in new[] { app, engine.Client })
            Assert.Equal(ErrorCodes.UpgradeRequired, await SecuredCluster.OutcomeOfAsync(() => client.Auth.AddRoleAsync("role")));
    }

    private static void Configure(DEngineOptions options) =>
        (options.Snapshot.MaxLogEntriesBeforeSnapshot, options.Snapshot.RetainedLogEntries, options.Storage.StateMachine) = (20, 0, StateMachineKind.Memory);

    private static async Task AssertKeptAsync(EmbeddedEngine engine, string token)
    {
        await engine.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        IKeyValueClient app = engine.ClientWith(token);
        await app.PutAsync("own/k", "v");
        await Assert.ThrowsAsync<PermissionDeniedException>(() => app.PutAsync("read/k", "v").AsTask());
        await Assert.ThrowsAsync<UnauthenticatedException>(() => engine.ClientWith(null).GetAsync("own/k").AsTask());
        await engine.TokenOfAsync("root");
    }
}
