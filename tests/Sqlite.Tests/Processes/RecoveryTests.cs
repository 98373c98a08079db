using DEngine.Server.Tests.Processes;
using Microsoft.Data.Sqlite;
using static DEngine.Tests.Shared.ApplicationProcesses;

namespace DEngine.Sqlite.Tests.Processes;

/// <summary>Every acknowledged row survives each failure, on real processes of examples/sqlite.</summary>
public sealed class RecoveryTests : IDisposable
{
    private readonly ShopProcesses _shop = new();

    public void Dispose() => _shop.Dispose();

    [Fact]
    public async Task Rows_survive_killing_all_nodes_under_load()
    {
        await _shop.OpenAsync();
        await _shop.UnderLoadAsync(async () =>
        {
            for (int round = 0; round < TestSize.Of(1, 5); round++)
            {
                await _shop.UntilMoreOrdersAsync(30);
                await Task.WhenAll(Nodes.Select(node => _shop[node].KillAsync()));
                foreach (int node in Nodes) _shop.Start(node);
            }

            await _shop.UntilMoreOrdersAsync(30);
        });
        await _shop.AssertAllRowsAsync();
    }

    [Fact]
    [Trait("Size", "Long")]
    public async Task Rows_survive_a_wiped_node()
    {
        await _shop.OpenAsync();
        int node = await _shop.LeaderAsync();
        await _shop[node].KillAsync();
        Directory.Delete(_shop.DataOf(node), recursive: true);
        _shop.Start(node);
        await _shop.CommandLineAsync("replace", $"{node}", "--endpoints", _shop.EndpointOf(await _shop.LeaderAsync()));
        await _shop.PlaceAsync(10, at: node);
        await _shop.AssertAllRowsAsync();
    }

    [Theory]
    [InlineData("zeroed")]
    [InlineData("deleted")]
    [InlineData("changed")]
    [Trait("Size", "Long")]
    public async Task Rows_survive_a_corrupted_database(string corruption)
    {
        await _shop.OpenAsync();
        int node = await _shop.FollowerAsync();
        await _shop.AssertAllRowsAsync();
        await _shop[node].KillAsync();
        foreach (string database in Directory.GetFiles(_shop.DataOf(node), "database.db", SearchOption.AllDirectories))
        {
            if (corruption == "deleted")
            {
                File.Delete(database);
                continue;
            }

            using (SqliteConnection connection = Connections.Open(database, SqliteOpenMode.ReadWrite))
                connection.Run("UPDATE orders SET note = 'changed' WHERE id = 1; PRAGMA wal_checkpoint(TRUNCATE)");
            if (corruption == "zeroed") await File.WriteAllBytesAsync(database, new byte[new FileInfo(database).Length]);
        }

        // SQLite does not detect a changed value, so only the replica comparison finds it.
        _shop.Start(node);
        await _shop.UnderLoadAsync(() => Waiting.UntilAsync(async () =>
            (await _shop.QueryAsync(node, "SELECT * FROM orders WHERE note = 'changed'")).Length == 0));
        await _shop.AssertAllRowsAsync();
    }

    [SmallDiskFact]
    [Trait("Size", "Long")]
    public async Task Rows_survive_a_full_disk()
    {
        var disk = new SmallDisk(_shop.RootOf(3), megabytes: 128);
        _shop.Start(3, around: disk.Around());
        await _shop.OpenAsync();
        await _shop.AssertAllRowsAsync();
        if (await _shop.LeaderAsync() == 3) await _shop.CommandLineAsync("transfer", "1", "--endpoints", _shop.EndpointOf(3));

        // The Raft log has preallocated space, so the database is the first to run out.
        disk.Fill(_shop[3], leftBytes: 0);
        Task placing = _shop.PlaceAsync(20, at: 1, noteBytes: 16_000);
        await _shop[3].UntilOutputContainsAsync("The disk that holds the database");
        disk.FreeUpSpace(_shop[3]);
        await placing;
        await _shop.PlaceAsync(10, at: 3);
        await _shop.AssertAllRowsAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Size", "Long")]
    public async Task Rows_survive_a_lost_majority(bool isLogCorrupted)
    {
        await _shop.OpenAsync();

        // A salvage finds the database through a checkpoint. A follower may have only a snapshot from the leader, which lacks the last orders.
        int survivor = await (isLogCorrupted ? _shop.LeaderAsync() : _shop.FollowerAsync());
        string directory = _shop.DataOf(survivor);
        await _shop.UnderLoadAsync(() => Waiting.UntilAsync(() => Directory.GetFiles(directory, "*.snap").Length > 0));
        await _shop.PlaceAsync(3, at: survivor);
        await _shop.AssertAllRowsAsync();
        await Task.WhenAll(Nodes.Select(node => _shop[node].KillAsync()));

        if (isLogCorrupted)
        {
            foreach (string segment in Directory.GetFiles(directory, "wal-*")) await File.WriteAllTextAsync(segment, new string('x', 10_000));
        }

        foreach (int node in Nodes.Except([survivor])) Directory.Delete(_shop.DataOf(node), recursive: true);
        _shop.Founder = survivor;
        string[] recover = [Path.Combine(AppContext.BaseDirectory, "replicated-sqlite"), "--config", _shop.Configure(survivor), "dengine-recover", "--yes"];
        using (RealNode command = RealNode.Run(isLogCorrupted ? [.. recover, "--salvage"] : recover))
            Assert.True(await command.WaitForExitAsync() == (isLogCorrupted ? 1 : 0), command.Output);
        foreach (int node in Nodes) _shop.Start(node);
        await _shop.PlaceAsync(10, at: survivor);
        await _shop.AssertAllRowsAsync();
    }

    [Fact]
    [Trait("Size", "Long")]
    public async Task Rows_survive_a_migration_that_is_rolled_out_node_by_node()
    {
        const string Program = "DEngine.Sqlite.Tests";
        await _shop.OpenAsync();
        await _shop.UnderLoadAsync(async () =>
        {
            foreach (int node in Nodes)
            {
                await _shop[node].TerminateAsync();
                _shop.Start(node, Program);
                Assert.Equal(1, (await _shop.QueryAsync(node, "PRAGMA user_version"))[0][0].GetInt32());
            }

            await _shop.CommandLineAsync("machine", "raise", "shop", "--endpoints", _shop.EndpointOf(1));
            await _shop.UntilMoreOrdersAsync(30);
        });

        // A replaced node gets the full-text index from a snapshot.
        int wiped = await _shop.FollowerAsync();
        await _shop[wiped].KillAsync();
        Directory.Delete(_shop.DataOf(wiped), recursive: true);
        _shop.Start(wiped, Program);
        await _shop.CommandLineAsync("replace", $"{wiped}", "--endpoints", _shop.EndpointOf(await _shop.LeaderAsync()));
        await _shop.AssertAllRowsAsync();
        foreach (int node in Nodes) Assert.Empty(await _shop.QueryAsync(node, "SELECT id FROM orders EXCEPT SELECT rowid FROM search('attempt')"));
    }

    [Fact]
    [Trait("Size", "Long")]
    public async Task A_point_in_time_restore_has_exactly_the_rows_of_that_point()
    {
        _shop.Settings = $"[backup]\nto = '{_shop.PathOf("archive")}'\ninterval_secs = 1";
        await _shop.OpenAsync();

        // The archive reaches back only to its first full backup.
        await _shop.CommandLineAsync("snapshot", "save", _shop.PathOf("probe.snap"), "--from", _shop.PathOf("archive"));
        await _shop.PlaceAsync(10, at: 1);
        await using DEngineClient client = DEngineClient.Connect(_shop.EndpointOf(1));
        long revision = await client.PutAsync("marker", "the restore point");
        int rows = (await _shop.QueryAsync(1, "SELECT id FROM orders")).Length;
        long[] before = [.. _shop.Acknowledged.Keys];
        await _shop.PlaceAsync(30, at: 3);
        await _shop.CommandLineAsync("snapshot", "save", _shop.PathOf("point.snap"), "--from", _shop.PathOf("archive"), "--revision", $"{revision}");
        await Task.WhenAll(Nodes.Select(node => _shop[node].KillAsync()));

        _shop.Settings = "";
        foreach (int node in Nodes)
        {
            Directory.Delete(_shop.DataOf(node), recursive: true);
            await _shop.CommandLineAsync(
                "snapshot", "restore", "--from", _shop.PathOf("archive"), "--revision", $"{revision}", "--config", _shop.Configure(node));
        }

        foreach (int node in Nodes) _shop.Start(node);
        foreach (long later in _shop.Acknowledged.Keys.Except(before)) _shop.Acknowledged.TryRemove(later, out _);
        await _shop.AssertAllRowsAsync();
        Assert.Equal(rows, (await _shop.QueryAsync(2, "SELECT id FROM orders")).Length);
    }
}
