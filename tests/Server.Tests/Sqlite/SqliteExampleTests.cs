using System.Net;
using System.Net.Http.Json;
using System.Text.Json;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Sqlite;

/// <summary>The processes of examples/sqlite.</summary>
public sealed class SqliteExampleTests : IDisposable
{
    private static readonly int[] Nodes = [1, 2, 3];

    private readonly string _folder = Directory.CreateTempSubdirectory("dengine-sqlite-").FullName;
    private readonly int[] _ports = FreePorts.Take(6);
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly Dictionary<int, RealNode> _instances = [];
    private readonly List<(long Id, string Note)> _acknowledged = [];
    private int _sent;

    public void Dispose()
    {
        foreach (RealNode instance in _instances.Values) instance.Dispose();
        _http.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task Every_acknowledged_row_outlives_a_killed_leader_a_wiped_node_and_a_restore_from_the_archive()
    {
        Directory.CreateDirectory(Path.Combine(_folder, "archive"));
        Start(Nodes);
        await UntilOkAsync(() => PostAsync(Web(1, "stock"), new { sku = "tea", count = 1000 }));
        await PlaceAsync(30, at: 2);

        int leader = await LeaderAsync(), other = (leader % 3) + 1;
        Task placing = PlaceAsync(30, at: other);
        await _instances[leader].KillAsync();
        await placing;
        Start(leader);
        await AssertAllRowsAsync();

        await _instances[other].KillAsync();
        Directory.Delete(Path.Combine(_folder, "db", $"{other}"), recursive: true);
        Start(other);
        await UntilOkAsync(async () => await PostAsync(Node(await LeaderAsync(), "replace"), new { node_id = other }));
        await PlaceAsync(10, at: other);
        await AssertAllRowsAsync();

        // The last node that stops in order sends the rest to the archive.
        foreach (int node in Nodes) await _instances[node].TerminateAsync();
        Directory.Delete(Path.Combine(_folder, "db"), recursive: true);
        foreach (int node in Nodes)
        {
            using RealNode restore = RealNode.Run(RealNode.Executable, "snapshot", "restore", "--from", Path.Combine(_folder, "archive"), "--config", Configure(node));
            Assert.True(await restore.WaitForExitAsync() == 0, restore.Said);
        }

        Start(Nodes);
        await AssertAllRowsAsync();
    }

    private Uri Web(int node, string path) => new($"http://127.0.0.1:{_ports[node - 1]}/{path}");

    private Uri Node(int node, string path) => new($"http://127.0.0.1:{_ports[node + 2]}/{path}");

    private string Configure(int node)
    {
        string path = Path.Combine(_folder, $"n{node}.toml");
        File.WriteAllText(path, $"""
            [cluster]
            node_id = {node}
            listen_address = "127.0.0.1:{_ports[node + 2]}"
            db_root_dir = '{Path.Combine(_folder, "db")}'
            initial_cluster = [{string.Join(", ", Nodes.Select(id => $"{{ id = {id}, address = \"127.0.0.1:{_ports[id + 2]}\" }}"))}]
            [raft.snapshot]
            max_log_entries_before_snapshot = 20
            retained_log_entries = 0
            [backup]
            to = '{Path.Combine(_folder, "archive")}'
            interval_secs = 1
            """);
        return path;
    }

    private void Start(params int[] nodes)
    {
        foreach (int node in nodes)
        {
            _instances.GetValueOrDefault(node)?.Dispose();
            _instances[node] = RealNode.Run(
                Path.Combine(AppContext.BaseDirectory, "replicated-sqlite"),
                "--urls", Web(node, "").ToString(), "--config", Configure(node), "--scratch", Path.Combine(_folder, $"scratch-{node}"));
        }
    }

    private async Task<int> LeaderAsync()
    {
        int node = 0;
        await UntilOkAsync(() => ReadAsync(_http.GetAsync(Node(node = (node % 3) + 1, "primary"))));
        return node;
    }

    private async Task PlaceAsync(int orders, int at)
    {
        for (int i = 0; i < orders; i++)
        {
            string note = "";
            JsonElement answer = JsonElement.Parse(await UntilOkAsync(() => PostAsync(Web(at, "orders"), new { sku = "tea", count = 1, note = note = $"attempt {++_sent}" })));
            _acknowledged.Add((answer.GetProperty("result").GetInt64(), note));
        }
    }

    private async Task AssertAllRowsAsync()
    {
        foreach (int node in Nodes)
        {
            var query = new { sql = "SELECT id, note, stock FROM orders JOIN products USING (sku) WHERE sku = ?1", parameters = (string[])["tea"] };
            JsonElement[] rows = [.. JsonElement.Parse(await UntilOkAsync(() => PostAsync(Web(node, "query"), query))).GetProperty("values").EnumerateArray()];
            Assert.Subset(rows.Select(row => (row[0].GetInt64(), row[1].GetString()!)).ToHashSet(), _acknowledged.ToHashSet());
            Assert.Equal(rows.Length, rows.DistinctBy(row => row[1].GetString()).Count());

            // The first command too may have been repeated after an unknown outcome.
            Assert.Equal(0, (rows[0][2].GetInt64() + rows.Length) % 1000);
        }
    }

    private Task<(bool IsOk, string Body)> PostAsync(Uri uri, object body) => ReadAsync(_http.PostAsJsonAsync(uri, body));

    private async Task<string> UntilOkAsync(Func<Task<(bool IsOk, string Body)>> ask)
    {
        (bool IsOk, string Body) answer = (false, "");
        await Waiting.UntilAsync(async () => (answer = await ask()).IsOk, () => $"{answer.Body}\n{string.Concat(_instances.Values.Select(instance => instance.Said))}", 2 * Waiting.Limit);
        return answer.Body;
    }

    private static async Task<(bool IsOk, string Body)> ReadAsync(Task<HttpResponseMessage> request)
    {
        try
        {
            using HttpResponseMessage response = await request;
            return (response.StatusCode == HttpStatusCode.OK, await response.Content.ReadAsStringAsync());
        }
        catch (HttpRequestException failure)
        {
            return (false, failure.Message);
        }
    }
}
