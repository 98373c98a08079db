using DEngine.Hosting.Tests.Engine;
using DEngine.Network.Access;

namespace DEngine.Hosting.Tests.Access;

/// <summary>A node that lags lets an anonymous caller in, and learns only afterwards that authentication is on.</summary>
public sealed class LateAuthenticationTests
{
    [Fact]
    public async Task The_caller_gets_no_backup_and_changes_no_member()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        EmbeddedEngine engine = await cluster.LeaderAsync();
        using var backup = new MemoryStream();
        TaskCompletionSource admitted = new(), secured = new();
        Task<string[]> request = Task.Run(async () =>
        {
            await engine.Access.DemandRootAsync(Caller.From(SecuredCluster.Origin), "test", CancellationToken.None);
            admitted.SetResult();
            await secured.Task;
            return new[]
            {
                await SecuredCluster.OutcomeOfAsync(() => engine.WriteSnapshotAsync(backup)),
                await SecuredCluster.OutcomeOfAsync(() => engine.TransferLeadershipAsync(1)),
            };
        });

        await admitted.Task;
        await SecuredCluster.SecureAsync(engine);
        secured.SetResult();

        Assert.Equal([ErrorCodes.Unauthenticated, ErrorCodes.Unauthenticated], await request);
        Assert.Equal(0, backup.Length);
    }

    [Fact]
    [Trait("Size", "Long")]
    public async Task A_node_without_a_leader_administers_by_the_users_in_its_log()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(2);
        await SecuredCluster.SecureAsync(cluster.Any);

        // The files as a kill leaves them: a clean stop would note what is committed.
        Dictionary<string, byte[]> killed = RecoveryTests.FilesOf(cluster, 1);
        for (int node = 1; node <= 2; node++) await cluster.StopNodeAsync(node);
        RecoveryTests.PutBack(cluster, 1, killed);
        EmbeddedEngine alone = await cluster.StartNodeAsync(1);
        Assert.False(alone.Access.IsEnabled);

        Assert.Equal([ErrorCodes.Unauthenticated, ErrorCodes.PermissionDenied, "ok"], await Task.WhenAll(OutcomeAsync(null), OutcomeAsync("app"), OutcomeAsync("root")));

        Task<string> OutcomeAsync(string? user) => SecuredCluster.OutcomeOfAsync(async () =>
            await alone.Access.DemandRootAsync(Caller.From(SecuredCluster.Origin, user is null ? null : await alone.TokenOfAsync(user)), "/accept-loss", CancellationToken.None));
    }
}
