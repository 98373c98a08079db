using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;
using DEngine.Server.Tests.CommandLine;
using Microsoft.Data.Sqlite;

namespace DEngine.Sqlite.Tests;

/// <summary>Tests how the write lock and transactions appear to operators.</summary>
public sealed class LockInspectionTests
{
    private const string Schema = "CREATE TABLE t (a)";

    [Fact]
    public async Task The_metrics_and_the_command_line_show_the_holder_its_age_and_the_waiters()
    {
        await using EmbeddedTestCluster cluster = await StartAsync(3);
        var admin = new Operator(cluster);
        Assert.Contains("write lock: free", await ShowAsync(admin, 1), StringComparison.Ordinal);

        OpenTransaction open = await BeginAsync(cluster, 2);
        Run(open, "INSERT INTO t\nVALUES ('literal' || ?1)", "secret");
        await admin.UntilMetricAsync(3, """^dengine_database_lock_holder\{machine="db".*\} 2$""");
        Task[] writes = [.. Enumerable.Range(0, 2).Select(_ => At(cluster, 3).SendAsync(new Sql("DELETE FROM t")).AsTask())];
        await admin.UntilMetricAsync(3, """^dengine_database_lock_waiters\{machine="db".*\} 2$""");
        await admin.UntilMetricAsync(1, """^dengine_database_lock_held_seconds\{machine="db".*\} \d+\.\d*[1-9]""");
        await UntilShownAsync(admin, 3, "nodes in its queue: 3");
        Assert.Matches(@"write lock: held by node 2 for \d+\.\d s\s+nodes in its queue: 3\s+.* that wait on node 3: 2", await ShowAsync(admin, 3));
        Assert.Contains("began with \"INSERT INTO t VALUES ('literal' || ?1)\"", await ShowAsync(admin, 2), StringComparison.Ordinal);
        Assert.DoesNotContain("literal", await admin.GetAsync(2, "/ui/services"), StringComparison.Ordinal);

        JsonElement json = JsonElement.Parse((await admin.RunAsync(3, "machine", "show", "db", "--json")).Out).GetProperty("lock");
        Assert.Equal("2 [3] 2", $"{json.GetProperty("holder")} {json.GetProperty("queue")} {json.GetProperty("waiters")}");
        Assert.True(json.GetProperty("held_ms").GetInt64() > 0);

        await open.CommitAsync(blocks: false, default);
        await Task.WhenAll(writes);
        foreach (string metric in (string[])["holder", "held_seconds", "waiters"])
            await admin.UntilMetricAsync(3, $$"""^dengine_database_lock_{{metric}}\{machine="db".*\} 0$""");
    }

    [Fact]
    public async Task A_node_whose_replica_has_halted_for_its_old_code_still_shows_the_lock()
    {
        await using EmbeddedTestCluster cluster = await StartAsync(3);
        uint leader = (await cluster.WaitForLeaderAsync()).NodeId, halted = (leader % 3) + 1;
        await cluster.StartNodeAsync(halted, Operator.Services(() => new AnySql(Schema)));
        await Waiting.UntilAsync(async () => (await cluster[halted].GetStateMachinesAsync())[0].Problem is not null);

        var admin = new Operator(cluster);
        OpenTransaction open = await BeginAsync(cluster, leader);
        await UntilShownAsync(admin, halted, $"write lock: held by node {leader}");
        open.RollBack();
        await UntilShownAsync(admin, halted, "write lock: free");
        Assert.Equal(1, (await admin.RunAsync(halted, "machine", "show", "db")).ExitCode);
    }

    [Fact]
    public async Task A_trace_shows_the_waits_and_the_commit_without_values_and_without_the_entries_of_the_lock()
    {
        await using EmbeddedTestCluster cluster = await StartAsync(1);
        using Activity request = new Activity("request").Start();
        ConcurrentQueue<Activity> spans = [];
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name == "DEngine",
            Sample = (ref asked) => asked.Parent.TraceId == request.TraceId ? ActivitySamplingResult.AllData : ActivitySamplingResult.None,
            ActivityStopped = spans.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);

        OpenTransaction open = await BeginAsync(cluster, 1);
        Run(open, "INSERT INTO t VALUES ('secret')");
        await Assert.ThrowsAsync<SqliteException>(async () => await OpenTransaction.BeginAsync(At(cluster, 1), TimeSpan.Zero, blocks: true, default));
        await open.CommitAsync(blocks: false, default);
        await Waiting.UntilAsync(() => spans.Count(span => span.OperationName != "dengine.read") >= 3);

        Activity[] found = [.. spans.Where(span => span.OperationName != "dengine.read").OrderBy(span => span.StartTimeUtc)];
        Assert.Equal(
            ["dengine.lock Granted Unset", "dengine.lock TimedOut Error", "dengine.commit Committed Unset"],
            found.Select(span => $"{span.OperationName} {span.GetTagItem("dengine.outcome")} {span.Status}"));
        Assert.All(found, span => Assert.Equal((request.SpanId, "db"), (span.ParentSpanId, span.GetTagItem("dengine.state_machine") as string)));
        Assert.Equal([null, 1L, null], found.Select(span => span.GetTagItem("dengine.lock.holder")));
        Assert.DoesNotContain(spans.SelectMany(span => span.TagObjects), tag => $"{tag.Value}".Contains("secret", StringComparison.Ordinal));
    }

    [Fact]
    public async Task The_logs_list_only_commits_that_write_and_a_write_that_finds_the_lock_held_is_no_error()
    {
        DirectoryInfo archive = Directory.CreateTempSubdirectory("dengine-sqlite-");
        try
        {
            await using (EmbeddedTestCluster cluster = await StartAsync(1, archive.FullName))
            {
                await cluster[1].BackUpNowAsync();
                OpenTransaction reader = await BeginAsync(cluster, 1);
                Run(reader, "SELECT * FROM t");
                await reader.CommitAsync(blocks: false, default);

                // This write has been sent before its node could know about the transaction.
                OpenTransaction writer = await BeginAsync(cluster, 1);
                ReadOnlyMemory<byte> reply = await At(cluster, 1).ProposeBytesAsync(At(cluster, 1).Local.Commands.Write(new Sql("DELETE FROM t")));
                Assert.Equal(RejectionKind.Busy, Reply.ReadRejection(reply.Span)?.Kind);
                Run(writer, "INSERT INTO t VALUES (?1)", "secret");
                await writer.CommitAsync(blocks: false, default);

                var admin = new Operator(cluster);
                string[] log = (await admin.RunAsync(1, "machine", "log", "db")).Out.Trim().Split(Environment.NewLine);
                Assert.Equal(2, log.Length);
                Assert.Matches("""  \$commit \[\[\["INSERT INTO t VALUES \(\?1\)",-?\d+,\[\],"secret"\]\]\]  -> 1$""", log[1]);
                Assert.DoesNotContain("secret", await admin.GetAsync(1, "/ui/services"), StringComparison.Ordinal);
                await admin.UntilMetricAsync(1, """^dengine_requests_total\{.*machine_command.*outcome="ok"\} 4$""");
                Assert.DoesNotMatch("""machine_command.*outcome="invalid_request"\} [1-9]""", await admin.GetAsync(1, "/metrics"));
            }

            Session changes = await Session.Run("backup", "log", "--from", archive.FullName);
            string[] commands = [.. changes.Out.Split(Environment.NewLine).Where(line => line.Contains("\tcommand\t", StringComparison.Ordinal))];
            Assert.Contains("a commit of transactions for db", Assert.Single(commands, line => !line.Contains("$migrate", StringComparison.Ordinal)));
        }
        finally
        {
            archive.Delete(recursive: true);
        }
    }

    private static async Task<EmbeddedTestCluster> StartAsync(int nodes, string? archive = null)
    {
        EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(nodes, Operator.Services(() => new Patient()), options =>
        {
            if (archive is not null) options.Backup.To = archive;
        });
        await At(cluster, 1).MigrateAsync();
        return cluster;
    }

    private static IReplicated<Patient> At(EmbeddedTestCluster cluster, uint node) => cluster[node].StateMachine<Patient>();

    private static ValueTask<OpenTransaction> BeginAsync(EmbeddedTestCluster cluster, uint node) =>
        OpenTransaction.BeginAsync(At(cluster, node), Waiting.Limit, blocks: false, default);

    private static void Run(OpenTransaction transaction, string sql, params object?[] values) => transaction.Execute(sql, values, new(), null, default);

    private static async Task<string> ShowAsync(Operator admin, uint node) => (await admin.RunAsync(node, "machine", "show", "db")).Out;

    private static async Task UntilShownAsync(Operator admin, uint node, string text)
    {
        string shown = "";
        await Waiting.UntilAsync(async () => (shown = await ShowAsync(admin, node)).Contains(text, StringComparison.Ordinal), () => shown);
    }

    /// <summary>A database at version 2, whose transactions may be idle while a test inspects them.</summary>
    private sealed class Patient : AnySql
    {
        public Patient()
            : base(Schema, "") => Files.Lock.IdleLimit = TimeSpan.MaxValue;
    }
}
