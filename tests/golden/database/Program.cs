// Runs one version of the application on a data directory of the kind `database`, and then kills itself. make.py compiles it against a release's libraries.
// Arguments: checkpointed|uncheckpointed VERSION
using System.Diagnostics;
using DEngine;
using DEngine.Configuration;
using DEngine.Golden;

(string name, int version) = (args[0], int.Parse(args[1]));

// A node writes a checkpoint after each version upgrade. A flush that never returns prevents that, as a crash at that moment would.
bool hasCheckpoints = name == "checkpointed";
EngineServices services = Workload.Services(version, sync: () => Thread.Sleep(hasCheckpoints ? 0 : Timeout.Infinite));
var options = new DEngineOptions
{
    Cluster = new() { NodeId = 1, ListenAddress = "127.0.0.1:0", InitialCluster = [new() { Id = 1, Address = "127.0.0.1:0" }], DbRootDir = name },
    Backup = new() { To = Directory.CreateDirectory($"{name}-archive").FullName, IntervalSecs = 1 },
};
using var archive = new BackupArchive(options.Backup.To);
EmbeddedEngine engine = await EmbeddedEngine.StartAsync(options, services);
await engine.WaitReadyAsync();
var workload = new Workload(engine);

// The archive's first full backup must precede the first command.
long started = await engine.Client.PutAsync("version", $"{version}");
await UntilArchivedAsync(started);
if (version > 1)
{
    await UntilAsync(TryRaiseAsync);
    if (hasCheckpoints) await UntilAsync(async () => (await engine.GetStatusAsync()).SnapshotIndex > started);
}

Expect(version == 2 ? "migration: failed with code 23" : $"migration: {version}", await workload.MigrateAsync());
Expect("private setter: 0", await workload.SendLossyCommandAsync());
await File.WriteAllLinesAsync("results.txt", await workload.SendCommandsAsync());

// The log then has hashes that a replay must match. Replicas are not compared while a checkpoint is being written.
if (hasCheckpoints || version == 1) await workload.CompareReplicasAsync();

await File.WriteAllLinesAsync($"{name}.txt", await workload.DescribeStateAsync());
using (FileStream backup = File.Create($"{name}.snap")) await engine.WriteSnapshotAsync(backup);
await UntilArchivedAsync(await engine.Client.PutAsync("last", "change"));
if (version > 1) Expect(name, (await engine.GetStatusAsync()).SnapshotIndex > 0 ? "checkpointed" : "uncheckpointed");
Process.GetCurrentProcess().Kill();

async Task<bool> TryRaiseAsync() =>
    (await engine.GetStateMachineAsync(Workload.DatabaseName)).Status.Members.All(member => member.Version == version)
    && await engine.RaiseVersionAsync(Workload.DatabaseName) == version;

Task UntilArchivedAsync(long revision) => UntilAsync(async () => await archive.ListAsync() is [var span] && span.LastRevision >= revision);

static void Expect(string expected, string actual)
{
    if (expected != actual) throw new InvalidOperationException($"Expected \"{expected}\", not \"{actual}\".");
}

static async Task UntilAsync(Func<Task<bool>> condition)
{
    using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(1));
    while (!await condition()) await Task.Delay(20, timeout.Token);
}
