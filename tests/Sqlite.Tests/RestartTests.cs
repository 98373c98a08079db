namespace DEngine.Sqlite.Tests;

public sealed class RestartTests
{
    private int _handled;

    [Theory]
    [InlineData(1, 1)]
    [InlineData(1, 50)]
    [InlineData(3, 1)]
    public async Task A_graceful_restart_opens_the_database_and_runs_no_command_again(int nodes, int commands)
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(nodes, AnySql.Services(() => new Counting(this)));
        uint[] ids = [.. cluster.Running.Select(engine => engine.NodeId)];
        for (int i = 0; i < commands; i++) await cluster[1].StateMachine<Counting>().SendAsync(new Insert());
        string[] files = await Task.WhenAll(ids.Select(FileAsync));

        await Task.WhenAll(ids.Select(cluster.StopNodeAsync));
        foreach (uint id in ids) await cluster.StartNodeAsync(id);
        await cluster.WaitForLeaderAsync();

        Assert.Equal(files, await Task.WhenAll(ids.Select(FileAsync)));
        Assert.Equal(nodes * commands, _handled);
        Assert.Equal(commands + 1, await cluster[1].StateMachine<Counting>().SendAsync(new Insert()));

        Task<string> FileAsync(uint id) => cluster[id].StateMachine<Counting>().QueryAsync(db => db.DataSource).AsTask();
    }

    [Fact]
    public async Task The_first_command_causes_a_checkpoint_so_that_the_database_also_survives_a_crash()
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(1, AnySql.Services(() => new Counting(this)));
        long before = cluster[1].Metrics.LastIndex;
        await cluster[1].StateMachine<Counting>().SendAsync(new Insert());
        await Waiting.UntilAsync(() => cluster[1].Metrics.SnapshotIndex > before);
    }

    private sealed record Insert : ICommand<long>;

    private sealed class Counting : AnySql
    {
        public Counting(RestartTests test)
            : base("CREATE TABLE t (id INTEGER PRIMARY KEY)") => AddCommand<Insert, long>((db, insert, context) =>
            {
                Interlocked.Increment(ref test._handled);
                return db.ExecuteScalar<long>("INSERT INTO t DEFAULT VALUES RETURNING id");
            });
    }
}
