using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using DEngine.Configuration;

namespace DEngine.Server.Running;

/// <summary>The scenario that <c>dengine demo</c> runs. It uses three engines on free ports, in a temporary directory that is deleted afterwards.</summary>
internal sealed class Demonstration(TextWriter output) : IAsyncDisposable
{
    private const int Nodes = 3;
    private const int Writes = 100;
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dengine-demo-");
    private readonly SortedDictionary<uint, EmbeddedEngine> _running = [];
    private ClusterMember[] _members = [];

    /// <summary>Runs the scenario. Returns false if an acknowledged write is missing or wrong at the end.</summary>
    public async Task<bool> RunAsync(CancellationToken cancellationToken)
    {
        using CancellationTokenSource timeoutSource = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeoutSource.CancelAfter(WaitTimeout);
        CancellationToken ct = timeoutSource.Token;

        LeaderInfo first = await StartAsync(ct).ConfigureAwait(false);
        await WriteAsync("before", "Each succeeds only after a majority of the nodes has it on disk", ct).ConfigureAwait(false);
        LeaderInfo second = await StopLeaderAsync(first, ct).ConfigureAwait(false);
        await WriteAsync("after", "Two of three nodes are a majority, so the cluster keeps working", ct).ConfigureAwait(false);
        await RestartNodeAsync(first.NodeId, second, ct).ConfigureAwait(false);
        return await ReadBackAsync(first.NodeId, ct).ConfigureAwait(false);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (EmbeddedEngine engine in _running.Values)
            await engine.DisposeAsync().ConfigureAwait(false);
        _directory.Delete(recursive: true);
    }

    private async Task<LeaderInfo> StartAsync(CancellationToken ct)
    {
        _members = [.. FreePorts().Select((port, i) => new ClusterMember { Id = (uint)i + 1, Address = $"127.0.0.1:{port}" })];
        PrintStep("1. Start", $"Three nodes start on {string.Join(", ", _members.Select(m => m.Address))}. Each has its own log on disk.");
        long start = Stopwatch.GetTimestamp();
        foreach (ClusterMember member in _members)
            await StartNodeAsync(member.Id, ct).ConfigureAwait(false);
        LeaderInfo leader = await _running[1].WaitReadyAsync(ct).ConfigureAwait(false);
        PrintStep("2. Elect",
            $"The nodes hold an election. Node {leader.NodeId} wins a majority and becomes the leader (term {leader.Term}) after {Since(start)}.");
        return leader;
    }

    private async Task WriteAsync(string prefix, string why, CancellationToken ct)
    {
        EmbeddedEngine[] engines = [.. _running.Values];
        long start = Stopwatch.GetTimestamp();
        for (int i = 0; i < Writes; i++)
            _ = await engines[i % engines.Length].Client.PutAsync(Key(prefix, i), Value(prefix, i), ct).ConfigureAwait(false);
        PrintStep("   Write", $"{Writes} sequential writes take {Since(start)}. {why}.");
    }

    private async Task<LeaderInfo> StopLeaderAsync(LeaderInfo leader, CancellationToken ct)
    {
        PrintStep("3. Stop the leader", $"Node {leader.NodeId} shuts down gracefully. It hands leadership to a node that has every acknowledged write.");
        _ = _running.Remove(leader.NodeId, out EmbeddedEngine? stopped);
        EmbeddedEngine other = _running.Values.First();
        long start = Stopwatch.GetTimestamp();
        Task stopping = stopped!.DisposeAsync().AsTask();

        while (true)
        {
            try
            {
                _ = await other.Client.PutAsync("failover", "done", ct).ConfigureAwait(false);
                if (other.Leader is { } next && next.NodeId != leader.NodeId)
                {
                    PrintStep(
                        "4. Fail over", $"Node {next.NodeId} is the new leader (term {next.Term}). A write succeeds {Since(start)} after the shutdown began.");
                    await stopping.WaitAsync(ct).ConfigureAwait(false);
                    return next;
                }
            }
            catch (DEngineException e) when (TransientErrors.IsTransientForIdempotentWrite(e) && e is not NotReadyException)
            {
                // The leader is changing, and it is safe to write the same value again. NotReadyException is not retried, because a running node that is not
                // ready has stopped permanently.
            }
            await Task.Delay(TimeSpan.FromMilliseconds(1), ct).ConfigureAwait(false);
        }
    }

    private async Task RestartNodeAsync(uint node, LeaderInfo leader, CancellationToken ct)
    {
        long start = Stopwatch.GetTimestamp();
        await StartNodeAsync(node, ct).ConfigureAwait(false);
        _ = await _running[node].WaitReadyAsync(ct).ConfigureAwait(false);
        PrintStep("5. Restart", $"Node {node} restarts from its log and follows node {leader.NodeId}. It catches up in {Since(start)}.");
    }

    private async Task<bool> ReadBackAsync(uint node, CancellationToken ct)
    {
        int wrong = 0;
        foreach (string prefix in new[] { "before", "after" })
        {
            for (int i = 0; i < Writes; i++)
            {
                KeyValueEntry? entry = await _running[node].Client.GetAsync(Key(prefix, i), cancellationToken: ct).ConfigureAwait(false);
                wrong += entry?.ValueText == Value(prefix, i) ? 0 : 1;
            }
        }

        PrintStep("6. Read back", wrong == 0
            ? $"All {2 * Writes} keys are read through node {node}, which was down for half of the writes. Every value is correct."
            : $"{wrong} of {2 * Writes} acknowledged keys are missing or WRONG. This is a bug: please report it.");
        output.WriteLine();
        output.WriteLine("To run your own cluster, use 'dengine start --config FILE' on three machines, then 'dengine put KEY VALUE'.");
        return wrong == 0;
    }

    private async Task StartNodeAsync(uint id, CancellationToken ct)
    {
        DEngineOptions options = new()
        {
            Cluster =
            {
                NodeId = id,
                ListenAddress = _members[id - 1].Address,
                InitialCluster = _members,
                DbRootDir = Path.Combine(_directory.FullName, "db"),
                LogDir = Path.Combine(_directory.FullName, "logs"),
            },
        };
        _running[id] = await EmbeddedEngine.StartAsync(options, cancellationToken: ct).ConfigureAwait(false);
    }

    private void PrintStep(string step, string text) => output.WriteLine($"{step,-19} {text}");

    private static string Since(long start) => $"{Stopwatch.GetElapsedTime(start).TotalMilliseconds:0} ms";

    private static string Key(string prefix, int i) => $"{prefix}/{i:000}";

    private static string Value(string prefix, int i) => $"value {i} written {prefix}";

    /// <summary>Finds a free port for each node. All ports are bound at the same time, so that they are distinct.</summary>
    private static int[] FreePorts()
    {
        Socket[] holders = [.. Enumerable.Range(0, Nodes).Select(_ => new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp))];
        try
        {
            return [.. holders.Select(holder =>
            {
                holder.Bind(new IPEndPoint(IPAddress.Loopback, 0));
                return ((IPEndPoint)holder.LocalEndPoint!).Port;
            })];
        }
        finally
        {
            foreach (Socket holder in holders)
                holder.Dispose();
        }
    }
}
