// Writes the set `service` into the present directory. make.py compiles it against a release's libraries. It ends by killing itself.
using System.Collections.Concurrent;
using System.Diagnostics;
using DEngine;
using DEngine.Configuration;
using DEngine.Golden;

// Each handler hangs at one book: the auditor's progress is then in the snapshot, and the mailer's in the log.
var hanging = new ConcurrentDictionary<string, string>();
EngineServices services = Library.ServicesWith((handler, lent, context, cancellationToken) =>
{
    if (lent.Book != (handler == Library.Auditor ? 2 : 4)) return Task.CompletedTask;
    hanging[handler] = LibraryDescription.OfCall(handler, lent, context);
    return Task.Delay(Timeout.Infinite, cancellationToken);
});
var options = new DEngineOptions
{
    Cluster = new() { NodeId = 1, ListenAddress = "127.0.0.1:0", InitialCluster = [new() { Id = 1, Address = "127.0.0.1:0" }], DbRootDir = "service" },
    Snapshot = new() { MaxLogEntriesBeforeSnapshot = 30, RetainedLogEntries = 5 },
};

EmbeddedEngine engine = await StartAsync();
await UntilAsync(async () => (await DetailsAsync()).Handlers.Count == 2);
await LendAsync(LibraryDescription.Early, shortPeriod: TimeSpan.FromSeconds(30), pending: [1, 0]);
long filled = (await engine.GetStatusAsync()).AppliedIndex;
await UntilAsync(async () => await engine.Client.PutAsync("filler", "x") > 0 && (await engine.GetStatusAsync()).SnapshotIndex > filled);
await engine.StopAsync();

// From here on all stays in the log. The archive begins only now, so that its full backup has the early loans and its runs the late ones.
options.Snapshot.MaxLogEntriesBeforeSnapshot = 100_000;
options.Backup = new BackupOptions { To = Directory.CreateDirectory("archive").FullName, IntervalSecs = 1 };
using var archive = new BackupArchive(options.Backup.To);
engine = await StartAsync();
long saved = (await engine.GetStatusAsync()).SnapshotIndex;
await UntilArchivedAsync(1);
await LendAsync(LibraryDescription.Late, shortPeriod: (await DetailsAsync()).Timers[0].TimeLeft, pending: [3, 1]);
await File.WriteAllLinesAsync("service.txt", await LibraryDescription.OfAsync(engine).ToArrayAsync());
await UntilAsync(() => Task.FromResult(hanging.Count == 2));
await File.WriteAllLinesAsync("service-calls.txt", hanging.Values.Order(StringComparer.Ordinal));

// The tests wait for what is left of the short timers.
await UntilAsync(async () => (await DetailsAsync()).Timers[0].TimeLeft < TimeSpan.FromSeconds(3));
long last = await engine.Client.PutAsync("last", "change");
using (FileStream backup = File.Create("service.snap")) await engine.WriteSnapshotAsync(backup);
await UntilArchivedAsync(last);
if ((await DetailsAsync()).TimerCount != 4) throw new TimeoutException("A short timer has fired. Run this again on a quieter machine.");
if ((await engine.GetStatusAsync()).SnapshotIndex != saved) throw new InvalidOperationException("A snapshot has taken what has to stay in the log.");
Process.GetCurrentProcess().Kill();

async Task<EmbeddedEngine> StartAsync()
{
    EmbeddedEngine started = await EmbeddedEngine.StartAsync(options, services);
    await started.WaitReadyAsync();
    return started;
}

// Lends one book for a day and the next for a short time, and waits until the log has the progress of both handlers.
async Task LendAsync(Borrow forDay, TimeSpan shortPeriod, long[] pending)
{
    await engine.Service(Library.Name).SendAsync(forDay, forDay.Reader);
    await engine.Service(Library.Name).SendAsync(forDay with { Book = forDay.Book + 1, Period = shortPeriod });
    await UntilAsync(async () => (await DetailsAsync()).Handlers.Select(handler => handler.Pending).SequenceEqual(pending));
}

Task<StateMachineDetails> DetailsAsync() => engine.GetStateMachineAsync(Library.Name);

Task UntilArchivedAsync(long revision) => UntilAsync(async () => await archive.ListAsync() is [var span] && span.LastRevision >= revision);

static async Task UntilAsync(Func<Task<bool>> isSo)
{
    using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(2));
    while (!await isSo()) await Task.Delay(20, patience.Token);
}
