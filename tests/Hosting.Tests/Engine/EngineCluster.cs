using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using DEngine.Configuration;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Identity;

namespace DEngine.Hosting.Tests.Engine;

/// <summary>
/// The engines of one cluster in this process, on real sockets and in a temporary directory. With several nodes, the election timeouts are so
/// long that the leader does not change by itself, unless a test configures <see cref="Quick"/>.
/// </summary>
internal sealed class EngineCluster : IAsyncDisposable
{
    /// <summary>The timeout for anything that happens on its own. It is generous, since tests share the machine.</summary>
    public static readonly TimeSpan WaitLimit = Waiting.Limit;

    private static int _nextPort = Random.Shared.Next(10_000);

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dengine-hosting-");
    private readonly Action<DEngineOptions>? _configure;
    private readonly int[] _ports;

    public EngineCluster(int nodes, Action<DEngineOptions>? configure = null)
    {
        _configure = configure;
        _ports = [.. Enumerable.Range(0, nodes).Select(_ => FreePort())];
        Engines = new EmbeddedEngine?[nodes];
    }

    /// <summary>The engines, with node 1 at index 0. An element is null while its node is not running.</summary>
    public EmbeddedEngine?[] Engines { get; }

    /// <summary>Identifies the machine's boot for nodes started from now on. Changing it simulates a power loss.</summary>
    public long MachineRun { get; set; } = 1;

    /// <summary>The newest feature level that nodes started from now on support.</summary>
    public FeatureLevel KnownLevel { get; set; } = FeatureLevel.Newest;

    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>The state machines of the nodes started from now on.</summary>
    public Dictionary<string, Func<IStateMachine>> StateMachines { get; } = [];

    public RecordingLoggers Loggers { get; } = new();

    /// <summary>The fatal errors of nodes. An error that the test does not dequeue fails it.</summary>
    public ConcurrentQueue<Exception> Fatal { get; } = NodeWatch.FatalErrors();

    public IEnumerable<EmbeddedEngine> Running => Engines.OfType<EmbeddedEngine>();

    public EmbeddedEngine Any => Running.First();

    public int PortOf(int node) => _ports[node - 1];

    public string EndpointOf(int node) => $"127.0.0.1:{PortOf(node)}";

    public string DirectoryOf(int node) => Path.Combine(_directory.FullName, "db", $"{node}");

    public static Task UntilAsync(Func<bool> isSo, [CallerArgumentExpression(nameof(isSo))] string text = "") => Waiting.UntilAsync(isSo, text: text);

    public static Task UntilAsync(Func<Task<bool>> isSo, [CallerArgumentExpression(nameof(isSo))] string text = "") => Waiting.UntilAsync(isSo, text: text);

    /// <summary>The default for several nodes. A node that stalls for a few seconds causes no election.</summary>
    public static void Steady(DEngineOptions options) => SteadyCluster.Configure(options);

    /// <summary>Sets short election timeouts, for tests that wait for them. Such a test must also pass if the leader changes at any moment.</summary>
    public static void Quick(DEngineOptions options) => options.Election = new ElectionOptions { ElectionTimeoutMinMs = 600, ElectionTimeoutMaxMs = 1200 };

    public Task UntilLoggedAsync(string text) =>
        UntilAsync(() => Loggers.LinesOf(DEngine.Engine.EngineLog.EngineCategory).Any(line => line.Contains(text, StringComparison.Ordinal)));

    public static async Task<EngineCluster> StartAsync(int nodes, Action<DEngineOptions>? configure = null)
    {
        var cluster = new EngineCluster(nodes, configure);
        try
        {
            for (int node = 1; node <= nodes; node++) await cluster.StartNodeAsync(node);
            foreach (EmbeddedEngine engine in cluster.Running) await engine.WaitReadyAsync().WaitAsync(WaitLimit);
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    public async Task<EmbeddedEngine> StartNodeAsync(int node, Action<DEngineOptions>? change = null)
    {
        DEngineOptions options = OptionsOf(node);
        change?.Invoke(options);
        var services = new EngineServices
        {
            OnFatal = Fatal.Enqueue,
            LoggerFactory = Loggers,
            RequestTimeout = RequestTimeout,
            MachineRun = MachineRun,
            IsTemporary = _ports.Length == 1,
            KnownLevel = KnownLevel,
            StateMachines = StateMachines,
            HandOverTimeout = TimeSpan.FromSeconds(30),
        };
        EmbeddedEngine engine = await EmbeddedEngine.StartAsync(options, services);
        Engines[node - 1] = engine;
        return engine;
    }

    public async Task StopNodeAsync(int node)
    {
        EmbeddedEngine engine = Engines[node - 1]!;
        Engines[node - 1] = null;
        await engine.StopAsync().WaitAsync(WaitLimit);
    }

    public DEngineOptions OptionsOf(int node)
    {
        var options = new DEngineOptions
        {
            Cluster = new ClusterOptions
            {
                NodeId = (uint)node,
                ListenAddress = EndpointOf(node),
                InitialCluster = [.. _ports.Select((_, i) => new ClusterMember { Id = (uint)(i + 1), Address = EndpointOf(i + 1) })],
                DbRootDir = Path.Combine(_directory.FullName, "db"),
                LogDir = Path.Combine(_directory.FullName, "logs"),
            },
            Replication = new ReplicationOptions { HeartbeatIntervalMs = 60 },
            ReadConsistency = new ReadConsistencyOptions { LeaseDurationMs = 300 },
        };

        // A lone node cannot lose leadership, and it would wait out a long timeout at each restart.
        if (_ports.Length == 1) Quick(options);
        else Steady(options);
        _configure?.Invoke(options);
        return options;
    }

    /// <summary>The engine that leads, once one does and all running ones agree.</summary>
    public async Task<EmbeddedEngine> LeaderAsync()
    {
        EmbeddedEngine? leader = null;
        await UntilAsync(() =>
        {
            EmbeddedEngine[] running = [.. Running];
            leader = Array.Find(running, engine => engine.IsLeader);
            return leader is not null && Array.TrueForAll(running, engine => engine.Leader == leader.Leader);
        });
        return leader!;
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(Running.Select(engine => engine.StopAsync())).WaitAsync(WaitLimit);
        _directory.Delete(recursive: true);
    }

    /// <summary>Finds a port below the ephemeral range, so that a node can restart on it, and below the range of the server's tests.</summary>
    private static int FreePort()
    {
        while (true)
        {
            int port = 10_000 + (Interlocked.Increment(ref _nextPort) % 10_000);
            using var probe = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            try
            {
                probe.Bind(new IPEndPoint(IPAddress.Loopback, port));
                return port;
            }
            catch (SocketException)
            {
                // The port is taken, so try the next one.
            }
        }
    }
}
