using System.Net.Http.Json;
using System.Reflection;
using System.Runtime.Loader;
using System.Text;
using System.Text.Json;
using DEngine.Core.StateMachine;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Releases;

/// <summary>
/// Release 0.6.0 never misreads a batch (U17). Node 3 is that release's SQLite example, which has a custom state machine. Nodes 1 and 2 run the same
/// state machine on the current engine.
/// </summary>
public sealed class OlderNodeBatchTests : IAsyncLifetime
{
    private static readonly ReadOnlyMemory<byte> Restock = Encoding.UTF8.GetBytes("""{"$type":"restock","Sku":"tea","Count":1}""");

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dengine-batches-");
    private readonly int[] _ports = FreePorts.Take(4);
    private readonly List<EmbeddedEngine> _engines = [];

    private static string Folder => Path.GetDirectoryName(ReleasedTheoryAttribute.ProgramOf("0.6.0-sqlite"))!;

    [ReleasedTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Batches_are_rejected_while_it_runs_and_it_copies_the_state_if_it_has_missed_one(bool leadsFirst)
    {
        Assembly example = new AssemblyLoadContext("0.6.0-sqlite").LoadFromAssemblyPath(Path.Combine(Folder, "replicated-sqlite.dll"));
        for (uint node = 1; node <= 2; node++) _engines.Add(await StartCurrentAsync(node, example));
        IReplicated<IStateMachine> shop = _engines[0].StateMachine<IStateMachine>("shop");
        using (RealNode old = StartReleased())
        {
            await Waiting.UntilAsync(async () => await StockOnReleasedAsync() == 0, () => old.Said);
            await shop.ProposeBytesAsync(Restock);
            await Waiting.UntilAsync(async () => await StockOnReleasedAsync() == 1, () => old.Said);
            await LeadAsync(leadsFirst ? 3u : 2u);

            // A linearizable read on node 3 proves that the current leader has heard from it.
            await Waiting.UntilAsync(async () => await StockOnReleasedAsync() == 1, () => old.Said);
            var rejected = await Assert.ThrowsAsync<InvalidRequestException>(async () => await shop.ProposeBatchAsync([Restock, Restock]));
            Assert.Contains("node 3", rejected.Message, StringComparison.OrdinalIgnoreCase);
            await LeadAsync(2);
            await old.KillAsync();
        }

        // The leader accepts the batch once it has noticed that node 3 is gone.
        await Waiting.UntilAsync(async () => await TrySendBatchAsync(shop));
        using RealNode returned = StartReleased();
        await returned.UntilSaidAsync("has halted on node 3");
        long? stock = null;
        await Waiting.UntilAsync(async () => (stock = await StockOnReleasedAsync()) is not null, () => returned.Said);
        Assert.Equal(3, stock);
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_engines.Select(engine => engine.StopAsync()));
        _directory.Delete(recursive: true);
    }

    private static async Task<bool> TrySendBatchAsync(IReplicated<IStateMachine> shop)
    {
        try
        {
            return (await shop.ProposeBatchAsync([Restock, Restock])).Count == 2;
        }
        catch (InvalidRequestException)
        {
            return false;
        }
    }

    private Task LeadAsync(uint node) => Waiting.UntilAsync(async () =>
    {
        if (_engines.TrueForAll(engine => engine.Leader?.NodeId == node)) return true;
        _ = await Record.ExceptionAsync(() => _engines[0].TransferLeadershipAsync(node));
        return false;
    });

    private Task<EmbeddedEngine> StartCurrentAsync(uint node, Assembly example)
    {
        object scratch = Activator.CreateInstance(example.GetType("ReplicatedSqlite.ScratchFolder")!, PathOf($"scratch-{node}"))!;
        var services = new EngineServices
        {
            StateMachines = { ["shop"] = () => (IStateMachine)Activator.CreateInstance(example.GetType("ReplicatedSqlite.Shop")!, scratch)! },
        };
        return EmbeddedEngine.StartAsync(WriteConfiguration(node), services);
    }

    private RealNode StartReleased() => RealNode.Run(
        Path.Combine(Folder, "replicated-sqlite"), "--urls", $"http://127.0.0.1:{_ports[3]}", "--config", WriteConfiguration(3),
        "--scratch", PathOf("scratch-3"));

    /// <returns>Null if node 3 does not serve the query.</returns>
    private async Task<long?> StockOnReleasedAsync()
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        try
        {
            var query = new { sql = "SELECT coalesce(sum(stock), 0) FROM products" };
            using HttpResponseMessage response = await http.PostAsJsonAsync($"http://127.0.0.1:{_ports[3]}/query", query);
            return (await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonElement>()).GetProperty("values")[0][0].GetInt64();
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }

    private string WriteConfiguration(uint node)
    {
        string path = PathOf($"{node}.toml");
        File.WriteAllText(path, $"""
            [cluster]
            node_id = {node}
            listen_address = "127.0.0.1:{_ports[node - 1]}"
            initial_cluster = [{string.Join(", ", _ports[..3].Select((port, i) => $"{{ id = {i + 1}, address = \"127.0.0.1:{port}\" }}"))}]
            db_root_dir = '{PathOf("db")}'
            log_dir = '{PathOf("logs")}'

            [raft.election]
            election_timeout_min = {SteadyCluster.ElectionTimeoutMinMs}
            election_timeout_max = {SteadyCluster.ElectionTimeoutMaxMs}
            """);
        return path;
    }

    private string PathOf(string name) => Path.Combine(_directory.FullName, name);
}
