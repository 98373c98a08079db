using DEngine.Server.Tests.CommandLine;

namespace DEngine.Sqlite.Tests;

/// <summary>These clusters have the default timeouts, and their migration takes longer than all of them.</summary>
public sealed class SlowMigrationTests
{
    private const string Schema = "CREATE TABLE t (a); INSERT INTO t VALUES (1), (1)";

    private static readonly TimeSpan MigrationTime = TimeSpan.FromSeconds(TestSize.Of(quick: 11, full: 35));

    private int _slowRuns;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Raising_the_version_and_MigrateAsync_wait_for_a_slow_migration(bool atLeader)
    {
        await using EmbeddedTestCluster cluster = await StartAsync("CREATE INDEX one ON t (a)");
        EmbeddedEngine engine = await NodeAsync(cluster, atLeader);
        Task<int> raise = engine.RaiseVersionAsync("db");
        await Waiting.UntilAsync(() => Volatile.Read(ref _slowRuns) > 0);
        int[] versions = await Task.WhenAll([raise, .. cluster.Running.Select(node => node.StateMachine<AnySql>().MigrateAsync().AsTask())]);
        Assert.All(versions, version => Assert.Equal(2, version));
    }

    [Fact]
    public async Task The_CLI_waits_for_a_slow_migration()
    {
        await using EmbeddedTestCluster cluster = await StartAsync("CREATE INDEX one ON t (a)");
        Session raise = await new Operator(cluster).RunAsync((await NodeAsync(cluster, atLeader: false)).NodeId, "machine", "raise", "db");
        Assert.Equal((0, "db is at version 2", ""), (raise.ExitCode, raise.Out.Trim(), raise.Error));
    }

    [Fact]
    public async Task MigrateAsync_reports_the_failure_of_a_slow_migration_and_runs_it_only_once()
    {
        await using EmbeddedTestCluster cluster = await StartAsync("CREATE UNIQUE INDEX one ON t (a)", isFirstRunSlow: false);
        await cluster[1].RaiseVersionAsync("db");
        EmbeddedEngine engine = await NodeAsync(cluster, atLeader: false);
        SqlCommandException failure = await Assert.ThrowsAsync<SqlCommandException>(async () => await engine.StateMachine<AnySql>().MigrateAsync());
        Assert.Contains("UNIQUE", failure.InnerException!.Message, StringComparison.Ordinal);
        Assert.InRange(_slowRuns, 2, 3);
    }

    [Fact]
    public async Task Nothing_waits_for_a_migration_while_the_majority_is_down()
    {
        await using EmbeddedTestCluster cluster = await StartAsync("");
        EmbeddedEngine left = await NodeAsync(cluster, atLeader: false);
        foreach (EmbeddedEngine other in cluster.Running.Where(engine => engine != left)) await cluster.StopNodeAsync(other.NodeId);
        await Waiting.UntilAsync(async () => (await left.GetStatusAsync()).LeaderId is null);

        Task raise = left.RaiseVersionAsync("db"), migrate = left.StateMachine<AnySql>().MigrateAsync().AsTask();
        await Assert.ThrowsAsync<NoLeaderException>(() => raise.WaitAsync(Waiting.Limit));
        await Assert.ThrowsAsync<NoLeaderException>(() => migrate.WaitAsync(Waiting.Limit));
        Assert.Equal(3, (await new Operator(cluster).RunAsync(left.NodeId, "machine", "raise", "db")).ExitCode);
    }

    private static async Task<EmbeddedEngine> NodeAsync(EmbeddedTestCluster cluster, bool atLeader)
    {
        EmbeddedEngine leader = await cluster.WaitForLeaderAsync();
        return atLeader ? leader : cluster[(leader.NodeId % 3) + 1];
    }

    private async Task<EmbeddedTestCluster> StartAsync(string sql, bool isFirstRunSlow = true)
    {
        EmbeddedTestCluster cluster = await LoggedCluster.StartAsync(3, Operator.Services(() => new AnySql(Schema)));
        await cluster[1].StateMachine<AnySql>().MigrateAsync();
        await new Operator(cluster).DeployAsync(() => new Slow(this, sql, isFirstRunSlow), version: 2);
        return cluster;
    }

    private sealed class Slow : AnySql
    {
        public Slow(SlowMigrationTests test, string sql, bool isSlow)
            : base(Schema) => AddMigration(2, (db, context) =>
            {
                if (isSlow)
                {
                    Interlocked.Increment(ref test._slowRuns);
                    Thread.Sleep(MigrationTime);
                }

                isSlow = true;
                db.Execute(sql);
            });
    }
}
