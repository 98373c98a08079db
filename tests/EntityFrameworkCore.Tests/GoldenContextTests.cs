using DEngine.Golden;
using DEngine.Protocol.Identity;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace DEngine.EntityFrameworkCore.Tests;

/// <summary>The EF Core database that each release since 0.8.0 has stored keeps its rows and migrations (tests/golden/README.md).</summary>
public sealed class GoldenContextTests
{
    public static TheoryData<string> Sets => [.. GoldenArchive.NamesOf("ef-core")];

    [Theory]
    [MemberData(nameof(Sets))]
    public async Task A_killed_node_has_the_same_rows_and_saves_and_migrates_before_and_after_the_upgrade(string set)
    {
        using var golden = new GoldenArchive(set);
        string[] results = await File.ReadAllLinesAsync(golden.PathOf("results.txt"));
        List<string> state = [];
        await RunAsync(golden.PathOf("ef-core"), async (engine, db) =>
        {
            await AssertReleasedRowsAsync(golden, db);
            Assert.Equal(results, await LedgerWorkload.WriteAsync(db, "updated"));
            Assert.Equal($"{FeatureLevel.Newest}", await engine.UpgradeAsync());
            Assert.EndsWith(nameof(AddRegion), Assert.Single(await db.Database.GetPendingMigrationsAsync()), StringComparison.Ordinal);
            await db.Database.MigrateAsync();
            Assert.Equal(results, await LedgerWorkload.WriteAsync(db, "upgraded"));
            state = await LedgerWorkload.DescribeAsync(db);
            Assert.Contains("column Region", state);
        });
        await RunAsync(golden.PathOf("ef-core"), async (_, db) => Assert.Equal(state, await LedgerWorkload.DescribeAsync(db)));
    }

    [Theory]
    [MemberData(nameof(Sets))]
    public async Task A_backup_has_the_same_rows(string set)
    {
        using var golden = new GoldenArchive(set);
        await using FileStream backup = File.OpenRead(golden.PathOf("ef-core.snap"));
        await AssertRestoresAsync(golden, backup);
    }

    /// <summary>Only the oldest full backup is kept, so every migration and save runs again.</summary>
    [Theory]
    [MemberData(nameof(Sets))]
    public async Task An_archive_passes_verification_and_replays_to_the_same_rows(string set)
    {
        using var golden = new GoldenArchive(set);
        using var archive = new BackupArchive(golden.PathOf("archive"));
        Assert.Empty((await archive.VerifyAsync()).Findings);
        foreach (string file in Directory.GetFiles(golden.PathOf("archive"), "*.snap", SearchOption.AllDirectories).Order(StringComparer.Ordinal).Skip(1))
            File.Delete(file);

        using var backup = new MemoryStream();
        await archive.SaveAsync(backup);
        backup.Position = 0;
        await AssertRestoresAsync(golden, backup);
    }

    private static async Task AssertRestoresAsync(GoldenArchive golden, Stream backup)
    {
        await EmbeddedEngine.RestoreSnapshotAsync(backup, golden.PathOf("restored"), nodeId: 1);
        await RunAsync(golden.PathOf("restored"), (_, db) => AssertReleasedRowsAsync(golden, db));
    }

    private static async Task AssertReleasedRowsAsync(GoldenArchive golden, Ledger db) =>
        Assert.Equal(await File.ReadAllLinesAsync(golden.PathOf("ef-core.txt")), await LedgerWorkload.DescribeAsync(db));

    /// <summary>Runs a single-node cluster on a directory while the steps run.</summary>
    private static async Task RunAsync(string directory, Func<EmbeddedEngine, Ledger, Task> steps)
    {
        const string Address = "127.0.0.1:0";
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings());
        builder.Services.AddSingleton(new EngineServices { RequestTimeout = Waiting.Limit }).AddDEngineDbContext<Ledger>(Ledger.Name);
        builder.Services.AddDEngine(options =>
            options.Cluster = new() { NodeId = 1, ListenAddress = Address, InitialCluster = [new() { Id = 1, Address = Address }], DbRootDir = directory });
        using IHost host = builder.Build();
        await host.StartAsync();
        try
        {
            using IServiceScope scope = host.Services.CreateScope();
            var engine = host.Services.GetRequiredService<EmbeddedEngine>();
            await engine.WaitReadyAsync().WaitAsync(Waiting.Limit);
            await steps(engine, scope.ServiceProvider.GetRequiredService<Ledger>());
        }
        finally
        {
            await host.StopAsync();
        }
    }
}
