using System.Collections.Concurrent;
using System.Net;
using System.Net.Http.Json;
using System.Text.Json;
using DEngine.Server.Tests;
using DEngine.Server.Tests.Processes;

namespace DEngine.Sqlite.Tests.Processes;

/// <summary>Three processes of examples/sqlite, and the orders that they have acknowledged.</summary>
internal sealed class ShopProcesses : IDisposable
{
    public static readonly int[] Nodes = [1, 2, 3];

    private const int Stock = 1_000_000;

    private readonly string _folder = Directory.CreateTempSubdirectory("dengine-sqlite-").FullName;
    private readonly int[] _ports = FreePorts.Take(6);
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly ConcurrentDictionary<int, RealNode> _instances = [];
    private int _sent;

    public ShopProcesses() => Directory.CreateDirectory(PathOf("archive"));

    /// <summary>The note of each acknowledged order, by its ID.</summary>
    public ConcurrentDictionary<long, string> Acknowledged { get; } = [];

    /// <summary>Further sections for the configuration files.</summary>
    public string Settings { get; set; } = "";

    /// <summary>The setting <c>retained_log_entries</c>. With the default of 0, a node that is behind soon needs a snapshot.</summary>
    public int RetainedEntries { get; set; }

    /// <summary>The only voter of a cluster that the other nodes join, or null if all nodes start as voters.</summary>
    public int? Founder { get; set; }

    public RealNode this[int node] => _instances[node];

    public string PathOf(string name) => Path.Combine(_folder, name);

    /// <summary>Each node has its own root, so that one of them can be a small disk.</summary>
    public string RootOf(int node) => Directory.CreateDirectory(PathOf($"db{node}")).FullName;

    public string DataOf(int node) => Path.Combine(RootOf(node), $"{node}");

    public string Configure(int node)
    {
        File.WriteAllText(PathOf($"n{node}.toml"), $"""
            [cluster]
            node_id = {node}
            listen_address = "127.0.0.1:{_ports[node + 2]}"
            db_root_dir = '{RootOf(node)}'
            initial_cluster = [{string.Join(", ", MembersKnownTo(node))}]
            [raft.snapshot]
            max_log_entries_before_snapshot = 20
            retained_log_entries = {RetainedEntries}
            {Settings}
            """);
        return PathOf($"n{node}.toml");
    }

    public void Start(int node, string program = "replicated-sqlite", params string[] around)
    {
        _instances.GetValueOrDefault(node)?.Dispose();
        _instances[node] = RealNode.Run(
            [.. around, Path.Combine(AppContext.BaseDirectory, program), "--urls", Web(node, "").ToString(), "--config", Configure(node)]);
    }

    /// <summary>Starts the nodes that have not run yet, and places some orders.</summary>
    public async Task OpenAsync()
    {
        foreach (int node in Nodes.Except(_instances.Keys)) Start(node);
        await UntilOkAsync(() => _http.PostAsJsonAsync(Web(1, "stock"), new { sku = "tea", count = Stock }));
        await PlaceAsync(30, at: 2);
    }

    public async Task<int> LeaderAsync()
    {
        int node = 0;
        await UntilOkAsync(() => _http.GetAsync(new Uri($"http://{EndpointOf(node = (node % 3) + 1)}/primary")));
        return node;
    }

    public async Task<int> FollowerAsync() => (await LeaderAsync() % 3) + 1;

    public string EndpointOf(int node) => $"127.0.0.1:{_ports[node + 2]}";

    /// <summary>Runs the command line until it succeeds.</summary>
    public async Task CommandLineAsync(params string[] arguments)
    {
        string output = "";
        await Waiting.UntilAsync(
            async () =>
            {
                using RealNode command = RealNode.Run([RealNode.Executable, .. arguments]);
                int code = await command.WaitForExitAsync();
                output = command.Said;
                return code == 0;
            },
            () => output + Logs());
    }

    /// <summary>Each attempt has its own note, so a note that appears twice shows a command that was applied twice.</summary>
    public async Task PlaceAsync(int orders, int at, int noteBytes = 0)
    {
        for (int i = 0; i < orders; i++)
        {
            string note = "";
            JsonElement reply = await UntilOkAsync(() => _http.PostAsJsonAsync(
                Web(at, "orders"), new { sku = "tea", count = 1, note = note = $"attempt {Interlocked.Increment(ref _sent)}".PadRight(noteBytes) }));
            long id = reply.GetProperty("result").GetInt64();
            Assert.True(Acknowledged.TryAdd(id, note.TrimEnd()), $"The order ID {id} was acknowledged twice.");
        }
    }

    /// <summary>Places one order without retrying it, and returns the status.</summary>
    public async Task<HttpStatusCode> TryPlaceAsync(int at, int noteBytes)
    {
        string note = $"attempt {Interlocked.Increment(ref _sent)}";
        using HttpResponseMessage response = await _http.PostAsJsonAsync(Web(at, "orders"), new { sku = "tea", count = 1, note = note.PadRight(noteBytes) });
        if (response.IsSuccessStatusCode) Acknowledged[(await response.Content.ReadFromJsonAsync<JsonElement>()).GetProperty("result").GetInt64()] = note;
        return response.StatusCode;
    }

    public async Task CancelAsync(long order, int at)
    {
        await UntilOkAsync(() => _http.DeleteAsync(Web(at, $"orders/{order}")));
        Acknowledged.TryRemove(order, out _);
    }

    /// <summary>Runs a scenario while every node receives orders.</summary>
    public async Task UnderLoadAsync(Func<Task> scenario)
    {
        using var stop = new CancellationTokenSource();
        Task[] callers = [.. Nodes.Select(async node =>
        {
            while (!stop.IsCancellationRequested) await PlaceAsync(1, node);
        })];
        try
        {
            await scenario();
        }
        finally
        {
            await stop.CancelAsync();
        }

        await Task.WhenAll(callers);
    }

    public Task UntilMoreOrdersAsync(int orders)
    {
        int goal = Acknowledged.Count + orders;
        return Waiting.UntilAsync(() => Acknowledged.Count >= goal, Logs, 2 * Waiting.Limit);
    }

    public async Task<JsonElement[]> QueryAsync(int node, string sql) =>
        [.. (await UntilOkAsync(() => _http.PostAsJsonAsync(Web(node, "query"), new { sql }))).GetProperty("values").EnumerateArray()];

    public async Task AssertAllRowsAsync()
    {
        foreach (int node in Nodes)
        {
            JsonElement[] rows = await QueryAsync(node, "SELECT id, rtrim(note), stock FROM orders JOIN products USING (sku)");
            Assert.Subset(rows.Select(row => KeyValuePair.Create(row[0].GetInt64(), row[1].GetString()!)).ToHashSet(), Acknowledged.ToHashSet());
            Assert.Equal(rows.Length, rows.DistinctBy(row => row[1].GetString()).Count());

            // The test may have sent the stock twice, after an unknown outcome.
            Assert.Equal(0, (rows[0][2].GetInt64() + rows.Length) % Stock);
        }
    }

    public void Dispose()
    {
        foreach (RealNode instance in _instances.Values) instance.Dispose();
        _http.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private IEnumerable<string> MembersKnownTo(int node) =>
        from id in Nodes
        let isVoter = Founder is null || id == Founder
        where isVoter || id == node
        select $"{{ id = {id}, address = '{EndpointOf(id)}'{(isVoter ? "" : ", role = 'learner', status = 'promotable'")} }}";

    private Uri Web(int node, string path) => new($"http://127.0.0.1:{_ports[node - 1]}/{path}");

    private string Logs() => string.Concat(_instances.Values.Select(instance => $"\n{string.Join('\n', instance.Said.Split('\n').TakeLast(15))}"));

    private async Task<JsonElement> UntilOkAsync(Func<Task<HttpResponseMessage>> request)
    {
        string body = "";
        await Waiting.UntilAsync(
            async () =>
            {
                try
                {
                    using HttpResponseMessage response = await request();
                    body = await response.Content.ReadAsStringAsync();
                    return response.IsSuccessStatusCode;
                }
                catch (HttpRequestException failure)
                {
                    body = failure.Message;
                    return false;
                }
            },
            () => body + Logs(),
            2 * Waiting.Limit);
        return body.StartsWith('{') ? JsonElement.Parse(body) : default;
    }
}
