using System.Net.Http.Json;
using System.Reflection;
using System.Runtime.Loader;
using System.Text;
using System.Text.Json;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Identity;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Releases;

/// <summary>
/// Release 0.6.0 never misreads a batch (U17). Node 3 is that release's SQLite example, which has a custom state machine. Nodes 1 and 2 run the same
/// state machine on the current engine.
/// </summary>
public sealed class OlderNodeBatchTests : IAsyncLifetime
{
    private const string HaltCause = "The entry is for a service";

    private static readonly ReadOnlyMemory<byte> Restock = Encoding.UTF8.GetBytes("""{"$type":"restock","Sku":"tea","Count":1}""");

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dengine-batches-");
    private readonly int[] _ports = FreePorts.Take(4);
    private readonly List<EmbeddedEngine> _engines = [];
    private uint[] _members = [1, 2, 3];

    private static string Folder => Path.GetDirectoryName(ReleasedTheoryAttribute.ProgramOf("0.6.0-sqlite"))!;

    [ReleasedTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Batches_are_rejected_while_the_old_node_runs_and_that_node_copies_the_state_if_it_has_missed_a_batch(bool leadsFirst)
    {
        Assembly example = LoadExample();
        for (uint node = 1; node <= 2; node++) _engines.Add(await StartCurrentAsync(node, example));
        IReplicated<IStateMachine> shop = _engines[0].StateMachine<IStateMachine>("shop");
        using (RealNode old = StartReleased())
        {
            await Waiting.UntilAsync(async () => await StockOnReleasedAsync() == 0, () => old.Output);
            await shop.ProposeBytesAsync(Restock);
            await Waiting.UntilAsync(async () => await StockOnReleasedAsync() == 1, () => old.Output);
            await LeadAsync(leadsFirst ? 3u : 2u);

            // A linearizable read on node 3 proves that the current leader has heard from it.
            await Waiting.UntilAsync(async () => await StockOnReleasedAsync() == 1, () => old.Output);
            var rejected = await Assert.ThrowsAsync<InvalidRequestException>(async () => await shop.ProposeBatchAsync([Restock, Restock]));
            Assert.Contains(leadsFirst ? "does not support batches" : "node 3", rejected.Message, StringComparison.OrdinalIgnoreCase);
            await LeadAsync(2);
            await old.KillAsync();
        }

        // The leader accepts the batch once it has detected that node 3 is gone.
        await Waiting.UntilAsync(async () => await TrySendBatchAsync(shop));
        using RealNode returned = StartReleased();
        await returned.UntilOutputContainsAsync(HaltCause);
        await AssertStockAsync(3, returned);
    }

    [ReleasedTheory]
    [InlineData(3u)]
    public async Task A_cluster_that_has_halted_after_a_rollback_recovers_on_the_current_release_and_can_roll_back_after_a_snapshot(uint node)
    {
        _members = [node];
        Assembly example = LoadExample();

        // A cluster that is upgraded from 0.6.0 keeps its feature level, whereas a new one would start at the newest.
        // Snapshots are disabled, because a single node would write one when it stops, and the older release would then never see the batch.
        _engines.Add(await StartCurrentAsync(node, example, "[raft.snapshot]\nenable = false", FeatureLevel.Fifth));
        await _engines[0].StateMachine<IStateMachine>("shop").ProposeBatchAsync([Restock, Restock]);
        await _engines[0].StopAsync();
        using (RealNode halted = StartReleased())
        {
            await halted.UntilOutputContainsAsync(HaltCause);
            await halted.KillAsync();
        }

        EmbeddedEngine engine = _engines[0] = await StartCurrentAsync(node, example, "[raft.snapshot]\nmax_log_entries_before_snapshot = 1");
        IReplicated<IStateMachine> shop = engine.StateMachine<IStateMachine>("shop");
        await Waiting.UntilAsync(async () => await Record.ExceptionAsync(async () => await shop.ReadAsync(Consistency.Linearizable, _ => 0)) is null);
        long index = await engine.Client.PutAsync("filler", "");
        await Waiting.UntilAsync(() => Task.FromResult(engine.Metrics.SnapshotIndex >= index));
        await engine.StopAsync();
        _engines.Clear();
        using RealNode returned = StartReleased();
        await AssertStockAsync(2, returned);
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_engines.Select(engine => engine.StopAsync()));
        _directory.Delete(recursive: true);
    }

    private static Assembly LoadExample() => new AssemblyLoadContext("0.6.0-sqlite").LoadFromAssemblyPath(Path.Combine(Folder, "replicated-sqlite.dll"));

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

    private async Task AssertStockAsync(long expected, RealNode released)
    {
        long? stock = null;
        await Waiting.UntilAsync(async () => (stock = await StockOnReleasedAsync()) is not null, () => released.Output);
        Assert.Equal(expected, stock);
    }

    private Task LeadAsync(uint node) => Waiting.UntilAsync(async () =>
    {
        if (_engines.TrueForAll(engine => engine.Leader?.NodeId == node)) return true;
        _ = await Record.ExceptionAsync(() => _engines[0].TransferLeadershipAsync(node));
        return false;
    });

    private Task<EmbeddedEngine> StartCurrentAsync(uint node, Assembly example, string settings = "", FeatureLevel? known = null)
    {
        object scratch = Activator.CreateInstance(example.GetType("ReplicatedSqlite.ScratchFolder")!, PathOf($"scratch-{node}"))!;
        var services = new EngineServices
        {
            KnownLevel = known ?? FeatureLevel.Newest,
            StateMachines = { ["shop"] = () => (IStateMachine)Activator.CreateInstance(example.GetType("ReplicatedSqlite.Shop")!, scratch)! },
        };
        return EmbeddedEngine.StartAsync(WriteConfiguration(node, settings), services);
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

    private string WriteConfiguration(uint node, string settings = "")
    {
        string path = PathOf($"{node}.toml");
        File.WriteAllText(path, $"""
            [cluster]
            node_id = {node}
            listen_address = "127.0.0.1:{_ports[node - 1]}"
            initial_cluster = [{string.Join(", ", _members.Select(id => $"{{ id = {id}, address = \"127.0.0.1:{_ports[id - 1]}\" }}"))}]
            db_root_dir = '{PathOf("db")}'
            log_dir = '{PathOf("logs")}'

            [raft.election]
            election_timeout_min = {SteadyCluster.ElectionTimeoutMinMs}
            election_timeout_max = {SteadyCluster.ElectionTimeoutMaxMs}

            {settings}
            """);
        return path;
    }

    private string PathOf(string name) => Path.Combine(_directory.FullName, name);
}
