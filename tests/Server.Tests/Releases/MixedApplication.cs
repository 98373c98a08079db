using System.Text.Json;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Releases;

/// <summary>Three processes of one application (tests/golden/node), each on the libraries of the last release or on the current ones.</summary>
internal sealed class MixedApplication : IDisposable
{
    public static readonly int[] Nodes = [1, 2, 3];

    private const string ListensOn = " listens on ";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("dengine-mixed-");
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly int[] _ports = FreePorts.Take(Nodes.Length);
    private readonly RealNode?[] _processes = new RealNode?[Nodes.Length];
    private readonly Uri?[] _urls = new Uri?[Nodes.Length];

    public string OutputOf(int node) => _processes[node - 1]?.Output ?? "";

    /// <summary>Starts a node, whose version of the application's <c>Notebook</c> is <paramref name="version"/>.</summary>
    public async Task StartAsync(int node, bool isReleased, int version)
    {
        string program = isReleased ? LastRelease.GoldenNode : GoldenArchive.ProgramOf("node");
        _processes[node - 1]?.Dispose();
        RealNode process = _processes[node - 1] = RealNode.Run(program, WriteConfiguration(node), $"{version}");
        await process.UntilOutputContainsAsync(ListensOn);
        Assert.Equal(isReleased, process.Output.Contains($"DEngine {LastRelease.Version}{ListensOn}", StringComparison.Ordinal));
        Volatile.Write(ref _urls[node - 1], new Uri(process.Output.Split(ListensOn)[1].Split(Environment.NewLine)[0]));
    }

    public async Task StopAsync(int node)
    {
        Volatile.Write(ref _urls[node - 1], null);
        Assert.Equal(0, await _processes[node - 1]!.TerminateAsync());
        AssertNotHalted(node);
    }

    public void AssertNotHalted(int node) => Assert.False(OutputOf(node).Contains("has halted", StringComparison.Ordinal), OutputOf(node));

    public void DeleteData(int node) => Directory.Delete(Path.Combine(_folder.FullName, "db", $"{node}"), recursive: true);

    /// <summary>Repeats a request until it succeeds, and has the expected response if one is given.</summary>
    public Task UntilAsync(int node, string route, string? expected = null)
    {
        string? body = null;
        return Waiting.UntilAsync(
            async () => (body = await TryPostAsync(node, route)) is not null && (expected is null || body == expected),
            () => $"{route} on node {node} returns {body}{Logs()}");
    }

    /// <summary>Makes a node the leader, and sends it an admin request.</summary>
    public async Task AdministerAsync(int node, string route, string? expected = null)
    {
        await UntilAsync(node, "lead");
        await UntilAsync(node, route, expected);
    }

    public async Task<string[]> GetLinesAsync(int node, string route)
    {
        string? body = await TryPostAsync(node, route);
        Assert.True(body is not null, $"{route} on node {node} failed.{Logs()}");
        return JsonSerializer.Deserialize<string[]>(body)!;
    }

    /// <returns>The body of the response, or null if the node is down or the request has failed.</returns>
    public async Task<string?> TryPostAsync(int node, string route)
    {
        if (Volatile.Read(ref _urls[node - 1]) is not { } url) return null;
        try
        {
            using HttpResponseMessage response = await _http.PostAsync(new Uri(url, route), content: null);
            return response.IsSuccessStatusCode ? await response.Content.ReadAsStringAsync() : null;
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }

    public string Logs() => string.Concat(Nodes.Select(node => $"\nNode {node}:\n{string.Join('\n', OutputOf(node).Split('\n').TakeLast(8))}"));

    public void Dispose()
    {
        foreach (RealNode? process in _processes) process?.Dispose();
        _http.Dispose();
        _folder.Delete(recursive: true);
    }

    /// <summary>The log is short, so that a node that was down needs a snapshot, which the other release may have written.</summary>
    private string WriteConfiguration(int node)
    {
        string path = Path.Combine(_folder.FullName, $"{node}.toml");
        File.WriteAllText(path, $"""
            [cluster]
            node_id = {node}
            listen_address = "{EndpointOf(node)}"
            initial_cluster = [{string.Join(", ", Nodes.Select(id => $"{{ id = {id}, address = '{EndpointOf(id)}' }}"))}]
            db_root_dir = '{Path.Combine(_folder.FullName, "db")}'

            [raft.election]
            election_timeout_min = 3000
            election_timeout_max = 4000

            [raft.snapshot]
            max_log_entries_before_snapshot = 100
            retained_log_entries = 0
            """);
        return path;
    }

    private string EndpointOf(int node) => $"127.0.0.1:{_ports[node - 1]}";
}
