using DEngine.Hosting.Tests.Engine;
using DEngine.Protocol.Identity;

namespace DEngine.Hosting.Tests.Store;

public sealed class RevisionTimeTests
{
    [Fact]
    public async Task Every_node_reports_the_same_times_embedded_and_remote_and_a_restart_keeps_them()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3);
        await using DEngineClient remote = new(new DEngineClientOptions { Endpoints = [cluster.EndpointOf(2)], RequestTimeout = EngineCluster.WaitLimit });
        DateTimeOffset begun = DateTimeOffset.UtcNow;
        long before = await remote.PutAsync("a", "before");
        DateTimeOffset between = await NextSecondAsync(remote, before);
        long after = await remote.PutAsync("a", "after");
        await cluster.StopNodeAsync(3);
        await cluster.StartNodeAsync(3);

        foreach (IKeyValueClient store in cluster.Running.Select(engine => engine.Client).Append(remote))
        {
            Assert.Equal(before, await store.GetRevisionAtAsync(between));
            Assert.InRange((await store.GetTimeOfAsync(after))!.Value.Earliest, between, DateTimeOffset.UtcNow.AddSeconds(1));
            Assert.InRange((await store.GetTimeOfAsync(before))!.Value.Latest, begun.AddSeconds(-1), between);
        }

        var future = await Assert.ThrowsAsync<TimeUnavailableException>(() => remote.GetRevisionAtAsync(begun.AddDays(1)).AsTask());
        Assert.Equal((after, null), (await remote.GetRevisionAtAsync(future.Earlier!.Value), future.Later));
        var old = await Assert.ThrowsAsync<TimeUnavailableException>(() => remote.GetRevisionAtAsync(DateTimeOffset.MinValue).AsTask());
        Assert.InRange(await remote.GetRevisionAtAsync(old.Later!.Value), 1, before);
        Assert.Equal(ErrorCodes.FutureRevision, (await Assert.ThrowsAsync<InvalidRequestException>(() => remote.GetTimeOfAsync(after + 1000).AsTask())).Code);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1_000_000)]
    public async Task A_backup_contains_the_revision_times(long bump)
    {
        using var backup = new MemoryStream();
        long saved;
        RevisionTime? time;
        await using (EngineCluster old = await EngineCluster.StartAsync(1))
        {
            time = await old.Any.Client.GetTimeOfAsync(saved = await old.Any.Client.PutAsync("a", "saved"));
            await old.Any.WriteSnapshotAsync(backup);
        }

        await using var cluster = new EngineCluster(1);
        await RevisionBumpTests.RestoreAsync(backup, cluster, 1, bump);
        IKeyValueClient store = (await cluster.StartNodeAsync(1)).Client;
        long next = await store.PutAsync("a", "new");

        Assert.NotNull(time);
        Assert.InRange(time.Value.Latest, (await store.GetTimeOfAsync(saved))!.Value.Earliest, (await store.GetTimeOfAsync(saved))!.Value.Latest);
        Assert.Equal(next, await store.GetRevisionAtAsync(await NextSecondAsync(store, next)));
    }

    [Fact]
    public async Task Revision_times_are_recorded_only_from_the_upgrade_on()
    {
        await using var cluster = new EngineCluster(1) { KnownLevel = FeatureLevel.Third };
        long old = await (await cluster.StartNodeAsync(1)).Client.PutAsync("a", "old");
        await cluster.StopNodeAsync(1);
        cluster.KnownLevel = FeatureLevel.Fourth;
        EmbeddedEngine engine = await cluster.StartNodeAsync(1);
        var rejection = await Assert.ThrowsAsync<InvalidRequestException>(() => engine.Client.GetRevisionAtAsync(DateTimeOffset.UtcNow).AsTask());

        await engine.UpgradeAsync();

        Assert.Equal(ErrorCodes.UpgradeRequired, rejection.Code);
        Assert.NotNull(await engine.Client.GetTimeOfAsync(await engine.Client.PutAsync("a", "new")));
        Assert.Null(await engine.Client.GetTimeOfAsync(old));
    }

    /// <summary>Waits until the cluster's time is past the first second boundary after a revision, and returns that boundary.</summary>
    private static async Task<DateTimeOffset> NextSecondAsync(IKeyValueClient store, long revision)
    {
        var second = DateTimeOffset.FromUnixTimeSeconds((await store.GetTimeOfAsync(revision))!.Value.Latest.ToUnixTimeSeconds() + 1);
        await EngineCluster.UntilAsync(async () => await Record.ExceptionAsync(() => store.GetRevisionAtAsync(second.AddMilliseconds(50)).AsTask()) is null);
        return second;
    }
}
