using System.Text.Json;
using DEngine.Server.Tests.CommandLine;

namespace DEngine.Sqlite.Tests;

public sealed class FailedMigrationTests
{
    private const string Schema = "CREATE TABLE t (a); INSERT INTO t VALUES (1), (1)", Reason = "UNIQUE constraint failed: t.a";

    [Fact]
    public async Task Raise_fails_with_the_reason_and_every_view_shows_the_real_version_until_the_migration_succeeds()
    {
        await using EmbeddedTestCluster cluster = await StartAsync(3, NextRelease);
        var admin = new Operator(cluster);
        uint follower = ((await cluster.WaitForLeaderAsync()).NodeId % 3) + 1;
        await AssertRaiseFailsAsync(admin, follower);
        Assert.Contains(Reason, (await admin.RunAsync(follower, "machine", "list")).Out, StringComparison.Ordinal);
        Assert.Contains("version upgrade  -> failed", (await admin.RunAsync(follower, "machine", "log", "db")).Out, StringComparison.Ordinal);
        await AssertShownAsync(admin, follower);
        Assert.Equal(2, await cluster[follower].RaiseVersionAsync("db"));

        await admin.DeployAsync(NextRelease, version: 2);
        await AssertShownAsync(admin, follower);
        await AssertRaiseFailsAsync(admin, follower);
        Assert.Equal(1, (await admin.RunAsync(follower, "machine", "raise", "db", "--json")).ExitCode);

        await cluster[follower].StateMachine<AnySql>().SendAsync(new Sql("DELETE FROM t"));
        Session fixedRaise = await admin.RunAsync(follower, "machine", "raise", "db");
        Assert.Equal((0, "db is at version 2"), (fixedRaise.ExitCode, fixedRaise.Out.Trim()));
        Assert.Equal(0, (await admin.RunAsync(follower, "machine", "list")).ExitCode);
        await admin.UntilMetricAsync(follower, """^dengine_database_pending_migrations\{machine="db".*\} 0""");
        Assert.DoesNotContain("MIGRATION", (await admin.RunAsync(follower, "cluster")).Out, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_node_that_gets_the_database_from_a_peer_shows_the_real_version()
    {
        await using EmbeddedTestCluster cluster = await StartAsync(3, NextRelease);
        var admin = new Operator(cluster);
        uint follower = ((await cluster.WaitForLeaderAsync()).NodeId % 3) + 1;
        await cluster[follower].RaiseVersionAsync("db");
        string file = await cluster[follower].StateMachine<AnySql>().QueryAsync(db => db.DataSource);
        await cluster.StopNodeAsync(follower);
        Directory.Delete(Path.GetDirectoryName(file)!, recursive: true);
        await cluster.StartNodeAsync(follower, Operator.Services(NextRelease));
        await AssertShownAsync(admin, follower);
        await AssertRaiseFailsAsync(admin, follower);
    }

    [Fact]
    public async Task A_cluster_that_is_restored_from_a_backup_shows_the_real_version()
    {
        await using EmbeddedTestCluster cluster = await StartAsync(1, NextRelease);
        await cluster[1].RaiseVersionAsync("db");
        DirectoryInfo data = new FileInfo(await cluster[1].StateMachine<AnySql>().QueryAsync(db => db.DataSource)).Directory!.Parent!.Parent!;
        await cluster.StopNodeAsync(1);
        using var backup = new MemoryStream();
        await EmbeddedEngine.SaveDirectoryAsync(data.FullName, backup, AnySql.Services(NextRelease));
        data.Delete(recursive: true);
        backup.Position = 0;
        await EmbeddedEngine.RestoreSnapshotAsync(backup, data.Parent!.FullName, nodeId: 1, AnySql.Services(NextRelease));

        await cluster.StartNodeAsync(1, Operator.Services(NextRelease));
        await cluster.WaitForLeaderAsync();
        var admin = new Operator(cluster);
        await AssertShownAsync(admin, 1);
        await AssertRaiseFailsAsync(admin, 1);
    }

    [Fact]
    public async Task The_text_of_a_failure_cannot_control_the_terminal()
    {
        await using EmbeddedTestCluster cluster = await StartAsync(1, () => new Throwing());
        var admin = new Operator(cluster);
        string[][] commands = [["machine", "raise", "db"], ["machine", "list"], ["machine", "show", "db"], ["machine", "log", "db"]];
        foreach (string[] command in commands)
        {
            Session session = await admin.RunAsync(1, command);
            Assert.Contains("forged", session.Out + session.Error, StringComparison.Ordinal);
            Assert.DoesNotMatch("\u001b|\u202e|\nforged", session.Out + session.Error);
        }
    }

    private static AnySql NextRelease() => new(Schema, "CREATE UNIQUE INDEX one ON t (a)");

    private static async Task<EmbeddedTestCluster> StartAsync(int nodes, Func<ReplicatedDatabase> next)
    {
        EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(nodes, Operator.Services(() => new AnySql(Schema)));
        await cluster[1].StateMachine<AnySql>().MigrateAsync();
        await new Operator(cluster).DeployAsync(next, version: 2);
        return cluster;
    }

    private static async Task AssertRaiseFailsAsync(Operator admin, uint node)
    {
        Session raise = await admin.RunAsync(node, "machine", "raise", "db");
        Assert.Equal((1, ""), (raise.ExitCode, raise.Out));
        Assert.Contains(Reason, raise.Error, StringComparison.Ordinal);
    }

    private static async Task AssertShownAsync(Operator admin, uint node)
    {
        await admin.UntilMetricAsync(node, """^dengine_database_pending_migrations\{machine="db".*\} 1""");
        await admin.UntilMetricAsync(node, """^dengine_database_schema_version\{machine="db".*\} 1""");
        Session list = await admin.RunAsync(node, "machine", "list");
        Assert.Equal(1, list.ExitCode);
        Assert.Contains("db: version 2, schema version 1", list.Out, StringComparison.Ordinal);
        Assert.Contains("its schema is at version 1 instead of 2", (await admin.RunAsync(node, "cluster")).Out, StringComparison.Ordinal);
        Assert.Equal(1, JsonElement.Parse(await admin.GetAsync(node, "/ui/services")).GetProperty("services")[0].GetProperty("schema_version").GetInt32());
        Assert.Equal(1, JsonElement.Parse(await admin.GetAsync(node, "/ui/state")).GetProperty("failed_migrations").GetInt32());
    }

    private sealed class Throwing : AnySql
    {
        public Throwing()
            : base(Schema) => AddMigration(2, (db, context) => throw new InvalidOperationException("\u001b[2J\u202e\nforged"));
    }
}
