using System.Text.RegularExpressions;
using DEngine.Configuration;
using DEngine.Core.StateMachine;
using DEngine.Engine;
using DEngine.Hosting.Tests.Store;
using DEngine.Protocol.Messages;

namespace DEngine.Hosting.Tests.Engine;

/// <summary>A node in a long recovery reports its current stage and progress, and does not ask for an operator while it needs none.</summary>
public sealed class RecoveryStageTests
{
    private const string Receives = @"is receiving a snapshot from the leader, and has received [\d.]+ of 12\.0 MiB";
    private const string Builds = @"is loading the snapshot that it received from the leader, and has read (9\.9|10\.0) of 12\.0 MiB";

    [Fact]
    public async Task An_empty_member_that_is_replaced_reports_each_stage_to_probes_and_callers_and_suggests_no_command()
    {
        using var mayFinish = new ManualResetEventSlim();
        await using EngineCluster cluster = await StartAsync(
            options => (options.Cluster.ReplaceEmptyAfterSeconds, options.Snapshot.MaxBandwidthMbps) = (1, 32));
        int node = await StopFollowerAsync(cluster);
        await OutrunLogAsync(cluster);
        Directory.Delete(cluster.DirectoryOf(node), recursive: true);
        EmbeddedEngine empty = await StartNodeAsync(cluster, node, new Ballast(mayFinish));

        string[] reported =
        [
            await UntilReasonAsync(empty, Receives),
            await UntilReasonAsync(empty, Builds),
            (await Assert.ThrowsAsync<NotReadyException>(() => empty.Client.PutAsync("a", "1").AsTask())).Message,
        ];

        Assert.Matches(Builds, reported[^1]);
        Assert.All(reported, text => Assert.DoesNotContain("dengine ", text, StringComparison.Ordinal));
        mayFinish.Set();
        await empty.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
    }

    [Fact]
    public async Task A_member_that_is_loading_a_snapshot_reports_that_to_a_reader_and_does_not_blame_the_other_voters()
    {
        using var mayFinish = new ManualResetEventSlim();
        await using EngineCluster cluster = await StartAsync();
        int node = await StopFollowerAsync(cluster);
        await OutrunLogAsync(cluster);
        var services = new EngineServices
        {
            RequestTimeout = TimeSpan.FromMilliseconds(200),
            StateMachines = { [Ballast.Name] = () => new Ballast(mayFinish) },
        };
        EmbeddedEngine behind = cluster.Engines[node - 1] = await EmbeddedEngine.StartAsync(cluster.OptionsOf(node), services);

        await UntilReasonAsync(behind, Builds);
        DEngineException rejection = await Assert.ThrowsAnyAsync<DEngineException>(() => behind.Client.GetAsync("a").AsTask());

        Assert.Matches(Builds, rejection.Message);
        await EngineCluster.UntilAsync(async () => cluster.Running.FirstOrDefault(engine => engine.IsLeader) is { } leader
            && (await leader.GetStatusAsync()).Members.Single(member => member.Id == node).CatchUpStage == "builds_state");
        mayFinish.Set();
        await behind.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
    }

    [Theory]
    [InlineData(StateMachineKind.Memory)]
    [InlineData(StateMachineKind.Faster)]
    public async Task A_large_store_is_freed_before_a_snapshot_is_built_and_meanwhile_reads_fail_and_watches_wait(StateMachineKind kind)
    {
        using var mayFinish = new ManualResetEventSlim(initialState: true);
        await using EngineCluster cluster = await StartAsync(options => (options.Storage.StateMachine, options.Memory.MaxBytes) = (kind, 32 << 20));

        // Long keys take memory in every storage engine. These exceed an eighth of the budget.
        IKeyValueClient leader = (await cluster.LeaderAsync()).Client;
        foreach (int[] keys in Enumerable.Range(0, 4000).Chunk(200))
            await Task.WhenAll(keys.Select(key => leader.PutAsync($"{key}".PadRight(1000, 'k'), "").AsTask()));
        long before = await leader.PutAsync("a", "before");
        foreach (EmbeddedEngine engine in cluster.Running) _ = await engine.Client.GetAsync("a");
        int node = await StopFollowerAsync(cluster);
        await leader.PutAsync("a", "after");
        await OutrunLogAsync(cluster);

        // The follower loads its own snapshot while the others are down, so that only the restore of the leader's is held.
        int[] others = [.. Enumerable.Range(1, 3).Where(other => other != node)];
        foreach (int other in others) await cluster.StopNodeAsync(other);
        EmbeddedEngine behind = await StartNodeAsync(cluster, node, new Ballast(mayFinish));
        WeakReference oldRows = await behind.Parts.Store.Service.Loop.CallAsync(static (loop, _) => new WeakReference(loop.Store!.Keys.Rows));
        mayFinish.Reset();
        foreach (int other in others) await StartNodeAsync(cluster, other, new Ballast());

        await UntilReasonAsync(behind, "is loading the snapshot that it received");
        await Waiting.UntilAsync(() =>
        {
            GC.Collect();
            return !oldRows.IsAlive;
        });

        NotReadyException error = await Assert.ThrowsAsync<NotReadyException>(() => behind.Client.GetAsync("a", ReadConsistency.Eventual).AsTask());
        Assert.Contains("replaces the store", error.Message, StringComparison.Ordinal);
        await using Watcher watcher = await Watcher.BeginAsync(behind.Client, "a", new() { FromRevision = before });
        mayFinish.Set();
        await watcher.ExpectAsync("Put a=before", "Put a=after");
        Assert.Equal("after", (await behind.Client.GetAsync("a", ReadConsistency.Eventual))?.ValueText);
    }

    [Fact]
    public async Task A_node_that_lost_entries_in_a_power_failure_reports_its_progress_in_catching_up()
    {
        using var mayFinish = new ManualResetEventSlim();
        await using EngineCluster cluster = await StartAsync(options => options.Persistence.Strategy = PersistenceStrategy.MemFirst);
        int node = (int)cluster.Running.First(engine => !engine.IsLeader).NodeId;
        Dictionary<string, byte[]> killed = RecoveryTests.FilesOf(cluster, node);
        await cluster.StopNodeAsync(node);
        RecoveryTests.PutBack(cluster, node, killed);
        await OutrunLogAsync(cluster);
        cluster.MachineRun = 2;
        EmbeddedEngine back = await StartNodeAsync(cluster, node, new Ballast(mayFinish));

        string reason = await UntilReasonAsync(back, Builds);

        Assert.Contains("has lost entries that it acknowledged", reason, StringComparison.Ordinal);
        Assert.DoesNotContain("waiting for a leader", reason, StringComparison.Ordinal);
        mayFinish.Set();
        await back.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
    }

    [Fact]
    public async Task A_member_that_is_catching_up_from_the_log_reports_how_far_it_has_to_go()
    {
        using var isFast = new ManualResetEventSlim();
        await using EngineCluster cluster = await StartAsync(options => options.Snapshot = new SnapshotOptions());
        int node = await StopFollowerAsync(cluster);
        EmbeddedEngine leader = await cluster.LeaderAsync();
        await Task.WhenAll(Enumerable.Range(0, 300).Select(_ => ProposeAsync(leader)));
        long committed = leader.Metrics.CommitIndex;
        EmbeddedEngine behind = await StartNodeAsync(cluster, node, new Ballast(onApply: () => isFast.Wait(100)));

        const string ProgressPattern = @"applied the log up to entry \d+ of (\d+)";
        string reason = await UntilReasonAsync(behind, ProgressPattern);

        isFast.Set();
        Assert.InRange(long.Parse(Regex.Match(reason, ProgressPattern).Groups[1].Value, provider: null), committed, long.MaxValue);
    }

    [Fact]
    public async Task Startup_reports_how_much_of_the_snapshot_it_has_read()
    {
        using var mayFinish = new ManualResetEventSlim();
        await using var cluster = new EngineCluster(1, SavesEarly);
        await ProposeAsync(await StartNodeAsync(cluster, 1, new Ballast()));
        await OutrunLogAsync(cluster);
        await cluster.StopNodeAsync(1);
        var progress = new StartupProgress();
        var services = new EngineServices { Progress = progress, StateMachines = { [Ballast.Name] = () => new Ballast(mayFinish) } };
        Task<EmbeddedEngine> starting = EmbeddedEngine.StartAsync(cluster.OptionsOf(1), services);

        try
        {
            await Waiting.UntilAsync(() => Regex.IsMatch(progress.Reason, @"has read (9\.9|10\.0) of 12\.0 MiB of its snapshot"), () => progress.Reason);
        }
        finally
        {
            mayFinish.Set();
            cluster.Engines[0] = await starting;
        }
    }

    [Fact]
    public async Task A_halted_state_machine_reports_that_it_is_being_rebuilt_from_a_peer()
    {
        using var mayFinish = new ManualResetEventSlim();
        await using EngineCluster cluster = await StartAsync(options => options.Snapshot = new SnapshotOptions());
        int node = await StopFollowerAsync(cluster);
        await ProposeAsync(await cluster.LeaderAsync());
        EmbeddedEngine halted = await StartNodeAsync(cluster, node, new Ballast(mayFinish, static () => throw new InsufficientMemoryException()));

        const string Rebuilds = "The node is rebuilding the state";
        await UntilReasonAsync(halted, $"has halted on this node.*{Rebuilds}");

        Assert.Contains(Rebuilds, (await halted.GetStateMachinesAsync()).Single().Problem, StringComparison.Ordinal);
        mayFinish.Set();
    }

    /// <summary>A store without pages keeps no backlog on disk, so a lagging node needs the complete state.</summary>
    private static void SavesEarly(DEngineOptions options) =>
        (options.Snapshot.MaxLogEntriesBeforeSnapshot, options.Snapshot.RetainedLogEntries, options.Storage.StateMachine) = (50, 0, StateMachineKind.Memory);

    private static async Task<EngineCluster> StartAsync(Action<DEngineOptions>? configure = null)
    {
        var cluster = new EngineCluster(3, SavesEarly + configure);
        for (int node = 1; node <= 3; node++) await StartNodeAsync(cluster, node, new Ballast());
        await ProposeAsync(await cluster.LeaderAsync());
        foreach (EmbeddedEngine engine in cluster.Running) await engine.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        return cluster;
    }

    private static Task<EmbeddedEngine> StartNodeAsync(EngineCluster cluster, int node, IStateMachine machine)
    {
        cluster.StateMachines[Ballast.Name] = () => machine;
        return cluster.StartNodeAsync(node);
    }

    private static async Task ProposeAsync(EmbeddedEngine engine) => await engine.StateMachine<Ballast>().ProposeBytesAsync(new byte[1]);

    private static async Task<int> StopFollowerAsync(EngineCluster cluster)
    {
        int node = (int)cluster.Running.First(engine => !engine.IsLeader).NodeId;
        await cluster.StopNodeAsync(node);
        return node;
    }

    /// <summary>Writes until the leader has dropped the entries that a stopped node would need next.</summary>
    private static async Task OutrunLogAsync(EngineCluster cluster)
    {
        EmbeddedEngine leader = await cluster.LeaderAsync();
        long last = leader.Metrics.LastIndex;
        await Waiting.UntilAsync(async () =>
        {
            await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => ProposeAsync(leader)));
            return (await leader.GetStatusAsync()).FirstIndex > last + 1;
        });
    }

    private static async Task<string> UntilReasonAsync(EmbeddedEngine engine, string pattern)
    {
        string reason = "";
        await Waiting.UntilAsync(async () => Regex.IsMatch(reason = (await engine.GetReadinessAsync()).Reason ?? "ready", pattern), () => reason);
        return reason;
    }
}
