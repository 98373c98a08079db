using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using DEngine.Server.CommandLine;
using DEngine.Server.Tests.CommandLine;

namespace DEngine.Server.Tests.Processes;

/// <summary>Nodes as processes, on free ports and in a temporary directory.</summary>
/// <param name="settings">More lines of every node's configuration. Unless they set the election timeouts, the cluster keeps its leader
/// on a busy machine.</param>
/// <param name="nodes">The number of nodes.</param>
internal sealed class RealCluster(string settings = "", int nodes = 3) : IDisposable
{
    public static readonly TimeSpan WaitLimit = Waiting.Limit;

    /// <summary>For tests that wait for election timeouts. Such a test must also pass if the leader changes at any other moment.</summary>
    public const string Quick = """
        [raft.election]
        election_timeout_min = 400
        election_timeout_max = 800
        [raft.read_consistency]
        lease_duration_ms = 200
        """;

    /// <summary>The product's default timeouts, for tests of how a cluster behaves with them. It may come before or after other settings.</summary>
    public const string DefaultTimeouts = "\n[raft.election]\n";

    private const int QuickTimeoutMaxMs = 800;

    private const string Slow = """
        [raft.election]
        election_timeout_min = 15000
        election_timeout_max = 20000
        [raft.read_consistency]
        lease_duration_ms = 200
        """;

    private static readonly string Steady = $"""
        [raft.election]
        election_timeout_min = {SteadyCluster.ElectionTimeoutMinMs}
        election_timeout_max = {SteadyCluster.ElectionTimeoutMaxMs}
        """;

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dengine-processes-");
    private readonly int[] _ports = FreePorts.Take(nodes);
    private readonly RealNode?[] _nodes = new RealNode?[nodes];

    /// <summary>HOST:PORT of each node, in order of their numbers.</summary>
    public IReadOnlyList<string> Addresses => [.. _ports.Select(port => $"127.0.0.1:{port}")];

    public string Endpoints => string.Join(',', Addresses);

    /// <summary>The node that starts alone. Each other node lists it, and itself as a learner. If null, all nodes start as voters.</summary>
    public int? Founder { get; set; }

    /// <summary>The status of the learners that start from now on.</summary>
    public string LearnerStatus { get; set; } = "promotable";

    /// <summary>
    /// The one node that has the <see cref="Quick"/> election timeouts while all others have very long ones. If null, every node takes its timeouts
    /// from the settings.
    /// </summary>
    public int? Impatient { get; private init; }

    /// <summary>Starts a cluster, and completes when the key "first" has been written.</summary>
    public static Task<RealCluster> StartAsync(int nodes, string settings = "", params string[] around) =>
        new RealCluster(settings, nodes).StartAllAsync(leader: null, around);

    /// <summary>
    /// Starts a cluster with a chosen leader, which keeps leading for 15 s without a majority. Only the <see cref="Impatient"/> follower has an
    /// election timeout short enough to campaign within seconds, and the other nodes reject it.
    /// </summary>
    public static Task<RealCluster> StartSteadyAsync(int nodes, int leader, params string[] around) =>
        new RealCluster("", nodes) { Impatient = leader == nodes ? 1 : nodes }.StartAllAsync(leader, around);

    public static Task UntilAsync(Func<Task<bool>> isSo, [CallerArgumentExpression(nameof(isSo))] string text = "") => Waiting.UntilAsync(isSo, text: text);

    /// <summary>The data directory of a node.</summary>
    public string DataOf(int node) => Path.Combine(_directory.FullName, "db", $"{node}");

    /// <summary>Writes a node's configuration, and returns its path without the extension.</summary>
    public string Configure(int node)
    {
        string config = Path.Combine(_directory.FullName, $"n{node}");
        int[] listed = Founder is { } founder ? [founder, node] : [.. Enumerable.Range(1, nodes)];
        string members = string.Join(", ", listed.Distinct().Select(
            id => $$"""{ id = {{id}}, address = "{{Addresses[id - 1]}}"{{(id == (Founder ?? id) ? "" : $", role = 3, status = '{LearnerStatus}'")}} }"""));
        File.WriteAllText(config + ".toml", $"""
            [cluster]
            node_id = {node}
            listen_address = "127.0.0.1:{_ports[node - 1]}"
            initial_cluster = [{members}]
            db_root_dir = "{_directory.FullName}/db"
            log_dir = "{_directory.FullName}/logs"
            {SettingsOf(node)}
            """);
        return config;
    }

    /// <param name="node">The node id.</param>
    /// <param name="around">A wrapper program that runs the node, with its arguments.</param>
    public void Start(int node, params string[] around)
    {
        string config = Configure(node);
        _nodes[node - 1]?.Dispose();
        _nodes[node - 1] = new RealNode(config, around, isTemporary: nodes == 1);
    }

    /// <summary>Starts a node with the binary of another release.</summary>
    public void StartOther(int node, string program)
    {
        _nodes[node - 1]?.Dispose();
        _nodes[node - 1] = RealNode.Run(program, "start", $"CONFIG_PATH={Configure(node)}");
    }

    public RealNode this[int node] => _nodes[node - 1]!;

    /// <summary>Creates a node's data directory, so that something can be mounted there.</summary>
    public string MakeDataOf(int node) => Directory.CreateDirectory(DataOf(node)).FullName;

    public string LogOf(int node) => File.ReadAllText(PathOfLog(node));

    public bool HasLogged(int node, string text) =>
        File.Exists(PathOfLog(node)) && LogOf(node).Contains(text, StringComparison.Ordinal);

    public Task UntilLoggedAsync(int node, string text) =>
        Waiting.UntilAsync(() => HasLogged(node, text), () => $"node {node} does not log \"{text}\": {this[node].Output}");

    public Task<Session> Run(params string[] arguments) => RunWith(input: null, arguments);

    public Task<Session> RunWith(byte[]? input, params string[] arguments) =>
        Session.RunWith([.. arguments, "--endpoints", Endpoints, "--wait", "--timeout", $"{WaitLimit.TotalSeconds}"], endpoints: null, input: input);

    /// <summary>Writes a key, and retries while the outcome is unknown, because a busy machine may take longer than a node waits.</summary>
    public async Task PutAsync(string key, string value)
    {
        DateTime deadline = DateTime.UtcNow + WaitLimit;
        Session put;
        do put = await RunWith(Encoding.UTF8.GetBytes(value), "put", key, "-");
        while (put.ExitCode == ExitCode.Unreachable && DateTime.UtcNow < deadline);
        Assert.Equal((0, ""), (put.ExitCode, put.Error));
    }

    /// <summary>Waits until the responding nodes report a leader that is not <paramref name="other"/>, and returns it.</summary>
    public async Task<int> LeaderAsync(int? other = null)
    {
        int? leader = null;
        await Waiting.UntilAsync(async () => (leader = await AskAsync()) is not null && leader != other,
            () => string.Join(Environment.NewLine, _nodes.Select(n => n?.Output)));
        return leader!.Value;

        async Task<int?> AskAsync() => await Run("cluster", "--json") is { ExitCode: 0 } cluster
            && JsonElement.Parse(cluster.Out).GetProperty("leader") is { ValueKind: JsonValueKind.Object } known
            ? known.GetProperty("id").GetInt32()
            : null;
    }

    /// <summary>Returns a node's response to <c>GET /cluster</c>.</summary>
    public async Task<JsonElement> ViewOfAsync(int node)
    {
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });
        return JsonElement.Parse(await http.GetStringAsync(new Uri($"http://{Addresses[node - 1]}/cluster")));
    }

    /// <summary>Returns a node's term, which stays the same as long as there is no election.</summary>
    public async Task<long> TermOfAsync(int node) => (await ViewOfAsync(node)).GetProperty("term").GetInt64();

    /// <summary>
    /// Completes when the election timer of each of these nodes has expired five times. Each round lasts one timeout, and ends when the nodes' event
    /// loops have responded. So a slow machine makes the rounds longer, and never fewer.
    /// </summary>
    public async Task OutlastElectionsAsync(params int[] running)
    {
        Assert.Contains(Quick, settings, StringComparison.Ordinal);
        for (int round = 0; round <= 5; round++)
        {
            if (round > 0) await Task.Delay(QuickTimeoutMaxMs);
            foreach (int node in running)
                await Waiting.UntilAsync(async () => await Record.ExceptionAsync(() => ViewOfAsync(node)) is null, () => this[node].Output);
        }
    }

    public string PathOfLog(int node) => Path.Combine(_directory.FullName, "logs", $"{node}", "d.log");

    public void Dispose()
    {
        foreach (RealNode? node in _nodes) node?.Dispose();
        _directory.Delete(recursive: true);
    }

    private string SettingsOf(int node)
    {
        if (Impatient is not null) return Impatient == node ? Quick : Slow;

        // A single node cannot lose leadership, and it would wait out a long timeout at each restart.
        return nodes == 1 || settings.Contains("election", StringComparison.Ordinal) ? settings : $"{settings}\n{Steady}";
    }

    private async Task<RealCluster> StartAllAsync(int? leader, string[] around)
    {
        try
        {
            for (int node = 1; node <= nodes; node++) Start(node, around);
            await PutAsync("first", "1");
            if (leader is not null) await UntilAsync(async () => (await Run("transfer", $"{leader}")).ExitCode == 0 && await LeaderAsync() == leader);
            return this;
        }
        catch
        {
            Dispose();
            throw;
        }
    }
}
