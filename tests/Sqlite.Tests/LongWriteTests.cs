using System.Collections.Concurrent;
using DEngine.Configuration;
using DEngine.Protocol.Messages;
using SQLitePCL;

namespace DEngine.Sqlite.Tests;

/// <summary>A write that runs until the test releases it, on each node separately. The database "other" has no such write.</summary>
public sealed class LongWriteTests
{
    private const string Schema = "CREATE TABLE t (a); INSERT INTO t VALUES ('first')";

    private static readonly uint[] Nodes = [1, 2, 3];

    private readonly ConcurrentDictionary<uint, bool> _released = [];

    [Fact]
    public async Task Only_the_writes_and_linearizable_queries_of_its_own_database_wait()
    {
        await using EmbeddedTestCluster cluster = await StartAsync();
        (Task<int> write, _) = await BeginAsync(cluster, via: 2);
        Task<string> next = DatabaseOf(cluster[3]).SendAsync(new Sql("SELECT count(*) FROM t")).AsTask();
        Task<string> query = RowsAsync(cluster[1]);

        // These are more writes than a session has in flight.
        await Task.WhenAll(Enumerable.Range(0, 1500).Select(number => cluster[2].Client.PutAsync($"key{number}", "value").AsTask()));
        foreach (EmbeddedEngine engine in cluster.Running)
        {
            Assert.Equal("1", await engine.StateMachine<AnySql>("other").SendAsync(new Sql("SELECT count(*) FROM t")));
            Assert.Equal("first", await RowsAsync(engine, ReadConsistency.Eventual));
        }

        Assert.False(write.IsCompleted || next.IsCompleted || query.IsCompleted);
        Release(Nodes);
        Assert.Equal((1, "2", "first;long"), (await write, await next, await query));
    }

    [Fact]
    public async Task The_caller_waits_beyond_the_request_timeout_and_its_cancellation_ends_only_that_wait()
    {
        await using EmbeddedTestCluster cluster = await StartAsync();
        await cluster.StartNodeAsync(2, ServicesOf(2) with { RequestTimeout = TimeSpan.FromSeconds(3) });
        await UntilRowsAsync(cluster, "first");
        (Task<int> write, _) = await BeginAsync(cluster, via: 2);
        using var impatient = new CancellationTokenSource(TimeSpan.FromSeconds(4));
        await Assert.ThrowsAsync<UnknownOutcomeException>(
            async () => await DatabaseOf(cluster[2]).SendAsync(new Sql("INSERT INTO t VALUES ('later')"), impatient.Token));

        Release(Nodes);
        Assert.Equal(1, await write);
        await UntilRowsAsync(cluster, "first;long;later");
    }

    [Fact]
    public async Task A_canceled_write_leaves_nothing_and_the_next_one_gets_its_reply()
    {
        await using EmbeddedTestCluster cluster = await StartAsync();
        (Task<int> write, long index) = await BeginAsync(cluster, via: 2);
        Task<string> next = DatabaseOf(cluster[3]).SendAsync(new Sql("INSERT INTO t VALUES ('next') RETURNING rowid")).AsTask();

        Assert.True(await cluster[1].CancelCommandAsync("db", index));
        Assert.Equal(raw.SQLITE_INTERRUPT, (await Assert.ThrowsAsync<SqlCommandException>(() => write)).SqliteErrorCode);
        Assert.Equal("2", await next);
        await UntilRowsAsync(cluster, "first;next");
        Assert.True(await cluster[3].CancelCommandAsync("db", index));
    }

    [Fact]
    public async Task A_write_that_one_node_has_finished_is_not_canceled()
    {
        await using EmbeddedTestCluster cluster = await StartAsync();
        (Task<int> write, long index) = await BeginAsync(cluster, via: 2);
        Release(2);
        Assert.Equal(1, await write);

        Assert.False(await cluster[1].CancelCommandAsync("db", index));
        Release(Nodes);
        await UntilRowsAsync(cluster, "first;long");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_operator_decides_if_a_member_is_down_or_has_restarted(bool restarts)
    {
        await using EmbeddedTestCluster cluster = await StartAsync();
        uint leader = (await cluster.WaitForLeaderAsync()).NodeId, other = (leader % 3) + 1;
        (_, long index) = await BeginAsync(cluster, via: leader);
        await cluster.StopNodeAsync(other);
        if (restarts) await cluster.StartNodeAsync(other, ServicesOf(other));

        UnknownOutcomeException undecided = await Assert.ThrowsAsync<UnknownOutcomeException>(() => cluster[leader].CancelCommandAsync("db", index));
        Assert.Contains($"dengine machine skip db {index}", undecided.Message, StringComparison.Ordinal);
        await cluster[leader].SkipCommandAsync("db", index);
        if (!restarts) await cluster.StartNodeAsync(other, ServicesOf(other));
        await UntilRowsAsync(cluster, "first");
    }

    [Fact]
    public async Task A_handler_that_ignores_a_skip_blocks_only_its_own_replica()
    {
        await using EmbeddedTestCluster cluster = await StartAsync();
        uint leader = (await cluster.WaitForLeaderAsync()).NodeId, other = (leader % 3) + 1;
        ((Gated)DatabaseOf(cluster[leader]).Local).RunsSql = false;
        (_, long index) = await BeginAsync(cluster, via: other);
        await Assert.ThrowsAsync<UnknownOutcomeException>(() => cluster[other].CancelCommandAsync("db", index));

        await cluster[leader].SkipCommandAsync("db", index);
        await cluster[leader].Client.PutAsync("store", "runs");
        Release(leader);
        await UntilRowsAsync(cluster, "first");
    }

    [Fact]
    public async Task The_log_is_compacted_meanwhile_and_nodes_that_restart_or_lag_run_the_write_once()
    {
        await using EmbeddedTestCluster cluster = await StartAsync(
            options => options.Snapshot = new SnapshotOptions { MaxLogEntriesBeforeSnapshot = 20, RetainedLogEntries = 1 });
        uint leader = (await cluster.WaitForLeaderAsync()).NodeId, lagging = (leader % 3) + 1, restarted = (lagging % 3) + 1;
        await cluster.StopNodeAsync(lagging);
        (Task<int> write, long index) = await BeginAsync(cluster, via: leader);
        await Waiting.UntilAsync(async () =>
        {
            await cluster[leader].Client.PutAsync("key", "value");
            return cluster.Running.All(engine => engine.Metrics.SnapshotIndex > index + 100);
        });

        foreach (uint node in (uint[])[lagging, restarted]) await cluster.StartNodeAsync(node, ServicesOf(node));
        await UntilRunningAsync(cluster);
        await UntilRowsAsync(cluster, "first", ReadConsistency.Eventual);
        Release(Nodes);
        Assert.Equal(1, await write);
        await UntilRowsAsync(cluster, "first;long");
    }

    [Fact]
    public async Task A_backup_does_not_wait_and_contains_the_write()
    {
        await using EmbeddedTestCluster cluster = await StartAsync(nodes: 1);
        DirectoryInfo data = new FileInfo(await DatabaseOf(cluster[1]).QueryAsync(db => db.DataSource)).Directory!.Parent!.Parent!;
        await BeginAsync(cluster, via: 1);
        using var backup = new MemoryStream();
        await cluster[1].WriteSnapshotAsync(backup);
        await cluster.StopNodeAsync(1);

        Release(1);
        data.Delete(recursive: true);
        backup.Position = 0;
        await EmbeddedEngine.RestoreSnapshotAsync(backup, data.Parent!.FullName, nodeId: 1, ServicesOf(1));
        await cluster.StartNodeAsync(1, ServicesOf(1));
        await UntilRowsAsync(cluster, "first;long");
    }

    [Fact]
    public async Task Writes_are_rejected_while_one_node_has_too_many_waiting()
    {
        await using EmbeddedTestCluster cluster = await StartAsync(options => options.Backpressure.MaxPendingWrites = 100);
        uint leader = (await cluster.WaitForLeaderAsync()).NodeId, slow = (leader % 3) + 1;
        (Task<int> write, _) = await BeginAsync(cluster, via: leader);
        Release([.. Nodes.Except([slow])]);
        await write;

        await Waiting.UntilAsync(async () => await TryWriteAsync() is OverloadedException);
        await cluster[slow].Client.PutAsync("store", "runs");
        Release(slow);
        await Waiting.UntilAsync(async () => await TryWriteAsync() is null);

        Task<Exception?> TryWriteAsync() => Record.ExceptionAsync(async () => await DatabaseOf(cluster[leader]).SendAsync(new Sql("UPDATE t SET a = a")));
    }

    private static IReplicated<AnySql> DatabaseOf(EmbeddedEngine engine) => engine.StateMachine<AnySql>("db");

    private static Task<string> RowsAsync(EmbeddedEngine engine, ReadConsistency consistency = ReadConsistency.Linearizable) =>
        DatabaseOf(engine).QueryAsync(db => AnySql.Read(db, "SELECT a FROM t"), consistency).AsTask();

    private static async Task UntilRowsAsync(EmbeddedTestCluster cluster, string expected, ReadConsistency consistency = ReadConsistency.Linearizable)
    {
        foreach (EmbeddedEngine engine in cluster.Running)
        {
            (string rows, Exception? failure) = ("", null);
            await Waiting.UntilAsync(
                async () => (failure = await Record.ExceptionAsync(async () => rows = await RowsAsync(engine, consistency))) is null, () => $"{failure}");
            Assert.Equal(expected, rows);
        }
    }

    private static async Task<(Task<int> Write, long Index)> BeginAsync(EmbeddedTestCluster cluster, uint via)
    {
        Task<int> write = DatabaseOf(cluster[via]).SendAsync(new LongInsert()).AsTask();
        return (write, await UntilRunningAsync(cluster));
    }

    private static async Task<long> UntilRunningAsync(EmbeddedTestCluster cluster)
    {
        await Waiting.UntilAsync(() => cluster.Running.All(engine => ((Gated)DatabaseOf(engine).Local).HasBegun));
        return (await cluster.Running[0].GetStateMachinesAsync()).Single(machine => machine.Name == "db").RunningIndex!.Value;
    }

    private void Release(params uint[] nodes) => Array.ForEach(nodes, node => _released[node] = true);

    private EngineServices ServicesOf(uint node) => new()
    {
        StateMachines = { ["db"] = () => new Gated(() => _released.ContainsKey(node)), ["other"] = () => new AnySql(Schema) },
    };

    private async Task<EmbeddedTestCluster> StartAsync(Action<DEngineOptions>? configure = null, int nodes = 3)
    {
        // A test cluster gives all nodes the same services, so each restarts with its own.
        EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(nodes, ServicesOf(1), configure);
        foreach (uint node in Nodes[1..nodes]) await cluster.StartNodeAsync(node, ServicesOf(node));
        await cluster.WaitForLeaderAsync();
        await UntilRowsAsync(cluster, "first");

        // A comparison shows that every node's startup is in the log.
        foreach (EmbeddedEngine engine in cluster.Running)
            await Waiting.UntilAsync(async () => (await engine.GetStateMachinesAsync()).Single(machine => machine.Name == "db").ComparedIndex > 0);
        return cluster;
    }

    private sealed record LongInsert : ICommand<int>;

    private sealed class Gated : AnySql
    {
        private volatile bool _hasBegun;

        public Gated(Func<bool> isReleased)
            : base(Schema) => AddCommand<LongInsert, int>((db, _, _) =>
            {
                int rows = db.Execute("INSERT INTO t VALUES ('long')");
                for (_hasBegun = true; !isReleased(); Thread.Sleep(5))
                {
                    if (RunsSql) db.Execute("SELECT 1");
                }

                return rows;
            });

        public bool HasBegun => _hasBegun;

        public bool RunsSql { get; set; } = true;
    }
}
