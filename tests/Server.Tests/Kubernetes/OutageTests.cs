using System.Text.Json.Nodes;
using DEngine.Server.Tests.Etcd.Support;
using DEngine.Server.Tests.Kubernetes.Support;
using DEngine.Server.Tests.Limits;
using Xunit.Abstractions;

namespace DEngine.Server.Tests.Kubernetes;

[Collection(nameof(Flood))]
[Trait("Size", "Long")]
public sealed class OutageTests(ControlPlane plane, ITestOutputHelper output) : IClassFixture<ControlPlane>
{
    private ApiClient Api => plane.Server.Client;

    [TheoryWith(ApiServer.Program)]
    [InlineData(Objects.ConfigMaps)]
    [InlineData(Objects.Events)]
    public async Task A_watch_delivers_each_write_once_and_in_order_when_the_leader_is_killed(string collection)
    {
        double fills = await Api.CacheFillsAsync();
        await using ObjectWatch watch = await Api.WatchAsync(collection, await Api.VersionAsync());
        List<Change> acknowledged = [];
        await using Repeater writer = new(
            async number => acknowledged.Add(Added(await Api.CreateAsync(collection, Objects.For(collection, $"watched-{number}")))));
        await writer.WaitForSuccessesAsync(50);

        int leader = await plane.Nodes.LeaderAsync();
        await plane.Nodes[leader].KillAsync();
        await writer.WaitForSuccessesAsync(50);
        await plane.Nodes.StartAsync(leader);
        await writer.WaitForSuccessesAsync(50);
        await writer.StopAsync();
        output.WriteLine($"writes: {writer}");

        // A write that failed when the leader died may have been applied, so the expected changes come from the list.
        Change last = Added(await Api.CreateAsync(collection, Objects.For(collection, "watched-last")));
        Change[] stored = [.. (await Api.GetAsync(collection)).Items().Select(Added).Where(IsOurs).OrderBy(change => change.Version)];
        Assert.Empty(acknowledged.Except(stored));
        Assert.Equal(stored, (await watch.UntilAsync(last.Equals)).Where(IsOurs));
        Assert.Equal(fills, await Api.CacheFillsAsync());

        static Change Added(JsonNode item) => new("ADDED", item.Name(), item.Version());

        static bool IsOurs(Change change) => change.Name.StartsWith("watched-", StringComparison.Ordinal);
    }

    [FactWith(ApiServer.Program)]
    public async Task Three_rolling_restarts_fail_no_request_and_no_watch()
    {
        double fills = await Api.CacheFillsAsync();
        int logged = plane.Server.Log.Length;
        JsonNode item = await Api.CreateAsync(Objects.ConfigMaps, Objects.WithData("rolling", ""));
        await using Repeater writer = new(number => Api.UpdateAsync(Objects.ConfigMaps, Objects.WithData(item.Name(), $"{number}")));
        await using Repeater reader = new(_ => Api.GetAsync($"{Objects.ConfigMaps}/{item.Name()}"));

        for (int round = 0; round < 3; round++)
        {
            foreach (int node in StoreNodes.All)
            {
                await writer.WaitForSuccessesAsync(50);
                Assert.Equal(0, await plane.Nodes[node].TerminateAsync());
                await plane.Nodes.StartAsync(node);
            }
        }

        await writer.WaitForSuccessesAsync(50);
        string[] failures = [.. await writer.StopAsync(), .. await reader.StopAsync()];
        output.WriteLine($"writes: {writer}\nreads: {reader}");
        Assert.True(failures.Length == 0, string.Join('\n', failures));
        Assert.DoesNotContain("watch chan error", plane.Server.Log[logged..], StringComparison.Ordinal);
        Assert.Equal(fills, await Api.CacheFillsAsync());
    }
}
