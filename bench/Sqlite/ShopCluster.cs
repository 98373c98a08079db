using System.Diagnostics;
using System.Net;
using System.Text.Json;
using DEngine.Bench.Cluster;
using DEngine.Bench.Large;

namespace DEngine.Bench.Sqlite;

/// <summary>Three processes of examples/sqlite, each with a heap limit of 512 MiB. Nodes are numbered from 1.</summary>
internal sealed class ShopCluster(string executable, CancellationToken stop) : IDisposable
{
    public static readonly int[] Nodes = [1, 2, 3];

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(10), Pause = TimeSpan.FromMilliseconds(100);

    private readonly int[] _ports = FreePorts.Take(6);
    private readonly Dictionary<int, (Process Process, PeakMeter Memory)> _running = [];
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    public string Folder { get; } = Directory.CreateTempSubdirectory("dengine-sqlite-").FullName;

    public long WrittenBytes => _running.Values.Sum(static node => Linux.ProcessFigure(node.Process.Id, "io", "write_bytes:") ?? 0);

    public TimeSpan ProcessorTime => TimeSpan.FromTicks(_running.Keys.Sum(node => ProcessorTimeOf(node).Ticks));

    public TimeSpan ProcessorTimeOf(int node) => Linux.ProcessorTime(_running[node].Process.Id);

    public string LogOf(int node) => File.ReadAllText(Path.Combine(Folder, $"{node}.log"));

    /// <summary>Returns the highest peak memory of any node since the last call.</summary>
    public long TakePeakMemory() => _running.Values.Max(static node => node.Memory.Take());

    public void Start(int node)
    {
        string members = string.Join(", ", Nodes.Select(id => $"{{ id = {id}, address = \"127.0.0.1:{_ports[id + 2]}\" }}"));
        File.WriteAllText(
            Path.Combine(Folder, $"{node}.toml"),
            $"[cluster]\nnode_id = {node}\nlisten_address = \"127.0.0.1:{_ports[node + 2]}\"\ndb_root_dir = \"db\"\ninitial_cluster = [{members}]\n");

        string[] arguments = ["--urls", WebOf(node, "").ToString(), "--config", $"{node}.toml"];
        var start = new ProcessStartInfo("sh", ["-c", $"exec \"$@\" >>{node}.log 2>&1", "sh", Path.GetFullPath(executable), .. arguments])
        {
            WorkingDirectory = Folder,
        };
        start.Environment["DOTNET_GCHeapHardLimit"] = $"{512 << 20:x}";
        Process process = Process.Start(start)!;
        _running[node] = (process, PeakMeter.OfMemory(process.Id));
    }

    public void Kill(int node)
    {
        _running.Remove(node, out (Process Process, PeakMeter Memory) killed);
        killed.Memory.Dispose();
        killed.Process.Kill();
        killed.Process.WaitForExit();
        killed.Process.Dispose();
    }

    public async Task<int> LeaderAsync()
    {
        int node = 0;
        await UntilAsync(async () => (await SendAsync(NodeOf(node = (node % 3) + 1, "primary"), body: null)).Status == HttpStatusCode.OK);
        return node;
    }

    /// <summary>Retries a command until it is acknowledged, so it may take effect more than once.</summary>
    public Task CommandAsync(int node, string path, object body) =>
        UntilAsync(async () => (await SendAsync(WebOf(node, path), body)).Status == HttpStatusCode.OK);

    /// <summary>Waits until a node responds to a query, and returns the id of the newest order.</summary>
    public async Task<long> NewestOrderAsync(int node)
    {
        (HttpStatusCode Status, string Body) response = (default, "");
        await UntilAsync(async () =>
            (response = await SendAsync(WebOf(node, "query"), new { sql = "SELECT coalesce(max(id), 0) FROM orders" })).Status == HttpStatusCode.OK);
        using JsonDocument rows = JsonDocument.Parse(response.Body);
        return rows.RootElement.GetProperty("values")[0][0].GetInt64();
    }

    /// <exception cref="IOException">A node has exited, or the wait has timed out.</exception>
    public async Task UntilAsync(Func<Task<bool>> condition)
    {
        for (long began = Stopwatch.GetTimestamp(); !await condition(); await Task.Delay(Pause, stop))
        {
            foreach ((int node, (Process process, _)) in _running)
            {
                if (process.HasExited) throw new IOException($"Node {node} exited:\n{string.Join('\n', LogOf(node).Split('\n').TakeLast(20))}");
            }

            if (Stopwatch.GetElapsedTime(began) > WaitTimeout)
                throw new IOException($"The cluster has made no progress for {WaitTimeout.TotalMinutes} minutes.");
        }
    }

    public void Dispose()
    {
        foreach (int node in _running.Keys.ToArray()) Kill(node);
        _http.Dispose();
        Directory.Delete(Folder, recursive: true);
    }

    private Uri WebOf(int node, string path) => new($"http://127.0.0.1:{_ports[node - 1]}/{path}");

    private Uri NodeOf(int node, string path) => new($"http://127.0.0.1:{_ports[node + 2]}/{path}");

    private async Task<(HttpStatusCode Status, string Body)> SendAsync(Uri uri, object? body)
    {
        try
        {
            using HttpResponseMessage response = await (body is null ? _http.GetAsync(uri, stop) : _http.PostAsJsonAsync(uri, body, stop));
            return (response.StatusCode, await response.Content.ReadAsStringAsync(stop));
        }
        catch (HttpRequestException failure)
        {
            return (HttpStatusCode.ServiceUnavailable, failure.Message);
        }
    }
}
