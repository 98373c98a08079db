using System.Text.Json.Nodes;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Torture.Faults;

/// <summary>One machine: a disk, a proxy, and the process that runs there now.</summary>
internal sealed class TortureNode : IDisposable
{
    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(10) };

    private readonly Lock _gate = new();
    private readonly string _directory;
    private RealNode? _process;
    private bool _isDisposed;

    /// <param name="id">The node id.</param>
    /// <param name="directory">The directory for its configuration and its log.</param>
    /// <param name="hasSmallDisk">Whether its disk can be filled.</param>
    public TortureNode(int id, string directory, bool hasSmallDisk)
    {
        int port = FreePorts.Take(1)[0];
        (Id, Address, _directory) = (id, $"127.0.0.1:{port}", directory);
        Proxy = new PeerProxy(port);
        Volume = new Volume(Path.Combine(directory, $"disk{id}"), hasSmallDisk);
    }

    public int Id { get; }

    /// <summary>The address at which clients reach the node, bypassing its proxy.</summary>
    public string Address { get; }

    public PeerProxy Proxy { get; }

    public Volume Volume { get; }

    /// <summary>A fault holds this while it has the process down or frozen.</summary>
    public SemaphoreSlim ProcessLock { get; } = new(1);

    /// <summary>A fault holds this while it keeps the disk full, or needs free space on it.</summary>
    public SemaphoreSlim DiskLock { get; } = new(1);

    public bool IsUp => _process is not null;

    /// <summary>Writes its configuration.</summary>
    /// <param name="voters">The voters. This node is added as a learner unless it is one of them.</param>
    /// <param name="settings">More fields of <c>[cluster]</c>, and more sections.</param>
    public string Configure(IReadOnlyCollection<TortureNode> voters, string settings)
    {
        string config = Path.Combine(_directory, $"node{Id}.toml");
        IEnumerable<string> members = voters.Union([this])
            .Select(node => $"{{ id = {node.Id}, address = '{node.Proxy.Address}', role = '{(voters.Contains(node) ? "voter" : "learner")}' }}");
        File.WriteAllText(config, $"""
            [cluster]
            node_id = {Id}
            listen_address = "{Address}"
            initial_cluster = [{string.Join(", ", members)}]
            db_root_dir = "{Volume.Path}/db"
            log_dir = "{_directory}/disk{Id}/logs"
            {settings}
            """);
        return config;
    }

    public void Start(string config, bool isApplication)
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            _process = isApplication ? RealNode.Run(Application.Command(config)) : new RealNode(config, "env", "LOG_LEVEL=info");
        }
    }

    /// <summary>Stops the process, with kill -9 or gracefully.</summary>
    public async Task StopAsync(bool kills = true)
    {
        ThrowIfEnded();
        using RealNode? process = TakeProcess();
        if (process is null) return;
        await (kills ? process.KillAsync() : process.TerminateAsync());
        KeepOutput(process);
    }

    public Task SignalAsync(string name) => _process!.SignalAsync(name);

    public void LoseData()
    {
        DirectoryInfo data = new(Path.Combine(Volume.Path, "db"));
        if (data.Exists) data.Delete(recursive: true);
    }

    /// <exception cref="FindingException">The process has ended by itself, which no fault of the run allows.</exception>
    public void ThrowIfEnded()
    {
        lock (_gate)
        {
            if (_process is { HasExited: true, Output: var reported })
                throw new FindingException($"node {Id} has ended by itself: …{reported[Math.Max(0, reported.Length - 2000)..]}");
        }
    }

    /// <summary>Returns the node's response to a GET, or null if the request fails.</summary>
    public async Task<JsonNode?> AskAsync(string path)
    {
        try
        {
            return JsonNode.Parse(await Http.GetStringAsync(new Uri($"http://{Address}{path}")));
        }
        catch (Exception error) when (error is HttpRequestException or TaskCanceledException)
        {
            return null;
        }
    }

    public async Task<bool> IsReadyAsync() => await AskAsync("/readyz") is not null;

    public void Dispose()
    {
        lock (_gate)
        {
            if (_isDisposed) return;
            _isDisposed = true;
        }

        using (RealNode? process = TakeProcess())
        {
            if (process is not null) KeepOutput(process);
        }

        Proxy.Dispose();
        Volume.Dispose();
    }

    private RealNode? TakeProcess()
    {
        lock (_gate)
        {
            (RealNode? taken, _process) = (_process, null);
            return taken;
        }
    }

    private void KeepOutput(RealNode process) => File.AppendAllText(Path.Combine(_directory, $"node{Id}.log"), $"{process.Output}--- the process ends here\n");
}
