using DEngine.Configuration;
using DEngine.Hosting.Tests.Engine;
using DEngine.Protocol.Messages;

namespace DEngine.Hosting.Tests.Access;

/// <summary>A node that cannot confirm its users does not reject a caller whom the cluster would admit.</summary>
public sealed class OutdatedUsersTests
{
    [Fact]
    public async Task A_client_with_a_new_permission_is_served_once_its_node_has_caught_up()
    {
        await using EngineCluster cluster = await SecuredCluster.StartAsync(3, EngineCluster.Quick);
        await cluster.Engines[2]!.TokenOfAsync("app");
        await cluster.StopNodeAsync(3);
        await cluster.Any.Client.Auth.GrantPermissionAsync("narrow", KeyRange.Prefix("new/"), KeyAccess.ReadWrite);
        await cluster.Any.Client.PutAsync("new/read", "granted");
        for (int node = 1; node <= 2; node++) await cluster.StopNodeAsync(node);
        await cluster.StartNodeAsync(3);
        await using DEngineClient reader = cluster.Connect("app", node: 3);

        Task<KeyValueEntry?> read = reader.GetAsync("new/read").AsTask();
        await UntilRejectedAsync(cluster, read);
        for (int node = 1; node <= 2; node++) await cluster.StartNodeAsync(node);

        Assert.Equal("granted", (await read)?.ValueText);
    }

    [Fact]
    public async Task A_write_with_a_new_permission_is_applied_once_its_node_has_caught_up()
    {
        await using EngineCluster cluster = await SecuredCluster.StartAsync(3, EngineCluster.Quick);
        await using DEngineClient writer = cluster.Connect("app", node: 3);
        await writer.PutAsync("own/k", "opens the session");
        await cluster.StopNodeAsync(3);
        await cluster.Any.Client.Auth.GrantPermissionAsync("narrow", KeyRange.Prefix("new/"), KeyAccess.ReadWrite);
        for (int node = 1; node <= 2; node++) await cluster.StopNodeAsync(node);
        await cluster.StartNodeAsync(3);

        Task<long> write = writer.PutAsync("new/k", "granted").AsTask();
        await UntilRejectedAsync(cluster, write);
        for (int node = 1; node <= 2; node++) await cluster.StartNodeAsync(node);

        Assert.True(await write > 0);
    }

    [Fact]
    public async Task A_client_with_a_password_still_reads_from_a_lone_node_without_authentication()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(2);
        await cluster.Any.Client.PutAsync("k", "v");
        await cluster.Any.Client.GetAsync("k");
        await cluster.StopNodeAsync(2);
        await using DEngineClient client = cluster.Connect("app");

        Assert.Equal(ErrorCodes.AuthNotEnabled, await SecuredCluster.OutcomeOfAsync(() => cluster.Any.TokenOfAsync("app")));
        Assert.Equal("v", (await client.GetAsync("k", ReadConsistency.Eventual))?.ValueText);
    }

    [Fact]
    public async Task A_node_that_serves_only_eventual_reads_does_not_list_users_from_unconfirmed_data()
    {
        await using var cluster = new EngineCluster(2, ReadEventually) { RequestTimeout = TimeSpan.FromSeconds(1) };
        for (int node = 1; node <= 2; node++) await cluster.StartNodeAsync(node);
        await cluster.Any.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        await cluster.StopNodeAsync(2);

        Assert.Equal(ErrorCodes.NoLeader, await SecuredCluster.OutcomeOfAsync(() => cluster.Any.Client.Auth.GetUserAsync("app")));

        static void ReadEventually(DEngineOptions options) =>
            (options.ReadConsistency.DefaultPolicy, options.ReadConsistency.AllowClientOverride) = (ReadPolicy.EventualConsistency, false);
    }

    private static Task UntilRejectedAsync(EngineCluster cluster, Task request) => EngineCluster.UntilAsync(
        () => request.IsCompleted || cluster.Loggers.LinesOf("DEngine.Audit").Any(line => line.Contains(ErrorCodes.NotReady, StringComparison.Ordinal)));
}
