namespace DEngine.Server.Tests.Releases;

/// <summary>A caller of a service reaches nodes of a release that has no services.</summary>
[Trait("Size", "Long")]
public sealed class OlderNodeServiceTests
{
    [ReleasedTheory]
    [InlineData("0.3.0")]
    public async Task The_caller_gets_upgrade_required_from_an_old_node_and_through_an_old_leader(string release)
    {
        using var cluster = new MixedCluster(release);
        for (int node = 1; node <= 3; node++) cluster.StartReleased(node);
        await cluster.Nodes.PutAsync("released", "old");
        await using DEngineClient atOld = cluster.Connect(1);
        IServiceClient shop = atOld.Service("shop");
        await AssertUpgradeRequiredAsync(shop.SendAsync(new Shop.Buy("tea")));
        await AssertUpgradeRequiredAsync(shop.QueryAsync(new Shop.CountOf("tea")));
        await AssertUpgradeRequiredAsync(shop.ReadEventsAsync().FirstAsync());

        await cluster.StopAsync(3);
        cluster.Nodes.Start(3);
        await cluster.UntilReadyAsync(3);
        await cluster.RunAsync("transfer", "1");
        await using DEngineClient atNew = cluster.Connect(3);
        await AssertUpgradeRequiredAsync(atNew.Service("shop").SendAsync(new Shop.Buy("tea")));
        await atNew.PutAsync("after", "new");
        Assert.Equal("new", (await atOld.GetAsync("after"))?.ValueText);
    }

    private static async Task AssertUpgradeRequiredAsync<T>(ValueTask<T> request) =>
        Assert.Equal(ErrorCodes.UpgradeRequired, (await Assert.ThrowsAsync<InvalidRequestException>(request.AsTask)).Code);
}
