using DEngine.Configuration;
using DEngine.Core.StateMachine.Access;
using DEngine.Hosting.Tests.Engine;
using DEngine.Network.Access;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;

namespace DEngine.Hosting.Tests.Access;

/// <summary>Users and roles outlive the processes that have them in memory. Tokens outlive any one of them, and no file has their key.</summary>
public sealed class AccessSurvivalTests
{
    [Fact]
    public async Task Users_and_roles_arrive_by_snapshot_and_survive_a_stop_of_all_nodes()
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
        foreach (EmbeddedEngine engine in cluster.Running) await AssertKeptAsync(engine, token: null);
        await app.PutAsync("own/k", "v");
    }

    [Fact]
    public async Task Users_and_roles_are_restored_from_a_backup_and_tokens_are_not()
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
        await AssertKeptAsync(await cluster.StartNodeAsync(1), token: null);
        await Assert.ThrowsAsync<UnauthenticatedException>(() => cluster.Any.ClientWith(token).GetAsync("own/k").AsTask());
    }

    [Fact]
    public async Task The_users_in_a_backup_are_not_enough_to_issue_a_token()
    {
        await using EngineCluster cluster = await SecuredCluster.StartAsync(1);
        await cluster.Any.ClientWith(await cluster.Any.TokenOfAsync("root")).PutAsync("key", "v");
        AccessState stored = AccessState.Read(new FieldReader(cluster.Any.Parts.Authentication.Access.State.Bytes));

        string token = LoginToken.Issue(stored.FindUser("root")!, stored, DateTimeOffset.UtcNow.AddHours(1));

        await Assert.ThrowsAsync<UnauthenticatedException>(() => cluster.Any.ClientWith(token).GetAsync("key").AsTask());
    }

    [Fact]
    public async Task Of_the_tokens_from_before_an_upgrade_only_those_in_use_stay_valid()
    {
        await using var cluster = new EngineCluster(1, options => options.Auth.TokenTtlSecs = 3600) { KnownLevel = FeatureLevel.Sixth };
        await SecuredCluster.SecureAsync(await cluster.StartNodeAsync(1));
        (string busy, string unused) = (await cluster.Any.TokenOfAsync("app"), await cluster.Any.TokenOfAsync("root"));
        await cluster.StopNodeAsync(1);
        cluster.KnownLevel = FeatureLevel.Newest;
        EmbeddedEngine engine = await cluster.StartNodeAsync(1);
        await engine.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        await EngineCluster.UntilAsync(async () =>
        {
            await engine.Parts.Store.ClientFor(Caller.From(SecuredCluster.Origin, busy, uses: engine.Parts.Authentication.TokenUses)).GetAsync("own/k");
            return engine.Parts.Store.Service.Loop.CredentialCache.Count > 0;
        });

        await engine.UpgradeAsync();

        await engine.ClientWith(busy).PutAsync("own/k", "v");
        await Assert.ThrowsAsync<UnauthenticatedException>(() => engine.ClientWith(unused).GetAsync("own/k").AsTask());
    }

    private static void Configure(DEngineOptions options) =>
        (options.Snapshot.MaxLogEntriesBeforeSnapshot, options.Snapshot.RetainedLogEntries, options.Storage.StateMachine) = (20, 0, StateMachineKind.Memory);

    private static async Task AssertKeptAsync(EmbeddedEngine engine, string? token)
    {
        await engine.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        IKeyValueClient app = engine.ClientWith(token ?? await engine.TokenOfAsync("app"));
        await app.PutAsync("own/k", "v");
        await Assert.ThrowsAsync<PermissionDeniedException>(() => app.PutAsync("read/k", "v").AsTask());
        await Assert.ThrowsAsync<UnauthenticatedException>(() => engine.ClientWith(null).GetAsync("own/k").AsTask());
        await engine.TokenOfAsync("root");
    }
}
