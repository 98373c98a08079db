using System.Diagnostics;
using System.Text.Json;
using DEngine.Bench.Cluster;
using DEngine.Bench.Distance;
using DEngine.Bench.Etcd;
using DEngine.Bench.Etcd.Systems;
using DEngine.Bench.Library.Nodes;

namespace DEngine.Bench.Library;

/// <summary>
/// The three processes of one system. They host one cluster after another, so code that the JIT has optimized for the first cluster serves the later ones too.
/// The first process always hosts the leader, for the same reason. Disposing of this object kills the processes.
/// </summary>
internal sealed class LibraryCluster : IDisposable
{
    /// <summary>The nodes are idle if together they use less than this share of one core during <see cref="PollInterval"/>.</summary>
    private const double IdleShare = 0.1;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(40), SettleMax = TimeSpan.FromSeconds(10), WaitTimeout = TimeSpan.FromMinutes(2);

    private readonly string _directory;
    private readonly List<ServerProcess> _processes = [];
    private DelayingRelay[] _relays = [];

    /// <summary>The number of commands that the current cluster has acknowledged, including those of the warm-up.</summary>
    private long _acknowledged;

    public LibraryCluster(LibrarySystem system, LibraryOptions options, DirectoryInfo data)
    {
        (System, _directory) = (system, Path.Combine(data.FullName, $"{system}"));
        Build build = options.BuildOf(system);
        string[] arguments = [NodeHost.Command, build.Libraries, $"{options.LiveMegabytes}"];
        for (int node = 1; node <= NodeCount; node++)
        {
            string name = $"node {node} of {system.Title()}";
            _processes.Add(system == LibrarySystem.Dqlite
                ? new ServerProcess(new ProcessStartInfo(options.Dqlite!, [ItemsSql.Schema]), name, readsResponses: true)
                : Worker.Start(build, arguments, isNode: true, name));
        }
    }

    public LibrarySystem System { get; }

    public TimeSpan ProcessorTime => _processes.Aggregate(TimeSpan.Zero, (sum, process) => sum + process.ExactProcessorTime);

    private int NodeCount => System == LibrarySystem.PlainSqlite ? 1 : 3;

    /// <summary>Starts a new, empty cluster of the kind that the case needs.</summary>
    public async Task StartAsync(LibraryCase line, CancellationToken cancellationToken)
    {
        string[] addresses = [.. FreePorts.Take(NodeCount).Select(port => $"127.0.0.1:{port}")];
        if (line.RoundTripMs > 0) _relays = [.. addresses.Select(address => new DelayingRelay(address, TimeSpan.FromMilliseconds(line.RoundTripMs)))];
        string[] members = line.RoundTripMs > 0 ? [.. _relays.Select(relay => relay.Endpoint)] : addresses;
        NodeKind kind = System switch
        {
            LibrarySystem.DotNext => NodeKind.DotNext,
            LibrarySystem.PlainSqlite => line.Kind == NodeKind.EntityFramework ? NodeKind.PlainEntityFramework : NodeKind.PlainSqlite,
            _ => line.Kind,
        };
        _acknowledged = 0;
        await AskAllAsync(node => new NodeRequest(new NodeSetup(kind, node, Path.Combine(_directory, $"{node}"), addresses[node], members)), cancellationToken);
        await MakeFirstNodeLeaderAsync(cancellationToken);
    }

    public async Task MakeFirstNodeLeaderAsync(CancellationToken cancellationToken)
    {
        for (var clock = Stopwatch.StartNew(); clock.Elapsed < WaitTimeout; await Task.Delay(PollInterval, cancellationToken))
        {
            int leader = Array.FindIndex(await GetStatusAsync(cancellationToken), status => status.IsLeader);
            if (leader == 0) return;
            if (leader > 0) await AskAsync(leader, new NodeRequest(HandOver: true), cancellationToken);
        }

        throw new TimeoutException($"The first node of {System.Title()} did not become the leader in {WaitTimeout.TotalSeconds:0} s.");
    }

    /// <summary>Runs a load, and returns as soon as its last command is acknowledged.</summary>
    public async Task<TurnResult> LoadAsync(LibraryCase line, double seconds, bool isWarmUp, CancellationToken cancellationToken)
    {
        var load = new LoadTurn(line.InFlight, line.BatchSize, seconds, line.Sql, isWarmUp);
        TurnResult turn = (await AskAsync(line.IsAtFollower ? 1 : 0, new NodeRequest(Load: load), cancellationToken)).Turn!;
        if (line.Sql is SqlOperation.None or SqlOperation.Insert) _acknowledged += turn.Commands;
        return turn;
    }

    /// <summary>Runs a load, and waits for the work that it leaves behind, such as a follower's catch-up. That work counts toward the CPU time.</summary>
    /// <exception cref="IOException">A command has failed, or the leader has changed.</exception>
    public async Task<TurnResult> TakeTurnAsync(LibraryCase line, double seconds, CancellationToken cancellationToken)
    {
        TimeSpan before = ProcessorTime;
        TurnResult turn = await LoadAsync(line, seconds, isWarmUp: false, cancellationToken);
        await SettleAsync(cancellationToken);
        turn = turn with { CpuSeconds = (ProcessorTime - before).TotalSeconds };
        return (await AskAsync(0, new NodeRequest(), cancellationToken)).IsLeader
            ? turn
            : throw new IOException($"The leader of {System.Title()} has changed during {line.Key}. Check that the machine is otherwise idle.");
    }

    /// <summary>Waits until the nodes are idle.</summary>
    public async Task SettleAsync(CancellationToken cancellationToken)
    {
        for (var clock = Stopwatch.StartNew(); clock.Elapsed < SettleMax;)
        {
            TimeSpan before = ProcessorTime;
            await Task.Delay(PollInterval, cancellationToken);
            if (ProcessorTime - before < IdleShare * PollInterval) return;
        }
    }

    /// <summary>Returns the time that the three processes have spent compiling.</summary>
    public async Task<double> GetJitSecondsAsync(CancellationToken cancellationToken) =>
        (await GetStatusAsync(cancellationToken)).Sum(status => status.JitSeconds);

    /// <summary>Checks that every replica has applied exactly the acknowledged commands. Then stops the cluster, and deletes its files.</summary>
    /// <exception cref="InvalidDataException">A replica's count is different.</exception>
    public async Task VerifyAndStopAsync(CancellationToken cancellationToken)
    {
        long[] counts;
        var clock = Stopwatch.StartNew();
        do
        {
            await Task.Delay(PollInterval, cancellationToken);
            counts = [.. (await GetStatusAsync(cancellationToken)).Select(status => status.Applied)];
        }
        while (counts.Min() < _acknowledged && clock.Elapsed < WaitTimeout);

        if (counts.Any(count => count != _acknowledged))
            throw new InvalidDataException($"{System.Title()} acknowledged {_acknowledged} commands, but its replicas applied {string.Join(", ", counts)}.");

        await AskAllAsync(_ => new NodeRequest(Stop: true), cancellationToken);
        CloseRelays();
        Directory.Delete(_directory, recursive: true);
    }

    public void Dispose()
    {
        foreach (ServerProcess process in _processes) process.Dispose();
        CloseRelays();
    }

    private void CloseRelays()
    {
        foreach (DelayingRelay relay in _relays) relay.Dispose();
        _relays = [];
    }

    private Task<NodeReply[]> GetStatusAsync(CancellationToken cancellationToken) => AskAllAsync(_ => new NodeRequest(), cancellationToken);

    private Task<NodeReply[]> AskAllAsync(Func<int, NodeRequest> createRequest, CancellationToken cancellationToken) =>
        Task.WhenAll(Enumerable.Range(0, NodeCount).Select(node => AskAsync(node, createRequest(node), cancellationToken)));

    private async Task<NodeReply> AskAsync(int node, NodeRequest nodeRequest, CancellationToken cancellationToken)
    {
        string request = JsonSerializer.Serialize(nodeRequest);
        try
        {
            return JsonSerializer.Deserialize<NodeReply>(
                await _processes[node].AskAsync(request, cancellationToken).WaitAsync(WaitTimeout, cancellationToken))!;
        }
        catch (TimeoutException)
        {
            // If another node has ended, that is the better explanation.
            foreach (ServerProcess process in _processes) process.ThrowIfEnded();
            throw new TimeoutException($"The process of {_processes[node].Endpoint} did not respond in {WaitTimeout.TotalSeconds:0} s to {request}.");
        }
    }
}
