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

Expect($"migration: {version}", await workload.MigrateAsync());
await File.WriteAllLinesAsync("results.txt", await workload.SendCommandsAsync());

// The log then has hashes that a replay must match. Replicas are not compared while a checkpoint is being written.
if (hasCheckpoints) await CompareStateAsync();

await File.WriteAllLinesAsync($"{name}.txt", await workload.DescribeStateAsync());
using (FileStream backup = File.Create($"{name}.snap")) await engine.WriteSnapshotAsync(backup);
await UntilArchivedAsync(await engine.Client.PutAsync("last", "change"));
long endOfVersion1 = (await engine.Client.GetAsync("last"))!.Value.CreateRevision;
if (version > 1) Expect(name, (await engine.GetStatusAsync()).SnapshotIndex > endOfVersion1 ? "checkpointed" : "uncheckpointed");
Process.GetCurrentProcess().Kill();

// The first comparison may cover only the replies. One of the state follows after a pause that no API shows, so this waits until no more follow.
async Task CompareStateAsync()
{
    await workload.CompareReplicasAsync();
    for (long seen = 0; seen != (seen = (await engine.GetStateMachineAsync(Workload.DatabaseName)).Status.ComparedIndex);)
        await Task.Delay(TimeSpan.FromSeconds(10));
}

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
