using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using DEngine.Bench.Cluster;

namespace DEngine.Bench.Etcd.Systems;

/// <summary>The processes of one cluster, on free ports and with a directory of their own. Disposing of it kills them and removes the directory.</summary>
internal sealed class NodeGroup : IDisposable
{
    /// <summary>The fraction of one processor below which the nodes together count as idle, measured over <see cref="SettleInterval"/>.</summary>
    private const double RestingShare = 0.1;

    private static readonly TimeSpan SettleInterval = TimeSpan.FromMilliseconds(150), SettleMax = TimeSpan.FromSeconds(10);

    private readonly BenchClusterLayout _layout;
    private readonly ServerProcess?[] _nodes;

    public NodeGroup(Product product, DirectoryInfo data, int nodes, BenchTimeouts timeouts = BenchTimeouts.Default, Func<string, string>? routeTo = null)
    {
        Product = product;
        string[] endpoints = [.. FreePorts.Take(2 * nodes).Select(port => $"127.0.0.1:{port}")];
        _layout = new BenchClusterLayout(data.CreateSubdirectory(Path.GetRandomFileName()).FullName, endpoints[..nodes], endpoints[nodes..], timeouts);
        if (routeTo is not null) _layout = _layout with { RouteTo = routeTo };
        _nodes = new ServerProcess?[nodes];
    }

    public Product Product { get; }

    /// <summary>The timeout for a startup or an election.</summary>
    public TimeSpan StartupTimeout { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>The directory that holds the files of all nodes.</summary>
    public string Root => _layout.Directory;

    public IReadOnlyList<string> Endpoints => _layout.Endpoints;

    /// <summary>The nodes that are running.</summary>
    public IReadOnlyList<ServerProcess> Nodes => [.. _nodes.OfType<ServerProcess>()];

    /// <summary>The total processor time of the running nodes since they started.</summary>
    public TimeSpan ProcessorTime => Nodes.Aggregate(TimeSpan.Zero, (sum, node) => sum + node.ExactProcessorTime);

    /// <summary>Starts the nodes that are not running, without waiting for them.</summary>
    public void Launch()
    {
        for (int node = 0; node < _nodes.Length; node++) _nodes[node] ??= Product.Start(_layout, node);
    }

    /// <summary>Starts the nodes that are not running, and waits until they listen, so that no client backs off from a closed port.</summary>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        Launch();
        foreach (string endpoint in Endpoints)
            await UntilAsync($"listen at {endpoint}", () => ListensAsync(endpoint), TimeSpan.FromMilliseconds(5), cancellationToken);
    }

    /// <summary>Kills a node with SIGKILL.</summary>
    public void Kill(int node)
    {
        _nodes[node]?.Dispose();
        _nodes[node] = null;
    }

    /// <summary>
    /// Suspends the nodes and their clients. It returns when their last syncs have finished, so that those do not overlap with another cluster's turn.
    /// </summary>
    public void Suspend(params ServerProcess[] clients)
    {
        if (!Product.SurvivesSuspension) return;
        ServerProcess[] processes = [.. Nodes, .. clients];
        foreach (ServerProcess process in processes) process.Pause();
        foreach (ServerProcess process in processes)
        {
            while (!Linux.IsStopped(process.Id)) Thread.Sleep(1);
        }
    }

    /// <summary>Resumes the suspended nodes and their clients for the duration of the work.</summary>
    public async Task<T> AwakeAsync<T>(Func<Task<T>> work, params ServerProcess[] clients)
    {
        foreach (ServerProcess process in Nodes.Concat(clients)) process.Continue();
        try
        {
            return await work();
        }
        finally
        {
            // This throws if a node has exited, which explains any failure of the work better than the work's own exception.
            Suspend(clients);
        }
    }

    /// <summary>Lets the nodes finish their background work, and returns the processor time that it took.</summary>
    public async Task<TimeSpan> SettleAsync(CancellationToken cancellationToken)
    {
        TimeSpan first = ProcessorTime, busyUntil = first;
        for (long begun = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(begun) < SettleMax; busyUntil = ProcessorTime)
        {
            await Task.Delay(SettleInterval, cancellationToken);
            if (ProcessorTime - busyUntil < RestingShare * SettleInterval) break;
        }

        return busyUntil - first;
    }

    public void ThrowIfEnded()
    {
        foreach (ServerProcess node in Nodes) node.ThrowIfEnded();
    }

    public async Task<int> FindLeaderAsync(CancellationToken cancellationToken)
    {
        int leader = -1;
        await UntilAsync("elect a leader", async () => (leader = await LeaderAsync(cancellationToken)) >= 0, TimeSpan.FromMilliseconds(50), cancellationToken);
        return leader;
    }

    /// <summary>Makes the first node the leader, because that node receives the load.</summary>
    public Task MakeFirstNodeLeaderAsync(CancellationToken cancellationToken) => UntilAsync(
        "make its first node the leader",
        async () =>
        {
            int leader = await LeaderAsync(cancellationToken);
            if (leader > 0) await Product.HandOverAsync(_nodes[leader]!, _nodes[0]!, cancellationToken);
            return leader == 0;
        },
        TimeSpan.FromMilliseconds(50),
        cancellationToken);

    /// <summary>
    /// Waits for a condition. Throws an exception if a node exits meanwhile, or after <see cref="StartupTimeout"/>.
    /// <paramref name="what"/> completes the message "dengine did not".
    /// </summary>
    public async Task UntilAsync(string what, Func<Task<bool>> isDone, TimeSpan interval, CancellationToken cancellationToken)
    {
        long begun = Stopwatch.GetTimestamp();
        while (!await isDone())
        {
            await Task.Delay(interval, cancellationToken);
            ThrowIfEnded();
            if (Stopwatch.GetElapsedTime(begun) > StartupTimeout)
                throw new TimeoutException($"{Product.Label(Product.Name)} did not {what} in {StartupTimeout.TotalSeconds} s.");
        }
    }

    public void Dispose()
    {
        for (int node = 0; node < _nodes.Length; node++) Kill(node);
        Directory.Delete(_layout.Directory, recursive: true);
    }

    /// <summary>Returns the index of the leader, or -1 if there is none.</summary>
    private async Task<int> LeaderAsync(CancellationToken cancellationToken)
    {
        for (int node = 0; node < _nodes.Length; node++)
        {
            if (_nodes[node] is { } process && await Product.LeadsAsync(process, cancellationToken)) return node;
        }

        return -1;
    }

    private static async Task<bool> ListensAsync(string endpoint)
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        using var connect = new SocketAsyncEventArgs { RemoteEndPoint = IPEndPoint.Parse(endpoint) };
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        connect.Completed += (_, _) => done.SetResult();

        // This overload reports a refused connection without an exception, whose cost would slow down the startup that is being timed.
        if (socket.ConnectAsync(connect)) await done.Task;
        return connect.SocketError == SocketError.Success;
    }
}
