using System.Collections.Concurrent;
using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite.Tests;

/// <summary>
/// Every command is applied with one SQLite library, and that library can be updated. A process can load only one, so these nodes differ in its identity and in
/// the result of a function.
/// </summary>
public sealed class LibraryUpdateTests : IDisposable
{
    private const string Old = "SQLite 1.0", New = "SQLite 2.0", Schema = "CREATE TABLE t (id INTEGER PRIMARY KEY, library)";

    private static readonly uint[] Nodes = [1, 2, 3];

    private readonly string _directory = Directory.CreateTempSubdirectory("dengine-sqlite-").FullName;
    private readonly RecordingLoggers _log = new();

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public async Task A_node_with_another_library_applies_no_command_and_the_others_keep_running_even_if_it_has_led()
    {
        await using EmbeddedTestCluster cluster = await StartAsync(3);
        await UpdateAsync(cluster, 3);
        await Waiting.UntilAsync(async () => await Record.ExceptionAsync(() => cluster[1].TransferLeadershipAsync(3)) is null);
        await WriteAsync(cluster, through: 1, id: 2);

        await Waiting.UntilAsync(() => _log.LinesOf("DEngine.Engine").Any(static line => line.Contains($"needs {Old}, and this node has {New}")));
        await AssertRowsAsync(cluster, $"1,{Old};2,{Old}");
        Assert.DoesNotContain(_log.LinesOf("DEngine.Engine"), static line => line.Contains("halted on node 1") || line.Contains("halted on node 2"));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task An_update_without_commands_halts_no_node(int nodes)
    {
        await using EmbeddedTestCluster cluster = await StartAsync(nodes);
        foreach (uint node in Nodes[..nodes]) await UpdateAsync(cluster, node);
        await WriteAsync(cluster, through: 1, id: 2);
        await AssertRowsAsync(cluster, $"1,{Old};2,{New}");
        Assert.DoesNotContain(_log.LinesOf("DEngine.Engine"), static line => line.Contains("has halted"));
    }

    [Fact]
    public async Task A_rolling_update_during_commands_keeps_what_every_caller_was_told()
    {
        await using EmbeddedTestCluster cluster = await StartAsync(3);
        List<string> acknowledged = [$"1,{Old}"];
        foreach (uint node in Nodes)
        {
            await cluster.StopNodeAsync(node);
            acknowledged.Add(await WriteAsync(cluster, through: (node % 3) + 1, id: acknowledged.Count + 1));
            await cluster.StartNodeAsync(node, ServicesWith(New));
            acknowledged.Add(await WriteAsync(cluster, through: 3, id: acknowledged.Count + 1));
            await AssertRowsAsync(cluster, string.Join(';', acknowledged));
        }

        Assert.Equal($"7,{New}", acknowledged[^1]);
    }

    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public async Task A_rolling_update_that_waits_for_readiness_completes_under_constant_commands(int nodes)
    {
        await using EmbeddedTestCluster cluster = await StartAsync(nodes);
        using var stop = new CancellationTokenSource();
        ConcurrentDictionary<int, string> acknowledged = new() { [1] = $"1,{Old}" };
        int lastId = 1;
        uint through = (uint)nodes;
        Task[] writers = [.. Enumerable.Range(0, 4).Select(_ => Task.Run(async () =>
        {
            while (!stop.IsCancellationRequested && Interlocked.Increment(ref lastId) is var id)
                acknowledged[id] = await WriteAsync(() => cluster[Volatile.Read(ref through)], id);
        }))];
        try
        {
            for (uint node = 1; node <= nodes; node++)
            {
                if (node == nodes) Volatile.Write(ref through, 1);
                await cluster.StopNodeAsync(node);
                await UntilAcknowledgedAsync();
                await cluster.StartNodeAsync(node, ServicesWith(New));
                await UntilReadyAsync(cluster);

                // The next node may be the last one that can run the old library's commands, so the others must have taken over by now.
                if (node > nodes / 2) Assert.EndsWith(New, acknowledged[-(int)node] = await WriteAsync(cluster, node, -(int)node), StringComparison.Ordinal);
                await UntilAcknowledgedAsync();
                await UntilReadyAsync(cluster);
            }
        }
        finally
        {
            await stop.CancelAsync();
            await Task.WhenAll(writers);
        }

        await AssertRowsAsync(cluster, string.Join(';', acknowledged.OrderBy(static row => row.Key).Select(static row => row.Value)));

        Task UntilAcknowledgedAsync()
        {
            int count = acknowledged.Count + 20;
            return Waiting.UntilAsync(() => acknowledged.Count >= count);
        }
    }

    [Fact]
    public async Task A_command_that_only_the_log_has_needs_its_library_until_an_operator_adopts_the_state()
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(1, ServicesWith(Old), options => options.Cluster.DbRootDir = _directory);
        await WriteAsync(cluster, through: 1, id: 1);
        await Waiting.UntilAsync(() => cluster[1].Metrics.SnapshotIndex > 0);

        // The disk fails on this command, so the files lack it.
        cluster[1].StateMachine<Stamping>().Local.Fails = true;
        await Assert.ThrowsAnyAsync<DEngineException>(async () => await cluster[1].StateMachine<Stamping>().SendAsync(new Sql(Insert(2))));
        await cluster.StartNodeAsync(1, ServicesWith(New));
        await Waiting.UntilAsync(() => _log.LinesOf("DEngine.Engine").Any(static line => line.Contains($"this node has {New}")));

        await Waiting.UntilAsync(async () => await Record.ExceptionAsync(() => cluster[1].AdoptStateAsync("db", 1)) is null);
        await AssertRowsAsync(cluster, $"1,{Old};2,{New}");
    }

    [Theory]
    [InlineData("CREATE TABLE t (a); CREATE UNIQUE INDEX computed ON t (a || 'old')")]
    [InlineData("CREATE TABLE t (a, g AS (a || 'old') UNIQUE)")]
    [InlineData("CREATE TABLE t (a); CREATE INDEX computed ON t (a) WHERE a = 'new' OR a <> 'old'")]
    public void Another_library_rebuilds_the_indexes_whose_keys_it_may_compute_differently(string schema)
    {
        using (Replica initial = new(schema), first = new(new Stamping(Old, schema)))
        {
            first.RestoreFrom(initial, _directory);
            first.Run("INSERT INTO t (a) VALUES ('old'), ('new')");
            first.Publish();
        }

        // This has the effect of a library that evaluates the expression differently.
        using (SqliteConnection file = Connections.Open(Path.Combine(_directory, "database.db"), SqliteOpenMode.ReadWrite))
            file.Run("PRAGMA writable_schema = ON; UPDATE sqlite_schema SET sql = replace(sql, '''old''', '''other''')");
        using Replica same = new(new Stamping(Old, schema)), updated = new(new Stamping(New, schema));
        same.Machine.Open(_directory);
        Assert.NotEqual("", same.CheckIntegrity());
        same.Dispose();
        updated.Machine.Open(_directory);
        Assert.Equal("", updated.CheckIntegrity());
    }

    [Fact]
    public void A_database_whose_indexes_cannot_be_rebuilt_for_another_library_does_not_open()
    {
        const string Indexed = "CREATE TABLE t (a); CREATE INDEX computed ON t (a || 'old')";
        using (Replica initial = new(Indexed), first = new(new Stamping(Old, Indexed)))
        {
            first.RestoreFrom(initial, _directory);
            first.Run("INSERT INTO t VALUES ('row')");
            first.Publish();
        }

        // The new key overflows, so the rebuild fails.
        using (SqliteConnection file = Connections.Open(Path.Combine(_directory, "database.db"), SqliteOpenMode.ReadWrite))
            file.Run("PRAGMA writable_schema = ON; UPDATE sqlite_schema SET sql = replace(sql, '''old''', 'abs(-9223372036854775807 - 1)')");
        using Replica updated = new(new Stamping(New, Indexed));
        Assert.Contains("overflow", Assert.Throws<IOException>(() => updated.Machine.Open(_directory)).Message, StringComparison.Ordinal);
    }

    private static string Insert(int id) => $"INSERT OR IGNORE INTO t VALUES ({id}, library()); SELECT * FROM t WHERE id = {id}";

    private static Task<string> WriteAsync(EmbeddedTestCluster cluster, uint through, int id) => WriteAsync(() => cluster[through], id);

    /// <returns>The row, as the reply has it.</returns>
    private static async Task<string> WriteAsync(Func<EmbeddedEngine> through, int id)
    {
        string row = "";
        Exception? failure = null;
        await Waiting.UntilAsync(
            async () => (failure = await Record.ExceptionAsync(
                async () => row = await through().StateMachine<Stamping>().SendAsync(new Sql(Insert(id))))) is null,
            () => $"{failure}");
        return row;
    }

    /// <summary>Waits until all nodes are ready in one round of probes, as Kubernetes does before it stops the next one.</summary>
    private static Task UntilReadyAsync(EmbeddedTestCluster cluster)
    {
        Readiness[] probes = [];
        return Waiting.UntilAsync(
            async () => (probes = await Task.WhenAll(cluster.Running.Select(static node => node.GetReadinessAsync()))).All(static probe => probe.IsReady),
            () => string.Join('\n', probes.Select(static probe => probe.Reason)));
    }

    /// <summary>Waits until every node responds. No response may differ.</summary>
    private static async Task AssertRowsAsync(EmbeddedTestCluster cluster, string expected)
    {
        foreach (EmbeddedEngine engine in cluster.Running)
        {
            string? rows = null;
            Exception? failure = null;
            await Waiting.UntilAsync(
                async () => (failure = await Record.ExceptionAsync(
                    async () => rows = await engine.StateMachine<Stamping>().QueryAsync(static db => AnySql.Read(db, "SELECT * FROM t")))) is null,
                () => $"{failure}");
            Assert.Equal(expected, rows);
        }
    }

    private EngineServices ServicesWith(string library) => AnySql.Services(() => new Stamping(library, Schema)) with { LoggerFactory = _log };

    private async Task<EmbeddedTestCluster> StartAsync(int nodes)
    {
        EmbeddedTestCluster cluster = await LoggedCluster.StartAsync(nodes, ServicesWith(Old));
        await WriteAsync(cluster, through: 1, id: 1);
        await AssertRowsAsync(cluster, $"1,{Old}");
        return cluster;
    }

    private async Task UpdateAsync(EmbeddedTestCluster cluster, uint node)
    {
        await cluster.StartNodeAsync(node, ServicesWith(New));
        await AssertRowsAsync(cluster, $"1,{Old}");
    }

    private sealed class Stamping : AnySql
    {
        public Stamping(string library, string schema)
            : base(schema)
        {
            Files.Settings.Library = library;
            Files.Settings.AddFunctions = (connection, _) =>
                connection.CreateFunction("library", () => Fails ? throw new SqliteException("", 10) : library);
        }

        public bool Fails { get; set; }
    }
}
