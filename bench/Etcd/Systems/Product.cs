using System.Diagnostics;
using DEngine.Bench.Cluster;

namespace DEngine.Bench.Etcd.Systems;

/// <summary>How the nodes of one of the compared systems are started, and how their leader is found and moved.</summary>
internal abstract class Product
{
    /// <summary>The timeouts of the failover case. Both systems choose a random election timeout between this value and twice this value.</summary>
    protected const int ShortElectionMs = 150, ShortHeartbeatMs = 30;

    /// <summary>
    /// The settings for a cluster that is suspended between turns. DEngine's clock keeps running during a suspension, so with the defaults each turn would
    /// begin with an election and with progress messages for all watches. etcd counts ticks instead, and misses them while it is suspended. The history limit
    /// is set explicitly, because a leader learns only once per election timeout that its followers have pages, and only then uses the default limit for such a
    /// cluster. Otherwise some clusters would compact and others would not.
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

    /// <summary>The DEngine build, or null for a product that is not DEngine.</summary>
    public virtual Build? Build => null;

    /// <summary>Whether the product's nodes can be suspended. If not, they stay running and idle outside their turns.</summary>
    public virtual bool SurvivesSuspension => true;

    /// <summary>The TLS files, or null if peers and clients use plain text.</summary>
    public TlsFiles? Tls { get; init; }

    /// <summary>The arguments that are appended to each node's command line.</summary>
    public IReadOnlyList<string> Arguments { get; init; } = [];

    protected string Scheme => Tls is null ? "http" : "https";

    /// <inheritdoc cref="Build.Label"/>
    public string Label(string name) => Build?.Label(name) ?? name;

    /// <summary>Prepares a new cluster for its first load.</summary>
    public virtual Task SetUpAsync(ServerProcess leader, CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Starts a node, or restarts it with its existing data.</summary>
    public abstract ServerProcess Start(BenchClusterLayout layout, int node);

    /// <summary>Returns the CLI command that gets one key.</summary>
    public virtual ProcessStartInfo GetCommand(string directory, string endpoint, string key) =>
        throw new NotSupportedException($"{Name} has no command line.");

    /// <summary>Returns the total time for which the garbage collector has paused a node since it started, or null if the node does not report it.</summary>
    public virtual Task<TimeSpan?> PauseTimeAsync(ServerProcess node, CancellationToken cancellationToken) => Task.FromResult<TimeSpan?>(null);

    /// <summary>Returns whether the node is the leader. Returns false if the node does not respond.</summary>
    public abstract Task<bool> LeadsAsync(ServerProcess node, CancellationToken cancellationToken);

    /// <summary>Asks the leader to transfer leadership to the first node. The leader may reject the request, so the caller must check again.</summary>
    public abstract Task HandOverAsync(ServerProcess leader, ServerProcess first, CancellationToken cancellationToken);
}

/// <summary>The directory and endpoints of a cluster.</summary>
/// <param name="Directory">The directory for the data of all nodes.</param>
/// <param name="Endpoints">HOST:PORT of each node.</param>
/// <param name="PeerEndpoints">A second endpoint for each node, which only etcd needs.</param>
/// <param name="Timeouts">The election timeouts.</param>
internal sealed record BenchClusterLayout(string Directory, string[] Endpoints, string[] PeerEndpoints, BenchTimeouts Timeouts)
{
    /// <summary>Maps an endpoint to the address at which the other nodes reach it.</summary>
    public Func<string, string> RouteTo { get; init; } = endpoint => endpoint;
}

/// <summary>The failover case has short timeouts, and a cluster that is suspended between its turns has long ones.</summary>
internal enum BenchTimeouts { Default, Short, Long }
