using DEngine.Server.Tests.Processes;
using DEngine.Sqlite.Tests.Provider;

namespace DEngine.Sqlite.Tests.Processes;

/// <summary>A real process has 1 MiB for SQLite's temporary files, and no temporary directory for .NET.</summary>
public sealed class TemporaryDirectoryTests : IDisposable
{
    private const string Orders = "(id INTEGER PRIMARY KEY AUTOINCREMENT, sku TEXT NOT NULL, count INTEGER NOT NULL, placed_at TEXT, note TEXT)";

    private readonly ShopProcesses _shop = new() { Founder = 1 };

    public void Dispose() => _shop.Dispose();

    /// <summary>The notes have 20 MB, so sorting them does not fit in SQLite's cache.</summary>
    [SmallDiskFact]
    public async Task An_import_a_rebuild_an_update_an_index_and_a_sort_need_only_the_data_volume()
    {
        string file = _shop.PathOf("shop.db"), temporary = Directory.CreateDirectory(_shop.PathOf("temporary")).FullName;
        ProviderCluster.OpenPlain($"""
            CREATE TABLE products (sku TEXT PRIMARY KEY, stock INTEGER); CREATE TABLE orders {Orders};
            WITH n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 25000) INSERT INTO orders SELECT i, 'tea', 1, '', hex(randomblob(400)) FROM n;
            CREATE INDEX orders_by_sku ON orders (sku); CREATE INDEX by_note ON orders (note)
            """, file).Dispose();
        string[] around = [.. new SmallDisk(temporary, megabytes: 1).Around(), "env", $"SQLITE_TMPDIR={temporary}", $"TMPDIR={temporary}/missing"];
        _shop.Start(1, around: [.. around, $"import={file}"]);
        Assert.Equal(25_000, (await _shop.QueryAsync(1, "SELECT count(DISTINCT lower(note)) FROM orders"))[0][0].GetInt32());

        await File.WriteAllTextAsync(_shop.PathOf("migration.sql"), $"""
            CREATE TABLE next {Orders}; INSERT INTO next SELECT * FROM orders; DROP TABLE orders; ALTER TABLE next RENAME TO orders;
            UPDATE orders SET count = 2; CREATE INDEX by_note ON orders (note)
            """);
        _shop.Start(1, "DEngine.Sqlite.Tests", around);
        await _shop.CommandLineAsync("machine", "raise", "shop", "--endpoints", _shop.EndpointOf(1));
        Assert.Equal(50_000, (await _shop.QueryAsync(1, "SELECT sum(count) FROM orders"))[0][0].GetInt32());
    }
}
