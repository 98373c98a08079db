using DEngine.Server.Tests.Processes;
using Etcdserverpb;
using Grpc.Core;
using Grpc.Net.Client;

namespace DEngine.Server.Tests.Etcd.Support;

/// <summary>
/// Processes that serve etcd's API, numbered from 1. They run DEngine, or etcd if DENGINE_TESTED=etcd, which shows whether a test itself is wrong.
/// </summary>
internal abstract class TestedCluster : IDisposable
{
    private readonly HashSet<int> _down = [];

    public static bool IsEtcd { get; } = Environment.GetEnvironmentVariable("DENGINE_TESTED") == "etcd";

    /// <summary>HOST:PORT of each node.</summary>
    public abstract IReadOnlyList<string> Addresses { get; }

    private IEnumerable<int> Running => Enumerable.Range(1, Addresses.Count).Except(_down);

    public static Task<TestedCluster> StartAsync(int nodes) => IsEtcd ? StartEtcdAsync(nodes) : StartAllAsync(new DEngineNodes(nodes));

    public static Task<TestedCluster> StartEtcdAsync(int nodes) => StartAllAsync(new EtcdNodes(nodes));

    public static GrpcChannel OpenChannel(string address) => GrpcChannel.ForAddress(
        $"http://{address}", new() { HttpHandler = new SocketsHttpHandler { UseProxy = false }, DisposeHttpClient = true, MaxReceiveMessageSize = null });

    public async Task<int> LeaderAsync()
    {
        int leader = 0;
        await RealCluster.UntilAsync(async () =>
        {
            foreach (int node in Running)
            {
                if (await TryAsync(node, LeadsAsync)) leader = node;
            }

            return leader != 0;
        });
        return leader;
    }

    /// <summary>HOST:PORT of a node that outlives the next kill of the leader.</summary>
    public async Task<string> FollowerAddressAsync() => Addresses[await LeaderAsync() % Addresses.Count];

    /// <summary>Kills the leader, and completes when the other nodes serve again.</summary>
    /// <returns>The node that was killed.</returns>
    public async Task<int> KillLeaderAsync()
    {
        int leader = await LeaderAsync();
        await NodeOf(leader).KillAsync();
        _down.Add(leader);
        await UntilServingAsync();
        return leader;
    }

    public async Task StopAsync(int node)
    {
        await NodeOf(node).TerminateAsync();
        _down.Add(node);
    }

    /// <summary>Starts a node again with its data, and completes when it serves.</summary>
    public async Task RestartAsync(int node)
    {
        Start(node);
        _down.Remove(node);
        await UntilServingAsync();
    }

    public abstract void Dispose();

    protected abstract RealNode NodeOf(int node);

    protected abstract void Start(int node);

    private static async Task<TestedCluster> StartAllAsync(TestedCluster cluster)
    {
        try
        {
            foreach (int node in cluster.Running) cluster.Start(node);
            await cluster.UntilServingAsync();
            return cluster;
        }
        catch
        {
            cluster.Dispose();
            throw;
        }
    }

    private static async Task<bool> LeadsAsync(GrpcChannel channel, CallOptions options)
    {
        StatusResponse status = await new Maintenance.MaintenanceClient(channel).StatusAsync(new(), options);
        return status.Leader == status.Header.MemberId;
    }

    /// <summary>A deletion that finds nothing goes through the log, and changes no revision.</summary>
    private static async Task<bool> ServesAsync(GrpcChannel channel, CallOptions options) =>
        await new KV.KVClient(channel).DeleteRangeAsync(new() { Key = Bytes.Of("never written") }, options) is not null;

    private async Task UntilServingAsync()
    {
        foreach (int node in Running)
        {
            await Waiting.UntilAsync(async () => await TryAsync(node, ServesAsync) || NodeOf(node).HasExited,
                () => $"node {node} does not serve: {NodeOf(node).Output}");
            Assert.False(NodeOf(node).HasExited, $"node {node} has ended: {NodeOf(node).Output}");
        }
    }

    private async Task<bool> TryAsync(int node, Func<GrpcChannel, CallOptions, Task<bool>> ask)
    {
        using GrpcChannel channel = OpenChannel(Addresses[node - 1]);
        try
        {
            return await ask(channel, new CallOptions(deadline: DateTime.UtcNow.AddSeconds(5)));
        }
        catch (RpcException error) when (error.StatusCode != StatusCode.Unimplemented)
        {
            return false;
        }
    }

    private sealed class DEngineNodes(int nodes) : TestedCluster
    {
        // The tests kill leaders, and the timeouts of etcd's clients are made for elections of the usual length.
        private readonly RealCluster _cluster = new(RealCluster.DefaultTimeouts, nodes);

        public override IReadOnlyList<string> Addresses => _cluster.Addresses;

        public override void Dispose() => _cluster.Dispose();

        protected override RealNode NodeOf(int node) => _cluster[node];

        protected override void Start(int node) => _cluster.Start(node);
    }

    private sealed class EtcdNodes(int nodes) : TestedCluster
    {
        private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dengine-etcd-");
        private readonly string[] _peerUrls = [.. FreePorts.Take(nodes).Select(port => $"http://127.0.0.1:{port}")];
        private readonly RealNode?[] _nodes = new RealNode?[nodes];

        public override IReadOnlyList<string> Addresses { get; } = [.. FreePorts.Take(nodes).Select(port => $"127.0.0.1:{port}")];

        public override void Dispose()
        {
            foreach (RealNode? node in _nodes) node?.Dispose();
            _directory.Delete(recursive: true);
        }

        protected override RealNode NodeOf(int node) => _nodes[node - 1]!;

        protected override void Start(int node)
        {
            string client = $"http://{Addresses[node - 1]}", peer = _peerUrls[node - 1];
            _nodes[node - 1]?.Dispose();
            _nodes[node - 1] = RealNode.Run(
                Programs.Find("etcd")!, "--name", $"n{node}", "--data-dir", Path.Combine(_directory.FullName, $"n{node}"), "--logger", "zap",
                "--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
                "--initial-cluster", string.Join(',', _peerUrls.Select((url, i) => $"n{i + 1}={url}")));
        }
    }
}
