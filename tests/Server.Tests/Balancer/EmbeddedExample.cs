using System.Globalization;
using System.Text.RegularExpressions;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Balancer;

/// <summary>Runs examples/three-nodes-embedded with its own files. Callers name the example's ports, which are mapped to free ones.</summary>
internal sealed partial class EmbeddedExample : IDisposable
{
    public const int BalancerPort = 8080;

    private static readonly int[] ShippedPorts = [BalancerPort, 8081, 8082, 8083, 9081, 9082, 9083, 9181, 9182, 9183, 10001, 10002, 10003];

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dengine-embedded-");
    private readonly Dictionary<int, int> _ports = ShippedPorts.Zip(FreePorts.Take(ShippedPorts.Length)).ToDictionary();
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly Dictionary<int, RealNode> _instances = [];
    private RealNode? _balancer;

    public RealNode this[int node] => _instances[node];

    /// <summary>Starts the nodes, and completes when they are ready.</summary>
    public async Task StartAsync(params int[] nodes)
    {
        foreach (int node in nodes)
        {
            _instances.GetValueOrDefault(node)?.Dispose();
            _instances[node] = RealNode.Run(
                Path.Combine(AppContext.BaseDirectory, "three-nodes-embedded"),
                "--port", $"{_ports[8080 + node]}", "--health-port", $"{_ports[10000 + node]}", "--config-path", Copy($"n{node}.toml"));
        }

        foreach (int node in nodes) await UntilAsync($"node {node} is ready", async () => (await GetAsync(10000 + node, "/readyz")).Status == 200);
    }

    public void StartBalancer() => _balancer = RealNode.Run(HAProxyFactAttribute.Executable!, "-db", "-f", Copy("haproxy.cfg"));

    public async Task<int> LeaderAsync()
    {
        int node = 0;
        await UntilAsync("a node leads", async () =>
        {
            node = (node % 3) + 1;
            return (await GetAsync(10000 + node, "/primary")).Status == 200;
        });
        return node;
    }

    public Task<(int Status, string Body)> GetAsync(int port, string path) => ReadAsync(_http.GetAsync(UriOf(port, path)));

    public Task<(int Status, string Body)> PutAsync(int port, string key, string? value) =>
        ReadAsync(_http.PostAsJsonAsync(UriOf(port, "/kv"), new { key, value }));

    public Task UntilAsync(string what, Func<Task<bool>> holds) =>
        Waiting.UntilAsync(holds, () => $"{_balancer?.Output}{string.Concat(_instances.Values.Select(n => n.Output))}", text: what);

    public void Dispose()
    {
        _balancer?.Dispose();
        foreach (RealNode instance in _instances.Values) instance.Dispose();
        _http.Dispose();
        _directory.Delete(recursive: true);
    }

    /// <summary>Returns status 0 if there was no response.</summary>
    private static async Task<(int Status, string Body)> ReadAsync(Task<HttpResponseMessage> request)
    {
        try
        {
            using HttpResponseMessage response = await request;
            return ((int)response.StatusCode, await response.Content.ReadAsStringAsync());
        }
        catch (HttpRequestException error)
        {
            return (0, error.Message);
        }
    }

    private Uri UriOf(int port, string path) => new($"http://127.0.0.1:{_ports[port]}{path}");

    private string Copy(string name)
    {
        string text = File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "embedded-example", name));
        text = Port().Replace(text, port => $"{_ports[int.Parse(port.Value, CultureInfo.InvariantCulture)]}");
        string path = Path.Combine(_directory.FullName, name);
        File.WriteAllText(path, text.Replace("\"./", $"\"{_directory.FullName}/", StringComparison.Ordinal));
        return path;
    }

    [GeneratedRegex(@"(?<=127\.0\.0\.1:|port |port = )\d+")]
    private static partial Regex Port();
}
