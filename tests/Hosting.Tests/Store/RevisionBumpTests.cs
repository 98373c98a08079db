using DEngine.Core.StateMachine;
using DEngine.Hosting.Tests.Engine;
using DEngine.Hosting.Tests.Releases;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;

namespace DEngine.Hosting.Tests.Store;

/// <summary>After a restore with a revision bump, no revision decreases and no watcher continues silently.</summary>
public sealed class RevisionBumpTests
{
    private const long Bump = 1_000_000_000_000;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Nodes_with_the_same_bump_form_one_cluster_that_has_everything_but_the_history(byte minor)
    {
        using var backup = new MemoryStream();
        long saved, lost, lease = 0;
        await using (var before = new EngineCluster(1) { KnownLevel = new FeatureLevel(0, minor), StateMachines = { ["sum"] = () => new Sum() } })
        {
            EmbeddedEngine source = await before.StartNodeAsync(1);
            await source.Client.PutAsync("a", "first");
            await source.Client.PutAsync("gone", "x");
            await source.Client.DeleteAsync("gone");
            if (minor == 2) lease = (await source.Client.GrantLeaseAsync(TimeSpan.FromHours(1))).Id;
            saved = await (lease == 0 ? source.Client.PutAsync("a", "saved") : source.Client.PutAsync("a", "saved", new PutOptions { Lease = lease }));
            await source.StateMachine<Sum>().ProposeAsync(5);
            await source.WriteSnapshotAsync(backup);
            lost = await source.Client.PutAsync("a", "lost");
        }

        await using var cluster = new EngineCluster(2) { StateMachines = { ["sum"] = () => new Sum() } };
        long begin = await RestoreAsync(backup, cluster, 1, Bump);
        await RestoreAsync(backup, cluster, 2, Bump);
        Assert.InRange(begin, saved + Bump, lost + Bump);
        Assert.Equal(SnapshotOf(cluster, 1), SnapshotOf(cluster, 2));
        await Task.WhenAll(cluster.StartNodeAsync(1), cluster.StartNodeAsync(2));

        IKeyValueClient store = cluster.Any.Client;
        Assert.Equal(6, await cluster.Any.StateMachine<Sum>().ProposeAsync(1));
        KeyValueEntry entry = Assert.Single((await store.GetRangeAsync(KeyRange.All)).Entries);
        Assert.Equal(("saved", saved, 2, lease), (entry.ValueText, entry.Revision, entry.Version, entry.Lease));
        Assert.InRange((await cluster.Any.GetStatusAsync()).Store.Revision, begin, begin + 1);
        using var timeout = new CancellationTokenSource(EngineCluster.WaitLimit);
        await Assert.ThrowsAsync<RevisionCompactedException>(
            () => store.WatchAsync("a", new() { FromRevision = lost + 1 }, timeout.Token).FirstAsync().AsTask());
        if (lease != 0) Assert.Equal((true, null), (await store.RevokeLeaseAsync(lease), await store.GetAsync("a")));

        long next = await store.PutAsync("b", "new");
        Assert.True(next > begin);
        await cluster.StopNodeAsync(2);
        EmbeddedEngine again = await cluster.StartNodeAsync(2);
        await EngineCluster.UntilAsync(() => again.Metrics.ConfirmedDigestIndex >= next);
        Assert.Equal(6, await again.StateMachine<Sum>().ReadAsync(ReadConsistency.Linearizable, sum => sum.State.Total));
    }

    [Fact]
    public async Task A_node_with_a_different_bump_is_rejected_and_the_cause_is_logged()
    {
        using MemoryStream backup = await BackupAsync();
        await using var cluster = new EngineCluster(3);
        var reported = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        cluster.Loggers.OnLine = line => _ = line.Contains("different cluster history", StringComparison.Ordinal) && reported.TrySetResult();
        await RestoreAsync(backup, cluster, 1, Bump);
        await RestoreAsync(backup, cluster, 2, Bump);
        long other = await RestoreAsync(backup, cluster, 3, Bump - 1);
        await Task.WhenAll(Enumerable.Range(1, 3).Select(node => cluster.StartNodeAsync(node)));

        await reported.Task.WaitAsync(EngineCluster.WaitLimit);
        EngineStatus rejected = await cluster.Engines[2]!.GetStatusAsync();
        Assert.Equal((other, null), (rejected.LastIndex, rejected.LeaderId));
    }

    [Theory]
    [InlineData("0.1.0-preview-wal")]
    [InlineData("0.1.0-wal")]
    public async Task The_backup_of_a_release_is_bumped(string name)
    {
        using var golden = new GoldenSet(name);
        using var backup = new MemoryStream(await File.ReadAllBytesAsync(golden.PathOf("backup.snap")));
        await using var cluster = new EngineCluster(1);
        long begin = await RestoreAsync(backup, cluster, 1, Bump);
        EmbeddedEngine engine = await cluster.StartNodeAsync(1);

        Assert.InRange(await engine.Client.PutAsync("new", "value"), Math.Max(begin, Bump) + 1, begin + 100);
        await golden.AssertServedAsync("backup", engine, "new", "unacknowledged");
        await Assert.ThrowsAsync<RevisionCompactedException>(() => engine.Client.GetAtAsync("new", begin - 1).AsTask());
    }

    [Fact]
    public async Task A_halted_state_machine_gets_its_commands_after_a_bump()
    {
        using var backup = new MemoryStream();
        await using (var before = new EngineCluster(1) { StateMachines = { ["sum"] = () => new Sum { HaltsOn = 7 } } })
        {
            EmbeddedEngine source = await before.StartNodeAsync(1);
            await source.StateMachine<Sum>().ProposeAsync(5);
            Assert.NotNull(await Record.ExceptionAsync(() => source.StateMachine<Sum>().ProposeAsync(7).AsTask()));
            await source.WriteSnapshotAsync(backup);
        }

        await using var cluster = new EngineCluster(1) { StateMachines = { ["sum"] = () => new Sum() } };
        await RestoreAsync(backup, cluster, 1, Bump);
        IReplicated<Sum> repaired = (await cluster.StartNodeAsync(1)).StateMachine<Sum>();
        Assert.Equal(12, await repaired.ReadAsync(ReadConsistency.Linearizable, sum => sum.State.Total));
        Assert.Equal(13, await repaired.ProposeAsync(1));
    }

    [Fact]
    public async Task A_bump_out_of_range_restores_nothing()
    {
        using MemoryStream backup = await BackupAsync();
        await using var cluster = new EngineCluster(1);
        foreach (long bump in (long[])[-1, long.MinValue, 1L << 47, (1L << 48) - 1000, long.MaxValue])
            await Assert.ThrowsAsync<ArgumentOutOfRangeException>("bumpRevision", () => RestoreAsync(backup, cluster, 1, bump));
        Assert.Empty(Directory.GetFileSystemEntries(cluster.OptionsOf(1).Cluster.DbRootDir));
    }

    [Fact]
    public async Task A_nodes_internal_snapshot_is_rejected_as_a_backup_even_with_a_bump()
    {
        using var golden = new GoldenSet("0.1.0-wal");
        using var snapshot = new MemoryStream(await File.ReadAllBytesAsync(Directory.GetFiles(golden.PathOf("cluster/1"), "*.snap")[0]));
        await using var cluster = new EngineCluster(1);
        var rejection = await Assert.ThrowsAsync<InvalidDataException>(() => RestoreAsync(snapshot, cluster, 1, Bump));
        Assert.Contains("a node's internal snapshot", rejection.Message, StringComparison.Ordinal);
        Assert.Empty(Directory.GetFiles(cluster.OptionsOf(1).Cluster.DbRootDir, "snapshot-*", SearchOption.AllDirectories));
    }

    private static async Task<MemoryStream> BackupAsync()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        await cluster.Any.Client.PutAsync("a", "1");
        var backup = new MemoryStream();
        await cluster.Any.WriteSnapshotAsync(backup);
        return backup;
    }

    internal static Task<long> RestoreAsync(MemoryStream backup, EngineCluster cluster, int node, long bump)
    {
        backup.Position = 0;
        var services = new EngineServices { StateMachines = cluster.StateMachines };
        return EmbeddedEngine.RestoreSnapshotAsync(backup, cluster.OptionsOf(node).Cluster.DbRootDir, (uint)node, services, bump);
    }

    private static byte[] SnapshotOf(EngineCluster cluster, int node) => File.ReadAllBytes(Directory.GetFiles(cluster.DirectoryOf(node), "*.snap").Single());

    private sealed record Tally(int Total);

    private sealed class Sum() : JsonStateMachine<Tally, int, int>(new Tally(0))
    {
        /// <summary>The command on which the state machine runs out of memory, and so halts.</summary>
        public int? HaltsOn { get; init; }

        protected override (Tally, int) Apply(Tally tally, int command, ApplyContext context) =>
            command == HaltsOn ? (tally, "x".PadLeft(int.MaxValue).Length) : (new Tally(tally.Total + command), tally.Total + command);
    }
}
