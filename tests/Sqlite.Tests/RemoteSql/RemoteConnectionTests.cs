using System.Data;
using System.Data.Common;
using Dapper;
using DEngine.Sqlite.Tests.Provider;
using Microsoft.Data.Sqlite;
using SQLitePCL;
using static DEngine.Sqlite.Tests.Provider.ProviderCluster;

namespace DEngine.Sqlite.Tests.RemoteSql;

public sealed class RemoteConnectionTests
{
    internal const string Schema = "CREATE TABLE notes (id INTEGER PRIMARY KEY, text TEXT UNIQUE)";
    internal const string Numbers = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n)";

    [Fact]
    public async Task Dapper_reads_and_writes_the_values_of_plain_SQLite_and_keeps_the_last_rowid_across_pooled_connections()
    {
        await using ProviderCluster cluster = await StartAsync(Schema);
        cluster.Serve();
        await using var db = new DEngineConnection(cluster.ConnectionString(1) + ",user=nobody,password=hidden");
        Assert.DoesNotContain("hidden", db.ConnectionString, StringComparison.Ordinal);
        Assert.Equal(2, await db.ExecuteAsync("INSERT INTO notes (text) VALUES (@text)", new[] { new { text = "a" }, new { text = "b" } }));
        Assert.Equal(2, await db.ExecuteScalarAsync<int>("SELECT last_insert_rowid()"));
        using (SqlMapper.GridReader results = await db.QueryMultipleAsync("SELECT text FROM notes WHERE 0; SELECT text FROM notes ORDER BY id"))
        {
            Assert.Empty(await results.ReadAsync<string>());
            Assert.Equal(["a", "b"], await results.ReadAsync<string>());
        }

        using SqliteConnection plain = OpenPlain(Schema);
        var values = new { a = long.MinValue, b = -0.1, c = "é😀\0z", d = Array.Empty<byte>(), e = Guid.Empty, f = DateTime.UnixEpoch, g = 1.5m };
        const string Sql = "SELECT @a, @b, @c, @d, @e, @f, @g, NULL, 9e999; SELECT 1 UNION ALL SELECT abs(@a)";
        Assert.Equal(Describe(plain, Sql, values), Describe(cluster.Connect(), Sql, values));
        Assert.Equal(Describe(plain, Sql.Split(';')[0], values), Describe(cluster.Connect(), Sql.Split(';')[0], values));
    }

    [Fact]
    public async Task A_closed_reader_releases_its_state_with_or_without_a_further_command()
    {
        await using ProviderCluster cluster = await StartAsync(Schema);
        cluster.Serve();
        (DEngineConnection db, DEngineConnection local) = (cluster.Connect(), cluster.Open());
        for (int rows = 0; rows < 20; rows++)
        {
            Assert.Equal(rows, await db.ExecuteScalarAsync<int>("SELECT count(*) FROM notes"));
            await local.ExecuteAsync("INSERT INTO notes DEFAULT VALUES");
        }

        await db.QueryAsync("SELECT * FROM notes");
        ReaderSet readers = local.Local.Client.Database.Local.Files.Existing!.Readers;
        Assert.True(readers.PauseQueries(Waiting.Limit, abort: false));
        readers.ResumeQueries();
    }

    [Fact]
    public async Task Rows_stream_from_one_state_and_a_reader_that_has_stopped_delays_nobody()
    {
        await using ProviderCluster cluster = await StartAsync($"{Schema}; {Numbers} INSERT INTO notes SELECT i, i FROM n LIMIT 20000");
        cluster.Serve();
        DEngineConnection db = cluster.Connect();
        using DbDataReader endless = await db.ExecuteReaderAsync($"{Numbers} SELECT i FROM n"), notes = await db.ExecuteReaderAsync("SELECT id FROM notes");
        Assert.True(await endless.ReadAsync());

        Assert.Equal(20_000, await cluster.Connect().ExecuteAsync("DELETE FROM notes"));
        Assert.Equal(20_000, await db.ExecuteScalarAsync<int>("SELECT count(*) FROM notes"));
        Assert.Equal(20_000 * 20_001 / 2, notes.Parse<int>().Sum());
        await db.CloseAsync();
        Assert.Equal(0, await db.ExecuteScalarAsync<int>("SELECT count(*) FROM notes"));
    }

    [Fact]
    public async Task A_canceled_statement_stops_and_its_transaction_continues()
    {
        await using ProviderCluster cluster = await StartAsync(Schema);
        cluster.Serve();
        DEngineConnection db = cluster.Connect();
        await AssertCanceledAsync($"{Numbers} SELECT count(*) FROM n");
        await using (DbTransaction transaction = await db.BeginTransactionAsync())
        {
            await db.ExecuteAsync("INSERT INTO notes (text) VALUES ('kept')");
            await transaction.SaveAsync("before");
            await db.ExecuteAsync("INSERT INTO notes (text) VALUES ('undone')");
            await AssertCanceledAsync($"{Numbers} INSERT INTO notes (text) SELECT count(*) FROM n");
            await transaction.RollbackAsync("before");
            await transaction.CommitAsync();
        }

        Assert.Equal(["kept"], await cluster.Open().QueryAsync<string>("SELECT text FROM notes"));

        async Task AssertCanceledAsync(string sql)
        {
            using var cancellation = new CancellationTokenSource();
            Task running = db.ExecuteScalarAsync(new CommandDefinition(sql, cancellationToken: cancellation.Token));
            await cancellation.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
        }
    }

    [Fact]
    public async Task A_snapshot_transaction_takes_no_lock_and_closing_a_connection_rolls_back()
    {
        await using ProviderCluster cluster = await StartAsync(Schema);
        cluster.Serve();
        DEngineConnection reader = cluster.Connect(), writer = cluster.Connect();
        await using DbTransaction snapshot = await reader.BeginTransactionAsync(IsolationLevel.Snapshot);
        await writer.ExecuteAsync("BEGIN; INSERT INTO notes (text) VALUES ('lost')");
        await writer.CloseAsync();
        await writer.ExecuteAsync("INSERT INTO notes (text) VALUES ('saved')");

        Assert.Empty(await reader.QueryAsync<string>("SELECT text FROM notes"));
        Assert.Equal(raw.SQLITE_READONLY, (await Assert.ThrowsAsync<SqliteException>(() => reader.ExecuteAsync("DELETE FROM notes"))).SqliteErrorCode);
        await snapshot.CommitAsync();
        Assert.Equal(["saved"], await reader.QueryAsync<string>("SELECT text FROM notes"));
    }

    [Fact]
    public async Task When_its_node_stops_a_connection_moves_on_but_a_transaction_or_a_reader_fails()
    {
        await using ProviderCluster cluster = await StartAsync(Schema, count: 3);
        cluster.Serve();
        await using DEngineDataSource source = DEngineDataSource.Create(cluster.ConnectionString(1, 2, 3));
        await using DEngineConnection idle = source.OpenConnection(), writing = source.OpenConnection(), reading = source.OpenConnection();
        using DbDataReader rows = await reading.ExecuteReaderAsync($"{Numbers} SELECT i FROM n");
        await using DbTransaction transaction = await writing.BeginTransactionAsync();
        await writing.ExecuteAsync("INSERT INTO notes (text) VALUES ('first half')");
        await cluster.Nodes.StopNodeAsync(1);

        Assert.Throws<NotReadyException>(() => rows.Parse<long>().Count());
        foreach (Action rest in (Action[])[() => writing.Execute("INSERT INTO notes (text) VALUES ('second half')"), transaction.Commit])
            Assert.Equal(raw.SQLITE_BUSY, Assert.Throws<SqliteException>(rest).SqliteErrorCode);
        await transaction.RollbackAsync();
        await idle.ExecuteAsync("INSERT INTO notes (text) VALUES ('moved')");
        Assert.Equal(["moved"], await writing.QueryAsync<string>("SELECT text FROM notes"));
    }

    [Fact]
    public async Task A_wrong_connection_string_gets_an_error_that_names_the_cause()
    {
        await using ProviderCluster cluster = await StartAsync(Schema);
        cluster.Serve();
        Assert.Contains("database=NAME", Assert.Throws<ArgumentException>(() => new DEngineConnection("localhost:1")).Message, StringComparison.Ordinal);
        Assert.Equal(ErrorCodes.NotFound, Assert.Throws<InvalidRequestException>(() => cluster.Connect(options: ";Database=other")).Code);
        Assert.Contains(
            "belongs to the cluster", Assert.Throws<NoLeaderException>(() => cluster.Connect(options: ",clusterId=other,requestTimeout=1")).Message,
            StringComparison.Ordinal);
    }
}
