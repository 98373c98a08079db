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
}
