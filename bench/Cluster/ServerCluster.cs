namespace DEngine.Bench.Cluster;

/// <summary>Three servers on this machine, with their data in a temporary directory.</summary>
internal sealed class ServerCluster : IDisposable
{
    private const int Nodes = 3;
    private static readonly TimeSpan StartupTimeout = TimeSpan.FromSeconds(60);

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dengine-bench-");
    private readonly List<ServerProcess> _servers = [];
    private readonly Dictionary<ServerProcess, DirectoryInfo> _data = [];

    private ServerCluster()
    {
    }

    /// <summary>The HOST:PORT of each server, with the leader first.</summary>
    public IReadOnlyList<string> Endpoints => [.. _servers.Select(server => server.Endpoint)];

    /// <summary>The process id of each server, with the leader first.</summary>
    public IEnumerable<int> ProcessIds => _servers.Select(server => server.Id);

    /// <summary>The servers, with the leader first.</summary>
    public IReadOnlyList<ServerProcess> Servers => _servers;

    /// <summary>The follower that is last in <see cref="Endpoints"/>. It is always the same one.</summary>
    public ServerProcess LastFollower => _servers[^1];

    public static Task<ServerCluster> StartAsync(string executable, CancellationToken cancellationToken) => StartAsync(executable, "", cancellationToken);

    /// <summary>Starts the cluster with additional TOML lines in each node's configuration file.</summary>
    public static async Task<ServerCluster> StartAsync(string executable, string settings, CancellationToken cancellationToken)
    {
        var cluster = new ServerCluster();
        try
        {
            cluster.StartServers(executable, settings);
            await cluster.PutLeaderFirstAsync(cancellationToken);
            return cluster;
        }
        catch
        {
            cluster.Dispose();
            throw;
        }
    }

    /// <summary>Returns the processor time of each server, with the leader first.</summary>
    public IReadOnlyList<TimeSpan> ProcessorTimes() => [.. _servers.Select(server => server.ProcessorTime)];

    /// <summary>Returns the total size of the files in a server's data directory. A file may be deleted while they are listed.</summary>
    public long DiskBytesOf(ServerProcess server) => _data[server].EnumerateFiles("*", SearchOption.AllDirectories).Sum(file => file.Exists ? file.Length : 0);

    public void Dispose()
    {
        foreach (ServerProcess server in _servers) server.Dispose();
        _directory.Delete(recursive: true);
    }

    /// <summary>
    /// Writes the configuration of the node with the given zero-based index into the directory that will hold its data, and returns the file's path.
    /// </summary>
    public static string WriteConfig(string directory, IReadOnlyList<string> endpoints, int node, string settings = "", Func<string, string>? routeTo = null)
    {
        string members =
            string.Join(", ", endpoints.Select((endpoint, i) => $$"""{ id = {{i + 1}}, address = "{{routeTo?.Invoke(endpoint) ?? endpoint}}" }"""));
        string path = Path.Combine(directory, $"n{node + 1}.toml");
        File.WriteAllText(path, $"""
            [cluster]
            node_id = {node + 1}
            listen_address = "{endpoints[node]}"
            initial_cluster = [{members}]
            db_root_dir = '{Path.Combine(directory, "db")}'
            log_dir = '{Path.Combine(directory, "logs")}'
            {settings}

            """);
        return path;
    }

    private void StartServers(string executable, string settings)
    {
        string[] endpoints = [.. FreePorts.Take(Nodes).Select(port => $"127.0.0.1:{port}")];
        for (int i = 0; i < Nodes; i++)
        {
            _servers.Add(new ServerProcess(executable, WriteConfig(_directory.FullName, endpoints, i, settings), endpoints[i]));
            _data.Add(_servers[i], new DirectoryInfo(Path.Combine(_directory.FullName, "db", $"{i + 1}")));
        }
    }

    private async Task PutLeaderFirstAsync(CancellationToken cancellationToken)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(2) };
        using var timeoutSource = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeoutSource.CancelAfter(StartupTimeout);
        while (true)
        {
            foreach (ServerProcess server in _servers)
            {
                server.ThrowIfEnded();
                if (!await LeadsAsync(http, server.Endpoint, timeoutSource.Token)) continue;
                _servers.Remove(server);
                _servers.Insert(0, server);
                return;
            }

            await Task.Delay(100, timeoutSource.Token);
        }
    }

    public static async Task<bool> LeadsAsync(HttpClient http, string endpoint, CancellationToken cancellationToken)
    {
        try
        {
            using HttpResponseMessage response = await http.GetAsync(new Uri($"http://{endpoint}/primary"), cancellationToken);
            return response.IsSuccessStatusCode;
        }
        catch (Exception error) when (error is HttpRequestException or TaskCanceledException && !cancellationToken.IsCancellationRequested)
        {
            return false;
        }
    }
}
