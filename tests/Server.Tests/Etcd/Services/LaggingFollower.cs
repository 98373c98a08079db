using DEngine.Etcd.Rpc;
using DEngine.Server.Tests.Etcd.Support;
using DEngine.Server.Tests.Processes;
using Grpc.Net.Client;

namespace DEngine.Server.Tests.Etcd.Services;

/// <summary>
/// Three nodes, and a connection to a follower whose disk can be paused. The other two nodes then commit a write, and the leader responds to it, but the
/// follower cannot apply it until its disk resumes or the next heartbeat arrives.
/// </summary>
internal sealed class LaggingFollower : IAsyncDisposable
{
    private readonly ManualResetEventSlim _diskRuns = new(initialState: true);
    private volatile uint _followerId;

    public EmbeddedTestCluster Cluster { get; private set; } = null!;

    public EmbeddedEngine Leader { get; private set; } = null!;

    public GrpcChannel Channel { get; private set; } = null!;

    public KV.KVClient Keys => new(Channel);

    public Lease.LeaseClient Leases => new(Channel);

    public static async Task<LaggingFollower> StartAsync(TimeSpan requestTimeout)
    {
        LaggingFollower follower = new();
        EngineServices services = new()
        {
            RequestTimeout = requestTimeout,
            LogStorage = node => new FaultInjectingLog(() =>
            {
                if (node.NodeId == follower._followerId) follower._diskRuns.Wait();
            }),
        };
        follower.Cluster = await SteadyCluster.StartAsync(3, services.WithEtcdApi());
        follower.Leader = await follower.Cluster.WaitForLeaderAsync();
        follower._followerId = (follower.Leader.NodeId % 3) + 1;
        follower.Channel = TestedCluster.OpenChannel(follower.Cluster.Endpoints[(int)follower._followerId - 1]);

        // The first write also registers the follower's session, which is an entry of its own.
        await RealCluster.UntilAsync(async () => await Record.ExceptionAsync(() => follower.PutAsync("first")) is null);
        return follower;
    }

    public async Task<long> PutAsync(string key) =>
        (await Keys.PutAsync(new PutRequest { Key = GrpcNode.Utf8(key) }, deadline: GrpcNode.Deadline)).Header.Revision;

    public async Task<StatusResponse> GetStatusAsync() => await new Maintenance.MaintenanceClient(Channel).StatusAsync(new(), deadline: GrpcNode.Deadline);

    /// <summary>Waits until the follower has applied the leader's entire log, and pauses its disk.</summary>
    /// <returns>The follower's status at that point.</returns>
    public async Task<StatusResponse> PauseDiskAsync()
    {
        StatusResponse status = null!;
        await RealCluster.UntilAsync(async () => (long)(status = await GetStatusAsync()).RaftAppliedIndex >= Leader.Metrics.LastIndex);
        _diskRuns.Reset();
        return status;
    }

    /// <summary>Pauses the disk, and appends more than a leader sends without an acknowledgment. The follower gets no later entry until it resumes.</summary>
    /// <returns>The follower's revision. The appended entries change no key, so its applied index passes that revision.</returns>
    public async Task<long> FallBehindAsync()
    {
        long revision = (await PauseDiskAsync()).Header.Revision;
        Txn filler = Txn.If(Txn.Absent("first")).Then(Txn.Put("filler", new string('v', 1 << 20)));
        for (int i = 0; i < 40; i++)
            await RealCluster.UntilAsync(async () => await Record.ExceptionAsync(() => Leader.Client.CommitAsync(filler).AsTask()) is null);
        return revision;
    }

    public void ResumeDisk() => _diskRuns.Set();

    public async Task StopOtherNodesAsync()
    {
        foreach (EmbeddedEngine other in Cluster.Running.Where(node => node.NodeId != _followerId).OrderBy(node => node.IsLeader))
            await Cluster.StopNodeAsync(other.NodeId);
    }

    public async ValueTask DisposeAsync()
    {
        ResumeDisk();
        Channel.Dispose();
        await Cluster.DisposeAsync();
        _diskRuns.Dispose();
    }
}
