// Writes the set `shop` into the present directory. make.py compiles it against a release's libraries. It ends by killing itself.
using System.Diagnostics;
using System.Net.Http.Json;
using System.Text.Json;
using DEngine;
using DEngine.Configuration;
using DEngine.Golden;

// This date comes after the kill, and before most runs of the tests. It has whole seconds, because a timer rounds its date.
var soon = DateTimeOffset.FromUnixTimeSeconds(DateTimeOffset.UtcNow.AddMinutes(5).ToUnixTimeSeconds());
EngineServices services = Shop.ServicesWith(async (charge, attempt, cancellationToken) =>
{
    if (charge.Fate is Fate.Pending or Fate.GivenUp) await Task.Delay(Timeout.Infinite, cancellationToken);
    return charge.Fate == Fate.Declined ? throw new CallFailedException("no money") : $"old receipt for {attempt.Key}";
}).WithHttpApi();
var options = new DEngineOptions
{
    Cluster = new() { NodeId = 1, ListenAddress = "127.0.0.1:0", InitialCluster = [new() { Id = 1, Address = "127.0.0.1:0" }], DbRootDir = "shop" },
    Snapshot = new() { MaxLogEntriesBeforeSnapshot = 30, RetainedLogEntries = 5 },
};

EmbeddedEngine engine = await StartAsync();
await engine.Client.Auth.AddUserAsync("root", "root-password");
await engine.Client.Auth.GrantRoleAsync("root", "root");
await engine.Client.Auth.EnableAsync();
await ServeAsync("early", count: 1);
long filled = (await engine.GetStatusAsync()).AppliedIndex;
await UntilAsync(async () => await engine.Client.PutAsync("filler", "x") > 0 && (await engine.GetStatusAsync()).SnapshotIndex > filled);
await engine.StopAsync();

// From here on all stays in the log. The archive begins only now, so that its full backup has the early customer and its runs have the late one.
BackupArchive.AddKey("archive.key");
options.Snapshot.MaxLogEntriesBeforeSnapshot = 100_000;
options.Backup = new() { To = Directory.CreateDirectory("archive").FullName, IntervalSecs = 1, EncryptionKeyPath = Path.GetFullPath("archive.key") };
using var archive = new BackupArchive(options.Backup.To);
engine = await StartAsync();
long saved = (await engine.GetStatusAsync()).SnapshotIndex;
await UntilArchivedAsync(1);
await ServeAsync("late", count: 2);
long served = (await engine.GetStatusAsync()).AppliedIndex;

// A merged file has to be the only copy of the late customer's entries.
while (FirstIndexesOf("*.logs").Length == 0 || FirstIndexesOf("*.log").Min() <= served) await UntilArchivedAsync(await engine.Client.PutAsync("filler", "x"));

await File.WriteAllTextAsync("shop-soon.txt", $"{soon:O}");
await File.WriteAllLinesAsync("shop.txt", await ShopDescription.OfAsync(engine, soon).ToArrayAsync());
long last = await engine.Client.PutAsync("last", "change");
using (FileStream backup = File.Create("shop.snap")) await engine.WriteSnapshotAsync(backup);
await UntilArchivedAsync(last);
if ((await engine.GetStateMachineAsync(Shop.Name)).TimerCount != 4) throw new TimeoutException("A dated timer has fired. Run this again on a quieter machine.");
if ((await engine.GetStatusAsync()).SnapshotIndex != saved) throw new InvalidOperationException("A snapshot has taken what has to stay in the log.");
Process.GetCurrentProcess().Kill();

async Task<EmbeddedEngine> StartAsync()
{
    EmbeddedEngine started = await EmbeddedEngine.StartAsync(options, services);
    await started.WaitReadyAsync();
    return started;
}

// Gives a customer its user, its quotas, a lease with a key, and an order. Then it waits until each call and timer of that order has met its fate.
async Task ServeAsync(string customer, int count)
{
    StoreAuth auth = engine.Client.Auth;
    await auth.AddRoleAsync(customer);
    await auth.GrantPermissionAsync(customer, KeyRange.Prefix($"{customer}/"), KeyAccess.ReadWrite);
    await auth.GrantServicePermissionAsync(customer, Shop.Name, ServiceAccess.Commands);
    await auth.AddUserAsync(customer, $"{customer}-password");
    await auth.GrantRoleAsync(customer, customer);

    using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new Uri($"http://{engine.Options.Cluster.ListenAddress}") };
    JsonElement login = await PostAsync(http, "/login", new { user = "root", password = "root-password" });
    http.DefaultRequestHeaders.Authorization = new("Bearer", login.GetProperty("token").GetString());
    await PostAsync(http, "/quota/set", new { user = customer, requests_per_second = 500, leases = 1 });
    await PostAsync(http, "/quota/set", new { prefix = $"{customer}/", bytes = 1000, keys = 1 });

    await using DEngineClient client = Shop.Connect(engine, customer);
    LeaseInfo lease = await client.GrantLeaseAsync(TimeSpan.FromDays(1));
    await client.PutAsync($"{customer}/leased", "kept", new PutOptions { Lease = lease.Id });
    await client.Service(Shop.Name).SendAsync(new Order(customer, soon), ShopDescription.OrderKey);
    await engine.GiveUpCallAsync(Shop.Name, $"{customer}/{Fate.GivenUp}");
    await UntilAsync(async () =>
        await engine.GetStateMachineAsync(Shop.Name) is var details && details.Calls.Count == count && details.FailedCount == 2 * count);
}

Task UntilArchivedAsync(long revision) => UntilAsync(async () => await archive.ListAsync() is [var span] && span.LastRevision >= revision);

static long[] FirstIndexesOf(string pattern) =>
    [.. Directory.GetFiles("archive", pattern, SearchOption.AllDirectories).Select(path => long.Parse(Path.GetFileName(path).Split('-')[0]))];

static async Task<JsonElement> PostAsync(HttpClient http, string route, object body)
{
    using HttpResponseMessage response = await http.PostAsJsonAsync(route, body);
    return await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonElement>();
}

static async Task UntilAsync(Func<Task<bool>> isSo)
{
    using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(2));
    while (!await isSo()) await Task.Delay(50, patience.Token);
}
