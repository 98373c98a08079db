using DEngine.Server.Tests.Processes;
using DEngine.Sqlite.Tests.Processes;

namespace DEngine.Sqlite.Tests.Transfer;

public sealed class ExampleImportTests : IDisposable
{
    private readonly ImportFolder _folder = new();
    private readonly ShopProcesses _shop = new();

    public void Dispose()
    {
        _shop.Dispose();
        _folder.Dispose();
    }

    [SmallDiskFact]
    public async Task An_import_that_fills_the_disk_reports_that_the_disk_is_full()
    {
        string source = _folder.Create("""
            CREATE TABLE products (sku, stock);
            CREATE TABLE orders (id INTEGER PRIMARY KEY, sku, count, placed_at, note);
            INSERT INTO orders (note) VALUES (zeroblob(8000000))
            """);
        foreach (int megabytes in (int[])[4, 12])
        {
            using RealNode node = RealNode.Run(
            [
                .. new SmallDisk(_shop.RootOf(1), megabytes).Around(), Path.Combine(AppContext.BaseDirectory, "replicated-sqlite"),
                "--config", _shop.Configure(1), "--import", source,
            ]);
            Assert.Equal(1, await node.WaitForExitAsync());
            await node.UntilOutputContainsAsync("Nothing was imported, because the disk is full");
        }
    }
}
