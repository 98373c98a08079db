using System.Globalization;
using DEngine.Archive;
using DEngine.Configuration;
using DEngine.Hosting.Tests.Engine;
using DEngine.Runtime.EventLoop;

namespace DEngine.Hosting.Tests.Archive;

/// <summary>
/// The backup archive holds what a restore needs, at a cost proportional to the data, or the cluster reports what is missing. An archive
/// consists of full backups (*.snap) and runs (*.log), which are files of consecutive log entries.
/// </summary>
public sealed class ArchiveMaintenanceTests : IDisposable
{
    private const string Name = "counter";

    private readonly TestArchiveDirectory _place = new();

    public void Dispose() => _place.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_version_raise_is_followed_by_a_full_backup_even_if_its_leader_could_not_write_one(bool restarts)
    {
        await using var cluster = new EngineCluster(1, _place.Configure) { StateMachines = { [Name] = () => new Counter(version: 1) } };
        EmbeddedEngine engine = await cluster.StartNodeAsync(1);
        await _place.UntilArchivedAsync(1);
        await engine.Service(Name).SendAsync(new Add());
        await cluster.StopNodeAsync(1);
        cluster.StateMachines[Name] = () => new Counter(version: 2);
        engine = await cluster.StartNodeAsync(1);
        long before = await engine.Client.PutAsync("k", "before");
        await _place.UntilArchivedAsync(before);
        using (restarts ? _place.Block() : null)
        {
            await EngineCluster.UntilAsync(async () => await Record.ExceptionAsync(async () => Assert.Equal(2, await engine.RaiseVersionAsync(Name))) is null);
            await EngineCluster.UntilAsync(() => engine.Metrics.SnapshotIndex > before);
            if (restarts) await cluster.StopNodeAsync(1);
        }

        if (restarts) await cluster.StartNodeAsync(1);
        await EngineCluster.UntilAsync(() => RangesOf("*.snap").Any(full => full.Last > before));
    }

    [Fact]
    public async Task A_leader_that_finds_a_corrupt_run_logs_it_and_makes_the_last_state_restorable_again()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, _place.Configure);
        await _place.UntilArchivedAsync(await cluster.Any.Client.PutAsync("k", "first"));
        await _place.UntilArchivedAsync(await cluster.Any.Client.PutAsync("k", "second"));
        string corrupted = _place.FilesOf("*.log")[^1];
        await File.WriteAllBytesAsync(corrupted, new byte[new FileInfo(corrupted).Length]);

        // The leader reads the run when it has enough of them to merge.
        for (int runs = 0; runs < 60 && _place.FilesOf("*.snap").Length < 2; runs++)
            await _place.UntilArchivedAsync(await cluster.Any.Client.PutAsync("k", "later"));
        await cluster.UntilLoggedAsync("is corrupted");
        Assert.StartsWith("k=later", await _place.DescribeAsync(point: null), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_idle_cluster_with_a_service_writes_no_files_and_reports_no_backup_lag()
    {
        await using var cluster = new EngineCluster(1, _place.Configure) { StateMachines = { [Name] = () => new Counter(version: 1) } };
        EmbeddedEngine engine = await cluster.StartNodeAsync(1);
        await engine.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        await _place.UntilArchivedAsync(await engine.Client.PutAsync("k", "v"));
        await EngineCluster.UntilAsync(() => engine.Metrics.AppliedIndex >= engine.Metrics.BackupRevision + 3);
        Assert.Equal(TimeSpan.Zero, engine.Metrics.BackupAge);
        await _place.UntilArchivedAsync(await engine.Client.PutAsync("k", "w"));
    }

    [Fact]
    public async Task Revisions_that_are_lost_before_a_restart_are_a_listed_gap()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, options =>
        {
            _place.Configure(options);
            options.Snapshot = new SnapshotOptions { MaxLogBytesBeforeSnapshot = 1 << 20 };
        });
        await _place.UntilArchivedAsync(await cluster.Any.Client.PutAsync("k", "before"));
        long lost;
        using (_place.Block())
        {
            lost = await cluster.Any.Client.PutAsync("k", "lost");
            for (int i = 0; i < 60 || cluster.Any.Metrics.FirstIndex <= lost; i++) await cluster.Any.Client.PutAsync("filler", new string('x', 100_000));
            await cluster.StopNodeAsync(1);
        }

        await cluster.UntilLoggedAsync("is only known to reach");
        await _place.UntilArchivedAsync(await (await cluster.StartNodeAsync(1)).Client.PutAsync("k", "after"));
        using var archive = new BackupArchive(_place.Path);
        Assert.Contains((await archive.VerifyAsync()).Findings,
            hole => hole.Kind == ArchiveFindingKind.Gap && hole.FirstRevision <= lost && lost <= hole.LastRevision);
        Assert.Contains(await archive.ReadChangesAsync().ToArrayAsync(), change => change.Kind == ArchivedChangeKind.Gap && change.Revision <= lost);
        await cluster.UntilLoggedAsync("were removed from the log before they were archived");
    }

    [Fact]
    public async Task The_last_node_to_stop_archives_the_last_writes_although_it_no_longer_leads()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(2, options =>
        {
            EngineCluster.Quick(options);
            options.Backup = new BackupOptions { To = _place.Path, IntervalSecs = 3600 };
        });
        await EngineCluster.UntilAsync(() => cluster.Running.All(static engine => engine.Metrics.BackupRevision > 0));
        EmbeddedEngine leader = await cluster.LeaderAsync();
        await _place.UntilArchivedAsync(1);
        await leader.Client.PutAsync("k", "first");
        long revision = await leader.Client.PutAsync("k", "last");
        await cluster.StopNodeAsync(3 - (int)leader.NodeId);
        await EngineCluster.UntilAsync(() => !leader.Metrics.IsLeader);
        await cluster.StopNodeAsync((int)leader.NodeId);
        Assert.InRange((await _place.ListAsync())[^1].LastRevision, revision, long.MaxValue);
    }

    [Fact]
    public async Task Any_node_takes_a_full_backup_on_request_or_reports_why_it_could_not()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3, _place.Configure);
        foreach (EmbeddedEngine engine in cluster.Running)
        {
            long revision = await cluster.Any.Client.PutAsync("k", $"{engine.NodeId}");
            RestorePoint point = await engine.BackUpNowAsync();
            Assert.Contains(RangesOf("*.snap"), full => full.Last == point.Revision && full.Last >= revision);
            Assert.StartsWith($"k={engine.NodeId}", await _place.DescribeAsync(point), StringComparison.Ordinal);
        }

        using IDisposable outage = _place.Block();
        foreach (EmbeddedEngine engine in cluster.Running)
            Assert.Contains(_place.Path, (await Assert.ThrowsAsync<IOException>(() => engine.BackUpNowAsync())).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_node_keeps_archiving_although_another_leader_has_deleted_the_run_that_it_wrote_last()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, _place.Configure);
        await EngineCluster.UntilAsync(() => cluster.Any.Metrics.BackupRevision > 0);
        long revision = await cluster.Any.Client.PutAsync("k", "v");
        await EngineCluster.UntilAsync(() => cluster.Any.Metrics.BackupRevision >= revision);
        File.Delete(_place.FilesOf("*.log")[^1]);
        Assert.Equal(revision, (await cluster.Any.BackUpNowAsync()).Revision);
    }

    [Fact]
    public async Task A_leader_that_cannot_list_the_archive_reports_for_how_long_and_names_the_remedy()
    {
        await using var cluster = new EngineCluster(3, _place.Configure);
        for (int node = 1; node <= 2; node++) await cluster.StartNodeAsync(node);

        // The first election waits for node 3, which needs an archive that it can list. Node 1 then leads, as the first voter.
        Directory.Delete(_place.Path);
        using var other = new TestArchiveDirectory();
        await cluster.StartNodeAsync(3, other.Configure);
        EmbeddedEngine leader = await cluster.LeaderAsync();
        LoopCounters counters = leader.Parts.Store.Service.Loop.Counters;
        await EngineCluster.UntilAsync(async () => await NumberAsync("backup_listing_overdue_seconds") > 1);
        string problem = new ArchiveHealth(counters, _place.Path, lateSeconds: 1, static _ => "Access denied.").FindProblem()!;
        Assert.Contains(
            $"Node {leader.NodeId} is the leader, and reports an error: Access denied. If only node {leader.NodeId}", problem, StringComparison.Ordinal);
        Assert.Contains("dengine transfer", problem, StringComparison.Ordinal);

        Directory.CreateDirectory(_place.Path);
        await EngineCluster.UntilAsync(async () => await NumberAsync("backup_full_age_seconds") >= 0);
        Assert.Equal(0, await NumberAsync("backup_listing_overdue_seconds"));

        async Task<long> NumberAsync(string name) => (await leader.GetStatusAsync()).NamedNumbers.ToDictionary()[name];
    }

    [Fact]
    public async Task Points_within_merged_files_are_restored_verified_and_shown()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, _place.Configure);
        await _place.UntilArchivedAsync(1);
        List<long> revisions = [];
        while (_place.FilesOf("*.logs").Length == 0 && revisions.Count < 100)
        {
            revisions.Add(await cluster.Any.Client.PutAsync("k", $"{revisions.Count}"));
            await cluster.Any.Parts.Store.Service.Loop.CallAsync(static (node, now) => node.Archive!.Writer.FlushBeforeStop(0, now));
            await EngineCluster.UntilAsync(() => cluster.Any.Metrics.BackupRevision >= revisions[^1]);
        }

        await EngineCluster.UntilAsync(() => RangesOf("*.log").All(run => run.First > revisions[5]));
        Assert.Contains(RangesOf("*.logs"), merged => merged.First < revisions[5] && revisions[5] < merged.Last);
        string history = (await _place.ListAsync())[0].History;
        Assert.StartsWith("k=5@", await _place.DescribeAsync(new RestorePoint { Revision = revisions[5], History = history }), StringComparison.Ordinal);
        using var archive = new BackupArchive(_place.Path);
        Assert.Empty((await archive.VerifyAsync()).Findings);
        Assert.Equal(revisions, await archive.ReadChangesAsync().Select(static change => change.Revision).ToArrayAsync());
    }

    [Fact]
    public async Task A_monthly_backup_is_listed_and_restored_without_its_log_and_leaves_the_archive_sound()
    {
        RestorePoint last;
        await using (EngineCluster cluster = await EngineCluster.StartAsync(1))
        {
            await cluster.Any.Client.PutAsync("k", "monthly");
            await cluster.StopNodeAsync(1);
            EmbeddedEngine engine = await cluster.StartNodeAsync(1, _place.Configure);
            await _place.UntilArchivedAsync(1);
            await engine.Client.PutAsync("k", "expired");
            await _place.UntilArchivedAsync(await engine.Client.PutAsync("k", "kept"));
            last = await engine.BackUpNowAsync();
        }

        using var archive = new BackupArchive(_place.Path);

        // Simulate what retention leaves when the second backup is older than the retention period.
        await File.WriteAllBytesAsync(_place.FilesOf("*.snap")[0] + ".monthly", []);
        foreach (string run in _place.FilesOf("*.log")) File.Delete(run);
        IReadOnlyList<RestorableSpan> spans = await _place.ListAsync();
        Assert.Equal((2, spans[0].FirstRevision, last.Revision), (spans.Count, spans[0].LastRevision, spans[1].FirstRevision));
        Assert.StartsWith("k=monthly", await _place.DescribeAsync(new RestorePoint { Revision = spans[0].FirstRevision }), StringComparison.Ordinal);
        Assert.StartsWith("k=kept", await _place.DescribeAsync(point: null), StringComparison.Ordinal);
        Assert.Empty((await archive.VerifyAsync()).Findings);
        RestorePointException rejection =
            await Assert.ThrowsAsync<RestorePointException>(() => _place.SaveAsync(new RestorePoint { Revision = last.Revision - 1 }));
        Assert.Contains("have expired", rejection.Message, StringComparison.Ordinal);
    }

    /// <summary>The first and the last revision of each such file.</summary>
    private (long First, long Last)[] RangesOf(string pattern) =>
    [
        .. _place.FilesOf(pattern).Select(static path => Path.GetFileName(path).Split('-'))
            .Select(static parts => (long.Parse(parts[0], CultureInfo.InvariantCulture), long.Parse(parts[1], CultureInfo.InvariantCulture))),
    ];

    private sealed record Add : ICommand<int>;

    private sealed record Count(int Value);

    private sealed class Counter : ReplicatedService<Count>
    {
        public Counter(int version)
            : base(new Count(0), version: version) => AddCommand<Add, int>(static (count, _, _) => (new Count(count.Value + 1), count.Value + 1));
    }
}
