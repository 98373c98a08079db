using System.Collections.Concurrent;
using DEngine.Configuration;
using DEngine.Server.Tests.Access;
using DEngine.Server.Tests.FrontEnds.Adapters;
using DEngine.Server.Tests.Processes;
using Microsoft.Extensions.Logging;

namespace DEngine.Server.Tests.FrontEnds;

/// <summary>In-process nodes that serve every front end. The cluster disposes the clients that it creates.</summary>
public class FrontEndCluster(int nodes, Action<DEngineOptions>? configure = null) : IAsyncLifetime
{
    private readonly ConcurrentQueue<object> _clients = new();

    internal EmbeddedTestCluster Nodes { get; private set; } = null!;

    internal EmbeddedEngine Leader => Nodes.Running.MaxBy(engine => engine.IsLeader)!;

    /// <summary>A follower, or the leader in a single-node cluster.</summary>
    internal EmbeddedEngine Follower => Nodes.Running.MinBy(engine => engine.IsLeader)!;

    /// <summary>A client for a test's setup and assertions. It needs no credentials.</summary>
    internal IKeyValueClient Trusted => Leader.Client;

    private ILoggerFactory? Loggers { get; init; }

    internal static EngineServices ServicesWith(TimeSpan requestTimeout) => new EngineServices { RequestTimeout = requestTimeout }.WithEtcdApi();

    /// <summary>Runs a test on a cluster of its own.</summary>
    internal static async Task RunAsync(int nodes, Action<DEngineOptions>? configure, Func<FrontEndCluster, Task> test, ILoggerFactory? loggers = null)
    {
        FrontEndCluster cluster = new(nodes, configure) { Loggers = loggers };
        await cluster.InitializeAsync();
        try
        {
            await test(cluster);
        }
        finally
        {
            await cluster.DisposeAsync();
        }
    }

    public virtual async Task InitializeAsync() =>
        Nodes = await SteadyCluster.StartAsync(nodes, ServicesWith(RealCluster.WaitLimit) with { LoggerFactory = Loggers }, configure);

    public virtual async Task DisposeAsync()
    {
        foreach (DEngineClient native in _clients.OfType<DEngineClient>()) await native.DisposeAsync();
        foreach (IDisposable adapter in _clients.OfType<IDisposable>()) adapter.Dispose();
        await Nodes.DisposeAsync();
    }

    /// <summary>Creates a client that talks to one node only. It authenticates with its first request.</summary>
    /// <param name="frontEnd">The front end to use.</param>
    /// <param name="node">The node to connect to. The default is a follower, whose requests take the longest path.</param>
    /// <param name="user">The user name, or null for an unauthenticated client.</param>
    /// <param name="password">The password. The default is the user's correct password.</param>
    /// <param name="timeout">The request timeout of a native client. The other front ends use the node's.</param>
    internal IKeyValueClient Connect(FrontEnd frontEnd, EmbeddedEngine? node = null, string? user = null, string? password = null, TimeSpan? timeout = null)
    {
        node ??= Follower;
        string address = Nodes.Endpoints[(int)node.NodeId - 1];
        password ??= user is null ? null : SecuredNode.PasswordOf(user);
        return frontEnd switch
        {
            FrontEnd.Embedded => node.Client,

            // The client's own limits are raised, so that requests reach the node's limits.
            FrontEnd.Native => Owned(new DEngineClient(new DEngineClientOptions
            {
                Endpoints = [address],
                DiscoversMembers = false,
                User = user,
                Password = password,
                RequestTimeout = timeout ?? RealCluster.WaitLimit,
                SilenceTimeout = RealCluster.WaitLimit,
                KeyBytesMax = 1 << 16,
                ValueBytesMax = 2 << 20,
            })),
            FrontEnd.Http => new HttpFrontEnd(Owned(new HttpWire(address)), user, password),
            FrontEnd.Grpc => new EtcdFrontEnd(Owned(new GrpcWire(address)), user, password),
            FrontEnd.Gateway => new EtcdFrontEnd(new GatewayWire(Owned(new HttpWire(address))), user, password),
            _ => throw new ArgumentOutOfRangeException(nameof(frontEnd)),
        };
    }

    private T Owned<T>(T client)
        where T : class
    {
        _clients.Enqueue(client);
        return client;
    }
}

/// <summary>Three nodes that the store's test cases share. The cases run sequentially, because some of them compact the history.</summary>
public sealed class ThreeNodes() : FrontEndCluster(3)
{
    [CollectionDefinition(nameof(ThreeNodes))]
    public sealed class Definition : ICollectionFixture<ThreeNodes>;
}
