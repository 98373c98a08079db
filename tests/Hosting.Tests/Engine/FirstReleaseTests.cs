using DEngine.Configuration.Loading;
using DEngine.Protocol.Messages;

#pragma warning disable CS0618 // These tests use the API of 0.1.0-preview.

namespace DEngine.Hosting.Tests.Engine;

/// <summary>The APIs that applications of 0.1.0-preview called still work (docs/operating/upgrading.md).</summary>
public sealed class FirstReleaseTests
{
    private static readonly CancellationToken Cancelled = new(canceled: true);

    [Theory]
    [InlineData("DEngine.DEngineClient")]
    [InlineData("DEngine.IKeyValueClient")]
    [InlineData("DEngine.NoLeaderException")]
    public void A_compiled_program_finds_the_clients_types_where_they_were(string name) =>
        Assert.Same(typeof(DEngineClient).Assembly, Type.GetType($"{name}, DEngine.Hosting", throwOnError: true)!.Assembly);

    [Fact]
    public async Task A_program_with_the_old_members_runs()
    {
        using var timeout = new CancellationTokenSource(EngineCluster.WaitLimit);
        CancellationToken token = timeout.Token;
        await using var cluster = new EngineCluster(1);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => EmbeddedEngine.StartAsync(cluster.OptionsOf(1), cancellation: Cancelled));
        await using EmbeddedEngine engine = await EmbeddedEngine.StartAsync(ConfigurationLoader.Check(cluster.OptionsOf(1)), cancellation: token);
        await engine.WaitReadyAsync(cancellation: token);

        Assert.Equal(1u, (await engine.WatchLeaderAsync(token).FirstAsync(token)).Leader?.NodeId);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(async () => await engine.WatchLeaderAsync(Cancelled).CountAsync(token));
        EngineStatus status = await engine.GetStatusAsync(cancellation: token);
        Assert.True(status.Role == "leader" && status.Members[0].Role != "follower");

        long revision = await engine.Client.PutAsync("a", "1", cancellation: token);
        Assert.Equal(revision, (await engine.Client.GetAsync("a", cancellation: token))?.Revision);
        Assert.True((await engine.Client.CompareAndSwapAsync("b", null, "2", cancellation: token)).Succeeded);
        Assert.True((await engine.Client.DeleteAsync("a"u8.ToArray(), cancellation: token)).Succeeded);
        ScanPage page = await engine.Client.ScanAsync("", consistency: ReadConsistency.Lease, cancellation: token);
        Assert.Equal("2", Assert.Single(page.Entries).ValueText);

        using var backup = new MemoryStream();
        Assert.InRange(await engine.WriteSnapshotAsync(backup, token), revision, long.MaxValue);
        Assert.NotEqual(0, backup.Length);
        Assert.False(await engine.AcceptLossAsync(token));

        await engine.StopAsync(cancellation: token);
        Assert.InRange(Enumerable.Range(0, EngineMetrics.DiskSyncBoundsSeconds.Length + 1).Sum(engine.Metrics.DiskSyncCountOf), 3, engine.Metrics.DiskSyncs);
        Assert.True(engine.Metrics.DiskSyncSumSeconds > 0);
    }
}
