using DEngine.Configuration;
using DEngine.Core.StateMachine;
using DEngine.Hosting.Tests.Engine;
using DEngine.Protocol.Messages;

namespace DEngine.Hosting.Tests.Archive;

/// <summary>An archive restores exactly the requested state, or reports why it cannot.</summary>
public sealed class ArchiveRestoreTests : IDisposable
{
    private readonly TestArchiveDirectory _place = new();

    public void Dispose() => _place.Dispose();

    [Fact]
    public async Task Each_revision_restores_as_the_writer_saw_it_through_changes_of_leader()
    {
        Dictionary<long, string> seen = [];
        await using (EngineCluster cluster = await EngineCluster.StartAsync(3, _place.Configure))
        {
            await _place.UntilArchivedAsync(1);
            for (int round = 0; round < 3; round++)
            {
                EmbeddedEngine leader = await cluster.LeaderAsync();
                await leader.Client.PutAsync("big", new string((char)('a' + round), 5000));
                await leader.Client.DeleteAsync($"round/{round - 1}");
                seen[await leader.Client.PutAsync($"round/{round}", "x")] = await TestArchiveDirectory.DescribeAsync(leader);
                await cluster.StopNodeAsync((int)leader.NodeId);
                await cluster.StartNodeAsync((int)leader.NodeId);
            }

            await _place.UntilArchivedAsync(seen.Keys.Max());
            Assert.Equal(1, Assert.Single(await _place.ListAsync()).FullBackups);
        }

        foreach ((long revision, string state) in seen) Assert.Equal(state, await _place.DescribeAsync(new RestorePoint { Revision = revision }));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Users_leases_and_state_machines_are_restored_with_or_without_the_applications_code(bool hasCode)
    {
        long lease, revision;
        await using (var before = new EngineCluster(1) { StateMachines = { ["sum"] = () => new Sum() } })
        {
            // The first command is in the full backup, and the second in an archived log file.
            await (await before.StartNodeAsync(1)).StateMachine<Sum>().ProposeAsync(5);
            await before.StopNodeAsync(1);
            EmbeddedEngine source = await before.StartNodeAsync(1, _place.Configure);
            await _place.UntilArchivedAsync(1);
            await source.StateMachine<Sum>().ProposeAsync(2);
            await source.Client.Auth.AddUserAsync("ada", null);
            lease = (await source.Client.GrantLeaseAsync(TimeSpan.FromHours(1))).Id;
            revision = await source.Client.PutAsync("held", "x", new PutOptions { Lease = lease });
            await source.StateMachine<Sum>().ProposeAsync(100);
            await source.Client.RevokeLeaseAsync(lease);
        }

        await using var cluster = new EngineCluster(1) { StateMachines = { ["sum"] = () => new Sum() } };
        EngineServices? services = hasCode ? new EngineServices { StateMachines = { ["sum"] = () => new Sum() } } : null;
        EmbeddedEngine restored = await _place.RestoreAsync(cluster, new RestorePoint { Revision = revision }, services);
        await EngineCluster.UntilAsync(() => restored.Metrics.HaltedStateMachines == 0);
        Assert.Equal(7, await restored.StateMachine<Sum>().ReadAsync(ReadConsistency.Linearizable, sum => sum.State.Total));
        Assert.Equal("ada", Assert.Single(await restored.Client.Auth.ListUsersAsync()).Name);
        Assert.Equal(lease, (await restored.Client.GetAsync("held"))?.Lease);
        Assert.NotNull(await restored.Client.GetLeaseAsync(lease));
    }

    [Fact]
    public async Task A_time_restores_the_state_of_that_time_and_one_outside_the_archive_is_rejected_with_the_nearest_point()
    {
        RestorableSpan first, second;
        await using (EngineCluster cluster = await EngineCluster.StartAsync(1, _place.Configure))
        {
            await _place.UntilArchivedAsync(1);
            first = await _place.UntilArchivedAsync(await cluster.Any.Client.PutAsync("a", "1"));
            do second = await _place.UntilArchivedAsync(await cluster.Any.Client.PutAsync("b", "2"));
            while (second.LastTime == first.LastTime);
        }

        Assert.StartsWith("a=1", await _place.DescribeAsync(new RestorePoint { At = second.LastTime.AddMilliseconds(-1) }), StringComparison.Ordinal);
        Assert.Equal(await _place.SaveAsync(new RestorePoint { Revision = second.LastRevision - 1 }),
            await _place.SaveAsync(new RestorePoint { At = second.LastTime.AddMilliseconds(-1) }));
        RestorePointException late =
            await Assert.ThrowsAsync<RestorePointException>(() => _place.SaveAsync(new RestorePoint { At = second.LastTime.AddHours(1) }));
        Assert.Equal(second.LastRevision, late.Nearest!.Revision);
        RestorePointException early =
            await Assert.ThrowsAsync<RestorePointException>(() => _place.SaveAsync(new RestorePoint { At = first.FirstTime.AddHours(-1) }));
        Assert.Equal(first.FirstRevision, early.Nearest!.Revision);
    }

    [Fact]
    public async Task A_missing_truncated_or_changed_file_fails_the_restore_and_is_named()
    {
        long last = 0;
        await using (EngineCluster cluster = await EngineCluster.StartAsync(1, _place.Configure))
        {
            await _place.UntilArchivedAsync(1);
            for (int i = 0; i < 2; i++) await _place.UntilArchivedAsync(last = await cluster.Any.Client.PutAsync($"k{i}", "x"));
        }

        var point = new RestorePoint { Revision = last };
        foreach (string file in new[] { _place.FilesOf("*.snap")[0], _place.FilesOf("*.log")[0] })
        {
            byte[] sound = await File.ReadAllBytesAsync(file), changed = [.. sound];
            changed[changed.Length / 2] ^= 4;
            foreach (byte[] corrupted in new[] { changed, sound[..^1], [], [.. sound, 0] })
            {
                await File.WriteAllBytesAsync(file, corrupted);
                Assert.Contains(Path.GetFileName(file),
                    (await Assert.ThrowsAsync<InvalidDataException>(() => _place.SaveAsync(point))).Message, StringComparison.Ordinal);
            }

            await File.WriteAllBytesAsync(file, sound);
        }

        string run = _place.FilesOf("*.log")[0];
        File.Delete(run);
        Assert.Contains($"{Path.GetFileName(run)[..12]}-*.log",
            (await Assert.ThrowsAsync<RestorePointException>(() => _place.SaveAsync(point))).Message, StringComparison.Ordinal);
        Assert.Contains(
            "are missing", (await Assert.ThrowsAsync<RestorePointException>(() => _place.SaveAsync(point: null))).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Two_clusters_that_share_an_archive_do_not_mix()
    {
        await using EngineCluster one = await EngineCluster.StartAsync(1, _place.Configure);
        string ofOne = (await _place.UntilArchivedAsync(1)).History;
        await using EngineCluster two = await EngineCluster.StartAsync(1, LeavingBehind(ofOne));
        await _place.UntilArchivedAsync(1, span => span.History != ofOne);
        string ofTwo = (await _place.UntilArchivedAsync(await two.Any.Client.PutAsync("owner", "two"), span => span.History != ofOne)).History;
        long revision = await one.Any.Client.PutAsync("owner", "one");
        await _place.UntilArchivedAsync(revision, span => span.History == ofOne);

        foreach (RestorePoint point in new RestorePoint[] { new(), new() { Revision = revision }, new() { Revision = revision + 1000 } })
            Assert.Contains(
                "several clusters", (await Assert.ThrowsAsync<RestorePointException>(() => _place.SaveAsync(point))).Message, StringComparison.Ordinal);
        Assert.StartsWith("owner=one", await _place.DescribeAsync(new RestorePoint { History = ofOne }), StringComparison.Ordinal);
        Assert.StartsWith("owner=two", await _place.DescribeAsync(new RestorePoint { History = ofTwo }), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_restored_cluster_begins_a_new_history_and_leaves_the_old_one_intact()
    {
        long kept, undone;
        await using (EngineCluster before = await EngineCluster.StartAsync(1, _place.Configure))
        {
            await _place.UntilArchivedAsync(1);
            kept = await before.Any.Client.PutAsync("a", "kept");
            for (undone = kept; undone < kept + 10;) undone = await before.Any.Client.PutAsync("a", "undone");
        }

        string old = Assert.Single(await _place.ListAsync()).History, young;
        await using (var cluster = new EngineCluster(1, LeavingBehind(old)))
        {
            EmbeddedEngine restored = await _place.RestoreAsync(cluster, new RestorePoint { Revision = kept });
            young = (await _place.UntilArchivedAsync(await restored.Client.PutAsync("a", "new"), span => span.History != old)).History;
        }

        Assert.StartsWith("a=new", await _place.DescribeAsync(new RestorePoint { History = young }), StringComparison.Ordinal);
        Assert.StartsWith("a=undone", await _place.DescribeAsync(new RestorePoint { Revision = undone, History = old }), StringComparison.Ordinal);
    }

    private Action<DEngineOptions> LeavingBehind(string lineage) => options =>
    {
        _place.Configure(options);
        options.Backup.LeaveBehind = lineage;
    };

    private sealed record Totals(int Total);

    private sealed class Sum() : JsonStateMachine<Totals, int, int>(new(0))
    {
        protected override (Totals, int) Apply(Totals state, int command, ApplyContext context) => (new(state.Total + command), state.Total + command);
    }
}
