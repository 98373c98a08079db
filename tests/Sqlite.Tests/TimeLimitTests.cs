using System.Text.RegularExpressions;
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
    public async Task A_statement_that_never_ends_halts_only_the_database_until_it_is_skipped()
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(3, AnySql.Services(() => new Limited(Short, Long)));
        EmbeddedEngine engine = await cluster.WaitForLeaderAsync();
        IReplicated<Limited> database = engine.StateMachine<Limited>();
        await database.SendAsync(new Sql("INSERT INTO folders VALUES (3, NULL)"));
        DEngineException halt = await Assert.ThrowsAnyAsync<DEngineException>(
            async () => await database.SendAsync(new Sql($"DELETE FROM folders WHERE id = 3; {Endless}")));
        Assert.Contains("CommandTimeout", halt.Message);
        await engine.Client.PutAsync("store", "runs");

        long entry = long.Parse(Regex.Match(halt.Message, @"machine skip db (\d+)").Groups[1].Value, null);
        await Waiting.UntilAsync(async () => await Record.ExceptionAsync(async () => await engine.SkipCommandAsync("db", entry)) is null);
        foreach (uint node in (uint[])[1, 2, 3])
        {
            await Waiting.UntilAsync(async () => await Record.ExceptionAsync(async () =>
                Assert.Equal("1;2;3", await cluster[node].StateMachine<Limited>().QueryAsync(db => AnySql.Read(db, "SELECT id FROM folders")))) is null);
        }
    }

    [Fact]
    public void A_handler_that_loops_over_short_statements_and_catches_the_error_is_stopped()
    {
        using var replica = new Replica(new Limited(Short, Long));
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
