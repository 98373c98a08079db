using DEngine.Protocol.Identity;

namespace DEngine.Sqlite.Tests;

public sealed class TimeLimitTests
{
    private const string Schema = "CREATE TABLE folders (id INTEGER PRIMARY KEY, parent); INSERT INTO folders VALUES (1, 2), (2, 1)";

    private const string Endless = """
        WITH RECURSIVE below(id) AS (SELECT 1 UNION ALL SELECT folders.id FROM folders JOIN below ON parent = below.id) DELETE FROM folders WHERE id IN below
        """;

    private static readonly TimeSpan Short = TimeSpan.FromMilliseconds(300), Long = TimeSpan.FromHours(1);

    [Fact]
    public async Task A_statement_that_never_ends_is_canceled_and_the_database_resumes_without_an_operator()
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(3, AnySql.Services(() => new Limited(10 * Short, Long)));
        IReplicated<Limited> database = (await cluster.WaitForLeaderAsync()).StateMachine<Limited>();
        await database.SendAsync(new Sql("INSERT INTO folders VALUES (3, NULL)"));
        foreach (EmbeddedEngine engine in cluster.Running)
            await Waiting.UntilAsync(async () => (await engine.GetStateMachinesAsync())[0].Members.All(member => member.Version == 1));

        SqlCommandException canceled = await Assert.ThrowsAsync<SqlCommandException>(
            async () => await database.SendAsync(new Sql($"DELETE FROM folders WHERE id = 3; {Endless}")));
        Assert.Contains("Nothing was written", canceled.Message, StringComparison.Ordinal);
        foreach (EmbeddedEngine engine in cluster.Running)
            Assert.Equal("1;2;3", await engine.StateMachine<Limited>().QueryAsync(db => AnySql.Read(db, "SELECT id FROM folders")));
    }

    [Fact]
    public async Task A_canceled_migration_runs_again_only_when_an_operator_allows_it()
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(1, Operator.Services(() => new AnySql(Schema)));
        await cluster[1].StateMachine<AnySql>().MigrateAsync();
        var admin = new Operator(cluster);
        await admin.DeployAsync(() => new Limited(Long, Short), version: 2);
        Assert.Equal(1, (await admin.RunAsync(1, "machine", "raise", "db")).ExitCode);
        await Waiting.UntilAsync(async () => (await admin.RunAsync(1, "machine", "list")).Out.Contains("or was skipped", StringComparison.Ordinal));

        await admin.DeployAsync(() => new AnySql(Schema, ""), version: 2);
        await cluster[1].RaiseVersionAsync("db");
        SqlCommandException barred = await Assert.ThrowsAsync<SqlCommandException>(async () => await cluster[1].StateMachine<AnySql>().MigrateAsync());
        Assert.Contains("dengine machine raise", barred.Message, StringComparison.Ordinal);
        Assert.Equal(0, (await admin.RunAsync(1, "machine", "raise", "db")).ExitCode);
        Assert.Equal(2, await cluster[1].StateMachine<AnySql>().MigrateAsync());
    }

    [Fact]
    public void Before_the_upgrade_a_handler_that_loops_over_short_statements_and_catches_the_error_is_stopped()
    {
        using var replica = new Replica(new Limited(Short, Long)) { Level = FeatureLevel.Sixth };
        Assert.Throws<TimeoutException>(() => replica.Send(new WalkToRoot()));
    }

    [Fact]
    public void A_migration_has_its_own_limit()
    {
        using var replica = new Replica(new Limited(Long, 5 * Short));
        replica.Run("SELECT 1");
        Assert.Contains("MigrationTimeout", Assert.Throws<TimeoutException>(replica.Raise).Message);
    }

    [Fact]
    public void A_slow_command_that_the_previous_release_has_applied_is_not_stopped()
    {
        using var replica = new Replica(new Limited(TimeSpan.FromTicks(1), Long)) { Level = FeatureLevel.Fifth };
        Assert.Equal("100000", replica.Run("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 100000) SELECT max(i) FROM n"));
    }

    private sealed record WalkToRoot : ICommand<int>;

    private sealed class Limited : AnySql
    {
        public Limited(TimeSpan commands, TimeSpan migrations)
            : base(commands == Long ? [Schema, Endless] : [Schema])
        {
            (CommandTimeout, MigrationTimeout) = (commands, migrations);
            AddCommand<WalkToRoot, int>((db, _, _) =>
            {
                Record.Exception(() =>
                {
                    for (long id = 1; id != 0;) id = db.ExecuteScalar<long>("SELECT parent FROM folders WHERE id = ?1", id);
                });
                return 0;
            });
        }
    }
}
