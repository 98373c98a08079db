using Microsoft.Data.Sqlite;

namespace DEngine.Bench.Library.Nodes;

/// <summary>Microsoft.Data.Sqlite on one unreplicated file. Lookups use its connection pool, and inserts take turns on one connection.</summary>
internal sealed class PlainSqliteNode : ICounterNode
{
    private readonly SqliteConnection _writer;
    private readonly SqliteCommand _insert;
    private readonly SemaphoreSlim _turn = new(1);

    public PlainSqliteNode(NodeSetup setup)
    {
        string path = Path.Combine(Directory.CreateDirectory(setup.Directory).FullName, "plain.db");
        _writer = new SqliteConnection(new SqliteConnectionStringBuilder { DataSource = path }.ToString());
        _writer.Open();
        using (var create = new SqliteCommand($"PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; {ItemsSql.Schema}", _writer)) create.ExecuteNonQuery();
        _insert = new SqliteCommand(ItemsSql.Insert, _writer) { Parameters = { new SqliteParameter("?1", ItemsSql.Note) } };
    }

    public bool IsLeader => true;

    public long Applied => ItemsSql.CountInserts(_writer);

    public async Task ProposeAsync(TimedCaller caller)
    {
        while (caller.Next())
        {
            // Like the requests of a server, the callers take turns on the thread pool.
            await Task.Yield();
            if (caller.Sql != SqlOperation.Insert)
            {
                Find();
                continue;
            }

            await _turn.WaitAsync();
            try
            {
                await _insert.ExecuteScalarAsync();
            }
            finally
            {
                _turn.Release();
            }
        }
    }

    public Task HandOverAsync() => Task.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        await _insert.DisposeAsync();
        await _writer.DisposeAsync();
        _turn.Dispose();
        SqliteConnection.ClearAllPools();
    }

    private void Find()
    {
        using var connection = new SqliteConnection(_writer.ConnectionString);
        connection.Open();
        ItemsSql.Find(connection);
    }
}
