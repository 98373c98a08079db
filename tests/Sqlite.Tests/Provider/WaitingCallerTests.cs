using System.Data;
using System.Data.Common;
using Dapper;
using DEngine.Engine;
using static DEngine.Sqlite.Tests.Provider.ProviderCluster;

namespace DEngine.Sqlite.Tests.Provider;

/// <summary>These tests fill the budget of the whole process, so they run alone.</summary>
[CollectionDefinition(nameof(WaitingCallerTests), DisableParallelization = true)]
[Collection(nameof(WaitingCallerTests))]
public sealed class WaitingCallerTests
{
    private const string Schema = "CREATE TABLE t (id INTEGER PRIMARY KEY)", Rows = "SELECT group_concat(id) FROM t";

    [Fact]
    public async Task Excess_writers_are_rejected_while_the_open_transaction_and_queries_continue()
    {
        await using ProviderCluster cluster = await StartAsync(Schema);
        (DEngineConnection holder, DEngineConnection other) = (cluster.Open(), cluster.Open());
        await using DbTransaction transaction = await holder.BeginTransactionAsync();
        using (Fill(CallersOf(holder).Writes))
        {
            await Assert.ThrowsAsync<OverloadedException>(() => other.ExecuteAsync("INSERT INTO t VALUES (7)"));
            Assert.Throws<OverloadedException>(() => other.ExecuteScalar("INSERT INTO t VALUES (8) RETURNING id"));
            Assert.Throws<OverloadedException>(other.BeginTransaction);
            await holder.ExecuteAsync("INSERT INTO t VALUES (1)");
            await transaction.CommitAsync();
            Assert.Equal("1", other.ExecuteScalar<string>(Rows));
        }

        await other.ExecuteAsync("INSERT INTO t VALUES (2)");
        Assert.Equal("1,2", other.ExecuteScalar<string>(Rows));
    }

    [Fact]
    public async Task Excess_queries_are_rejected_while_queries_in_a_transaction_continue()
    {
        await using ProviderCluster cluster = await StartAsync(Schema);
        (DEngineConnection writer, DEngineConnection reader) = (cluster.Open(), cluster.Open());
        using DEngineTransaction snapshot = reader.BeginTransaction(IsolationLevel.Snapshot);
        using (Fill(CallersOf(writer).Queries(Consistency.Linearizable)))
        {
            await Assert.ThrowsAsync<OverloadedException>(() => writer.ExecuteScalarAsync(Rows));
            using DEngineTransaction transaction = writer.BeginTransaction();
            Assert.Equal("1", writer.ExecuteScalar<string>($"INSERT INTO t VALUES (1); {Rows}"));
            transaction.Commit();
            Assert.Equal(0, reader.ExecuteScalar<int>("SELECT count(*) FROM t"));
        }

        Assert.Equal("1", writer.ExecuteScalar<string>(Rows));
    }

    [Fact]
    public async Task A_stalled_database_rejects_typed_callers_while_eventual_queries_and_other_databases_continue()
    {
        EngineServices services = AnySql.Services(() => new AnySql(Schema));
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(1, services);
        await using ProviderCluster others = await StartAsync(Schema);
        IReplicated<AnySql> database = cluster[1].StateMachine<AnySql>();
        await database.SendAsync(new Sql("INSERT INTO t VALUES (1)"));
        WaitingCallers callers = database.Local.Files.Callers;
        using (Fill(callers.Writes))
        using (Fill(callers.Queries(Consistency.Linearizable)))
        {
            await Assert.ThrowsAsync<OverloadedException>(async () => await database.SendAsync(new Sql("DELETE FROM t")));
            await Assert.ThrowsAsync<OverloadedException>(async () => await database.QueryAsync(db => AnySql.Read(db, Rows)));
            string[] rows = await Task.WhenAll(
                Enumerable.Range(0, 50).Select(_ => database.QueryAsync(db => AnySql.Read(db, Rows), Consistency.Eventual).AsTask()));
            Assert.All(rows, row => Assert.Equal("1", row));
            Assert.Equal(50, (await Task.WhenAll(Enumerable.Range(0, 50).Select(_ => others.Open().ExecuteAsync("INSERT INTO t DEFAULT VALUES")))).Sum());
        }

        Assert.Equal("1", await database.SendAsync(new Sql(Rows)));
    }

    private static WaitingCallers CallersOf(DEngineConnection connection) => connection.Local.Client.Database.Local.Files.Callers;

    /// <summary>Adds ever smaller callers until the queue rejects even the smallest.</summary>
    private static Crowd Fill(CallerQueue queue)
    {
        var crowd = new Crowd();
        for (long bytes = MemoryPlan.HeapBytes / 64; bytes > 0;)
        {
            if (Record.Exception(() => crowd.Add(queue.Enter(bytes))) is OverloadedException) bytes /= 2;
            Assert.InRange(crowd.Count, 1, 100);
        }

        return crowd;
    }

    private sealed class Crowd : List<CallerQueue.Admission>, IDisposable
    {
        public void Dispose() => ForEach(caller => caller.Dispose());
    }
}
