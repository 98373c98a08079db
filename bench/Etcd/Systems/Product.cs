using System.Diagnostics;
using DEngine.Bench.Cluster;

namespace DEngine.Bench.Etcd.Systems;

/// <summary>How the nodes of one of the compared systems are started, and how their leader is found and moved.</summary>
internal abstract class Product
{
    /// <summary>The timeouts of the failover case. Both systems draw an election timeout between this one and twice as much.</summary>
    protected const int ShortElectionMs = 150, ShortHeartbeatMs = 30;

    /// <summary>
    /// DEngine's clock runs on while it is suspended. With the defaults, each turn would begin with an election and with the progress messages of all watches.
    /// etcd counts ticks, which it misses while it is suspended. A leader learns once in an election timeout that its followers have pages, and only then keeps
    /// the default history of such a cluster. So that bound is named, or some clusters would compact and others not.
    /// </summary>
    protected const string LongTimeouts = """
        [raft.election]
        election_timeout_min = 60000
        election_timeout_max = 61000
        [raft.watch]
        heartbeat_interval_ms = 3600000
        [store]
        keep_bytes = 2147483648

        """;

    public abstract string Name { get; }

    public abstract Api Api { get; }

    /// <summary>Null for etcd.</summary>
    public virtual Build? Build => null;

    /// <summary>False: it stays awake and idle outside its turns.</summary>
    public virtual bool SurvivesSuspension => true;

    /// <summary>Null: peers and clients speak clear text.</summary>
    public TlsFiles? Tls { get; init; }

    /// <summary>Go at the end of each node's command line.</summary>
    public IReadOnlyList<string> Arguments { get; init; } = [];

    protected string Scheme => Tls is null ? "http" : "https";

    /// <inheritdoc cref="Build.Label"/>
    public string Label(string name) => Build?.Label(name) ?? name;

    /// <summary>What a new cluster needs before its first load.</summary>
    public virtual Task SetUpAsync(ServerProcess leader, CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Also starts a node again, with its data.</summary>
    public abstract ServerProcess Start(ClusterLayout layout, int node);

    /// <summary>Its command line's get of one key.</summary>
    public virtual ProcessStartInfo GetCommand(string directory, string endpoint, string key) => throw new NotSupportedException($"{Name} has no command line.");

    /// <summary>How long the collector has stopped a node since its start; null: the node does not tell.</summary>
    public virtual Task<TimeSpan?> PauseTimeAsync(ServerProcess node, CancellationToken cancellationToken) => Task.FromResult<TimeSpan?>(null);

    /// <summary>False also if the node does not answer.</summary>
    public abstract Task<bool> LeadsAsync(ServerProcess node, CancellationToken cancellationToken);

    /// <summary>Asks the leader to hand over to the first node. It may refuse, so the caller looks again.</summary>
    public abstract Task HandOverAsync(ServerProcess leader, ServerProcess first, CancellationToken cancellationToken);
}

/// <summary>Where a cluster lives.</summary>
/// <param name="Directory">For the data of all nodes.</param>
/// <param name="Endpoints">HOST:PORT of each node.</param>
/// <param name="PeerEndpoints">A second one of each, which only etcd needs.</param>
/// <param name="Timeouts">Of elections.</param>
internal sealed record ClusterLayout(string Directory, string[] Endpoints, string[] PeerEndpoints, Timeouts Timeouts)
{
    /// <summary>Where the other nodes reach an endpoint.</summary>
    public Func<string, string> RouteTo { get; init; } = endpoint => endpoint;
}

/// <summary>The failover case has short timeouts, and a cluster that is suspended between its turns has long ones.</summary>
internal enum Timeouts { Default, Short, Long }
