// Writes the kind `ef-core` into the current directory, and then kills itself. make.py compiles it against a release's libraries.
using System.Diagnostics;
using DEngine;
using DEngine.Golden;
using Microsoft.EntityFrameworkCore;

string place = Directory.CreateDirectory("archive").FullName;
using var archive = new BackupArchive(place);

// The archive's first full backup precedes the first migration, and the checkpoint has two migrations and the early rows.
(IHost host, EmbeddedEngine engine, Ledger db) = await StartAsync(entriesPerSnapshot: 100);
await UntilArchivedAsync();
await db.Database.MigrateAsync(nameof(UniqueNames));
await LedgerWorkload.WriteAsync(db, "early");
long filled = (await engine.GetStatusAsync()).AppliedIndex;
await UntilAsync(async () => await engine.Client.PutAsync("filler", "x") > 0 && (await engine.GetStatusAsync()).SnapshotIndex > filled);
await UntilArchivedAsync();
await host.StopAsync();
host.Dispose();

// From here on, everything stays in the log.
(host, engine, db) = await StartAsync(entriesPerSnapshot: 100_000);
long saved = (await engine.GetStatusAsync()).SnapshotIndex;
await db.Database.MigrateAsync(nameof(DropFax));
await File.WriteAllLinesAsync("results.txt", await LedgerWorkload.WriteAsync(db, "late"));
await File.WriteAllLinesAsync("ef-core.txt", await LedgerWorkload.DescribeAsync(db));
using (FileStream backup = File.Create("ef-core.snap")) await engine.WriteSnapshotAsync(backup);
await UntilArchivedAsync();
if ((await engine.GetStatusAsync()).SnapshotIndex != saved) throw new InvalidOperationException("A checkpoint contains what has to stay in the log.");
Process.GetCurrentProcess().Kill();

async Task<(IHost, EmbeddedEngine, Ledger)> StartAsync(int entriesPerSnapshot)
{
    HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
    builder.Services.AddDEngineDbContext<Ledger>(Ledger.Name).AddDEngine(options =>
    {
        const string Address = "127.0.0.1:0";
        options.Cluster = new() { NodeId = 1, ListenAddress = Address, InitialCluster = [new() { Id = 1, Address = Address }], DbRootDir = "ef-core" };
        options.Snapshot = new() { MaxLogEntriesBeforeSnapshot = entriesPerSnapshot, RetainedLogEntries = 5 };
        options.Backup = new() { To = place, IntervalSecs = 1 };
    });
    IHost started = builder.Build();
    await started.StartAsync();
    var node = started.Services.GetRequiredService<EmbeddedEngine>();
    await node.WaitReadyAsync();
    return (started, node, started.Services.CreateScope().ServiceProvider.GetRequiredService<Ledger>());
}

async Task UntilArchivedAsync()
{
    long revision = await engine.Client.PutAsync("last", "change");
    await UntilAsync(async () => await archive.ListAsync() is [var span] && span.LastRevision >= revision);
}

static async Task UntilAsync(Func<Task<bool>> condition)
{
    using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(2));
    while (!await condition()) await Task.Delay(20, timeout.Token);
}
