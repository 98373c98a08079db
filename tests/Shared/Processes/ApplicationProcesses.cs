using System.Collections.Concurrent;
using System.Net.Sockets;
using System.Text.Json;
using DEngine.Server.Tests;
using DEngine.Server.Tests.Processes;

namespace DEngine.Tests.Shared;

/// <summary>Three processes of a web application that embeds a node, and takes the options --urls and --config.</summary>
/// <param name="usualProgram">The name of an executable next to the tests.</param>
internal abstract class ApplicationProcesses(string usualProgram) : IDisposable
{
    public static readonly int[] Nodes = [1, 2, 3];

    private readonly string _folder = Directory.CreateTempSubdirectory("dengine-application-").FullName;
    private readonly int[] _ports = FreePorts.Take(6);
    private readonly ConcurrentDictionary<int, RealNode> _instances = [];

    /// <summary>Further sections for the configuration files.</summary>
    public string Settings { get; set; } = "";

    /// <summary>The setting <c>retained_log_entries</c>. With the default of 0, a node that is behind soon needs a snapshot.</summary>
    public int RetainedEntries { get; set; }

    /// <summary>The only voter of a cluster that the other nodes join, or null if all nodes start as voters.</summary>
    public int? Founder { get; set; }

    public RealNode this[int node] => _instances[node];

    protected HttpClient Http { get; } = new(new SocketsHttpHandler { UseProxy = false });

    public string PathOf(string name) => Path.Combine(_folder, name);

    /// <summary>Each node has its own root, so that one of them can be a small disk.</summary>
    public string RootOf(int node) => Directory.CreateDirectory(PathOf($"db{node}")).FullName;

    public string DataOf(int node) => Path.Combine(RootOf(node), $"{node}");

    public string Configure(int node)
    {
        Directory.CreateDirectory(PathOf("archive"));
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

    public void Start(int node, string? program = null, params string[] around)
    {
        _instances.GetValueOrDefault(node)?.Dispose();
        _instances[node] = RealNode.Run(
            [.. around, Path.Combine(AppContext.BaseDirectory, program ?? usualProgram), "--urls", Web(node, "").ToString(), "--config", Configure(node)]);
    }

    public void StartRemaining()
    {
        foreach (int node in Nodes.Except(_instances.Keys)) Start(node);
    }

    public async Task<int> LeaderAsync()
    {
        int node = 0;
        await UntilOkAsync(() => Http.GetAsync(new Uri($"http://{EndpointOf(node = (node % 3) + 1)}/primary")));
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
                output = command.Output;
                return code == 0;
            },
            () => output + Logs());
    }

    /// <summary>Runs a scenario while every node receives requests.</summary>
    public async Task UnderLoadAsync(Func<Task> scenario)
    {
        using var stop = new CancellationTokenSource();
        Task[] callers = [.. Nodes.Select(async node =>
        {
            while (!stop.IsCancellationRequested) await SendLoadAsync(node);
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

    public void Dispose()
    {
        foreach (RealNode instance in _instances.Values) instance.Dispose();
        Http.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    /// <summary>Sends one request of the workload, and waits until it has succeeded.</summary>
    protected abstract Task SendLoadAsync(int node);

    protected Uri Web(int node, string path) => new($"http://127.0.0.1:{_ports[node - 1]}/{path}");

    protected string Logs() => string.Concat(_instances.Values.Select(instance => $"\n{string.Join('\n', instance.Output.Split('\n').TakeLast(15))}"));

    protected async Task<JsonElement> UntilOkAsync(Func<Task<HttpResponseMessage>> request)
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
                catch (Exception failure) when (failure is HttpRequestException or SocketException)
                {
                    body = failure.Message;
                    return false;
                }
            },
            () => body + Logs(),
            2 * Waiting.Limit);
        return body.StartsWith('{') ? JsonElement.Parse(body) : default;
    }

    private IEnumerable<string> MembersKnownTo(int node) =>
        from id in Nodes
        let isVoter = Founder is null || id == Founder
        where isVoter || id == node
        select $"{{ id = {id}, address = '{EndpointOf(id)}'{(isVoter ? "" : ", role = 'learner', status = 'promotable'")} }}";
}
