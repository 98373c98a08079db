// One node of MixedDatabaseTests. .ci/build-released.sh compiles it against the libraries of 0.7.0, and the test also runs it with the current ones.
// Arguments: CONFIGURATION_FILE VERSION
using DEngine;
using DEngine.Golden;

WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
builder.WebHost.UseUrls("http://127.0.0.1:0");
builder.Logging.AddSimpleConsole(console => console.SingleLine = true).AddFilter("Microsoft", LogLevel.Warning);
await using WebApplication app = builder.Build();

EngineServices services = Workload.Services(int.Parse(args[1])) with { LoggerFactory = app.Services.GetRequiredService<ILoggerFactory>() };
await using EmbeddedEngine engine = await EmbeddedEngine.StartAsync(args[0], services);
var workload = new Workload(engine);
app.MapPost("/commands", workload.SendCommandsAsync);
app.MapPost("/lossy", async () => new[] { await workload.SendLossyCommandAsync() });
app.MapPost("/migrate", async () => new[] { await workload.MigrateAsync() });
app.MapPost("/state", workload.DescribeStateAsync);
app.MapPost("/compare", workload.CompareReplicasAsync);
app.MapPost("/checkpoint", WaitForCheckpointAsync);
app.MapPost("/raise", () => engine.RaiseVersionAsync(Workload.DatabaseName));
app.MapPost("/lead", () => engine.TransferLeadershipAsync(engine.Options.Cluster.NodeId));
app.MapPost("/replace/{node}", (uint node) => engine.ReplaceMemberAsync(node));
app.MapPost("/upgrade", () => engine.UpgradeAsync());
app.MapPost("/ready", async () => (await engine.GetReadinessAsync()).IsReady);

await app.StartAsync();
Console.WriteLine($"DEngine.Sqlite {typeof(ReplicatedDatabase).Assembly.GetName().Version!.ToString(3)} listens on {app.Urls.Single()}");
await app.WaitForShutdownAsync();

async Task WaitForCheckpointAsync()
{
    long index = await engine.Client.PutAsync("filler", "");
    while ((await engine.GetStatusAsync()).SnapshotIndex < index) await engine.Client.PutAsync("filler", "");
}
