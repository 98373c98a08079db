using System.Collections.Concurrent;
using System.Net;
using DEngine.Configuration;
using DEngine.Engine;

namespace DEngine;

/// <summary>
/// An in-process cluster for testing an application, with real nodes on free loopback ports and their data in a temporary directory. A fatal error on a node
/// does not terminate the process, but is thrown by the next wait or on disposal. Start and stop nodes from one thread at a time.
/// </summary>
/// <example>
/// <code>
/// using DEngine;
///
/// await using EmbeddedTestCluster cluster = await EmbeddedTestCluster.StartAsync(nodes: 3);
/// EmbeddedEngine leader = await cluster.WaitForLeaderAsync();
/// await leader.Client.PutAsync("greeting", "hello");
///
/// // The write survives a failover.
/// await cluster.StopNodeAsync(leader.NodeId);
/// leader = await cluster.WaitForLeaderAsync();
/// Console.WriteLine((await leader.Client.GetAsync("greeting"))?.ValueText);
/// </code>
/// </example>
public sealed class EmbeddedTestCluster : IAsyncDisposable
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dengine-test-");
    private readonly ConcurrentQueue<Exception> _failures = new();
    private readonly PortReservation[] _ports;
    private readonly EmbeddedEngine?[] _engines;
    private readonly EngineServices _services;
    private readonly Action<DEngineOptions>? _configure;
    private bool _isDisposed;

    private EmbeddedTestCluster(int nodes, EngineServices services, Action<DEngineOptions>? configure)
    {
        _ports = [.. Enumerable.Range(0, nodes).Select(_ => new PortReservation(IPAddress.Loopback))];
        _engines = new EmbeddedEngine?[nodes];
        _services = services;
        _configure = configure;
        Endpoints = [.. _ports.Select(reserved => $"127.0.0.1:{reserved.Port}")];
    }

    /// <summary>Gets the HOST:PORT address of every node, running or not, for use with a <see cref="DEngineClient"/>. Node 1 comes first.</summary>
    public IReadOnlyList<string> Endpoints { get; }

    /// <summary>Gets the nodes that are currently running.</summary>
    public IReadOnlyList<EmbeddedEngine> Running => [.. _engines.OfType<EmbeddedEngine>().Where(engine => !engine.Completion.IsCompleted)];

    /// <summary>Gets the running node with the specified ID. IDs start at 1.</summary>
    /// <exception cref="InvalidOperationException">The node is stopped.</exception>
    public EmbeddedEngine this[uint node] =>
        _engines[IndexOf(node)] ?? throw new InvalidOperationException($"Node {node} is stopped. Call StartNodeAsync({node}) first.");

    /// <summary>Starts a cluster, and waits until every node is ready.</summary>
    /// <param name="nodes">The number of nodes, which is 1 or greater.</param>
    /// <param name="services">The services that every node receives, such as state machines and logging.</param>
    /// <param name="configure">Configures a node's options each time the node starts.</param>
    /// <param name="cancellationToken">A token that cancels the startup.</param>
    /// <exception cref="TimeoutException">The nodes were not ready within a minute.</exception>
    public static async Task<EmbeddedTestCluster> StartAsync(
        int nodes = 3, EngineServices? services = null, Action<DEngineOptions>? configure = null, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(nodes, 1);
        var cluster = new EmbeddedTestCluster(nodes, services ?? new EngineServices(), configure);
        try
        {
            for (uint node = 1; node <= nodes; node++) await cluster.StartNodeAsync(node, null, cancellationToken).ConfigureAwait(false);
            await cluster.WaitForLeaderAsync(cancellationToken).ConfigureAwait(false);
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>
    /// Waits until every running node is ready and follows the same running leader. It does not wait for a state machine that has halted (stopped applying
    /// commands after a fault).
    /// </summary>
    /// <returns>The leader.</returns>
    /// <exception cref="TimeoutException">The nodes did not agree on a leader within a minute. The message says why each node is not ready.</exception>
    /// <exception cref="AggregateException">A node had a fatal error.</exception>
    public async Task<EmbeddedEngine> WaitForLeaderAsync(CancellationToken cancellationToken = default)
    {
        for (long began = TimeProvider.System.GetTimestamp(); ; await Task.Delay(Pause, cancellationToken).ConfigureAwait(false))
        {
            ThrowIfFailed();
            IReadOnlyList<EmbeddedEngine> running = Running;
            if (running.Count == 0) throw new InvalidOperationException("No node is running. Call StartNodeAsync first.");
            Readiness[] states =
                await Task.WhenAll(running.Select(engine => engine.Parts.Readiness.GetStoreReadinessAsync(cancellationToken))).ConfigureAwait(false);
            if (running.FirstOrDefault(engine => engine.IsLeader) is { } leader && states.All(state => state.Leader?.NodeId == leader.NodeId)) return leader;
            if (TimeProvider.System.GetElapsedTime(began) < WaitTimeout) continue;
            throw new TimeoutException("The nodes have not agreed on a leader within a minute. "
                + string.Join(' ', running.Zip(states, (engine, state) => $"Node {engine.NodeId}: {state.Reason ?? "ready."}")));
        }
    }

    /// <summary>Stops a node gracefully, and keeps its data. Does nothing if the node is already stopped.</summary>
    public async Task StopNodeAsync(uint node)
    {
        if (Interlocked.Exchange(ref _engines[IndexOf(node)], null) is { } engine) await engine.StopAsync().ConfigureAwait(false);
    }

    /// <summary>
    /// Starts a node with its existing port and data, or restarts it if it is running. This method does not wait until the node is ready; call
    /// <see cref="WaitForLeaderAsync"/> for that.
    /// </summary>
    /// <param name="node">The node ID.</param>
    /// <param name="services">
    /// The services for this run of the node, such as the next version of a state machine, or null to use the cluster's services.
    /// </param>
    /// <param name="cancellationToken">A token that cancels the startup.</param>
    public async Task<EmbeddedEngine> StartNodeAsync(uint node, EngineServices? services = null, CancellationToken cancellationToken = default)
    {
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        await StopNodeAsync(node).ConfigureAwait(false);
        var options = new DEngineOptions
        {
            Cluster =
            {
                NodeId = node,
                ListenAddress = Endpoints[IndexOf(node)],
                InitialCluster = [.. Endpoints.Select((address, at) => new ClusterMember { Id = (uint)at + 1, Address = address })],
                DbRootDir = _directory.FullName,
            },
        };
        _configure?.Invoke(options);
        services ??= _services;
        services = services with { OnFatal = services.OnFatal ?? _failures.Enqueue, IsTemporary = true };
        return _engines[IndexOf(node)] = await EmbeddedEngine.StartAsync(options, services, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Stops all nodes and deletes their data.</summary>
    /// <exception cref="AggregateException">A node had a fatal error that no wait has reported yet.</exception>
    public async ValueTask DisposeAsync()
    {
        if (_isDisposed) return;
        _isDisposed = true;

        await Task.WhenAll(_engines.Select((_, at) => StopNodeAsync((uint)at + 1))).ConfigureAwait(false);
        Array.ForEach(_ports, reserved => reserved.Dispose());
        _directory.Delete(recursive: true);
        ThrowIfFailed();
    }

    private int IndexOf(uint node) => node >= 1 && node <= _engines.Length
        ? (int)node - 1
        : throw new ArgumentOutOfRangeException(nameof(node), node, $"The nodes are numbered from 1 to {_engines.Length}.");

    private void ThrowIfFailed()
    {
        List<Exception> failures = [];
        while (_failures.TryDequeue(out Exception? failure)) failures.Add(failure);
        if (failures.Count > 0) throw new AggregateException("A node of the test cluster stopped because of a fatal error.", failures);
    }
}
