using System.Collections.Concurrent;
using DEngine.Configuration;
using DEngine.Server.Tests.Access;
using DEngine.Server.Tests.Faces.Adapters;
using DEngine.Server.Tests.Processes;
using Microsoft.Extensions.Logging;

namespace DEngine.Server.Tests.Faces;

/// <summary>Nodes in this process that serve every face. It closes the clients that it has made.</summary>
public class FaceCluster(int nodes, Action<DEngineOptions>? configure = null) : IAsyncLifetime
{
    private readonly ConcurrentQueue<object> _clients = new();

    internal EmbeddedTestCluster Nodes { get; private set; } = null!;

    internal EmbeddedEngine Leader => Nodes.Running.MaxBy(engine => engine.IsLeader)!;

    /// <summary>In a cluster of one, the leader.</summary>
    internal EmbeddedEngine Follower => Nodes.Running.MinBy(engine => engine.IsLeader)!;

    /// <summary>For what a case prepares and checks. It needs no login.</summary>
    internal IKeyValueClient Trusted => Leader.Client;

    private ILoggerFactory? Loggers { get; init; }

    internal static EngineServices ServicesWith(TimeSpan requestTimeout) => new EngineServices { RequestTimeout = requestTimeout }.WithEtcdApi();

    /// <summary>For a case that needs nodes of its own.</summary>
    internal static async Task RunAsync(int nodes, Action<DEngineOptions>? configure, Func<FaceCluster, Task> test, ILoggerFactory? loggers = null)
    {
        FaceCluster cluster = new(nodes, configure) { Loggers = loggers };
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

    public virtual async Task InitializeAsync() => Nodes = await SteadyCluster.StartAsync(nodes, ServicesWith(RealCluster.Patience) with { LoggerFactory = Loggers }, configure);

    public virtual async Task DisposeAsync()
    {
        foreach (DEngineClient native in _clients.OfType<DEngineClient>()) await native.DisposeAsync();
        foreach (IDisposable adapter in _clients.OfType<IDisposable>()) adapter.Dispose();
        await Nodes.DisposeAsync();
    }

    /// <summary>A client that asks one node only. It logs in with its first request.</summary>
    /// <param name="face">The way in.</param>
    /// <param name="node">By default a follower, whose requests go the longest way.</param>
    /// <param name="user">Null: no login.</param>
    /// <param name="password">By default the right one.</param>
    /// <param name="timeout">Of a native client. The other faces have the node's.</param>
    internal IKeyValueClient Connect(Face face, EmbeddedEngine? node = null, string? user = null, string? password = null, TimeSpan? timeout = null)
    {
        node ??= Follower;
        string address = Nodes.Endpoints[(int)node.NodeId - 1];
        password ??= user is null ? null : SecuredNode.PasswordOf(user);
        return face switch
        {
            Face.Embedded => node.Client,

            // The client's own limits are out of the way, so that the node's are met.
            Face.Native => Owned(new DEngineClient(new DEngineClientOptions
            {
                Endpoints = [address],
                DiscoversMembers = false,
                User = user,
                Password = password,
                RequestTimeout = timeout ?? RealCluster.Patience,
                SilenceTimeout = RealCluster.Patience,
                KeyBytesMax = 1 << 16,
                ValueBytesMax = 2 << 20,
            })),
            Face.Http => new HttpFace(Owned(new HttpWire(address)), user, password),
            Face.Grpc => new EtcdFace(Owned(new GrpcWire(address)), user, password),
            Face.Gateway => new EtcdFace(new GatewayWire(Owned(new HttpWire(address))), user, password),
            _ => throw new ArgumentOutOfRangeException(nameof(face)),
        };
    }

    private T Owned<T>(T client)
        where T : class
    {
        _clients.Enqueue(client);
        return client;
    }
}

/// <summary>The cases of the store share three nodes, and run one after the other, for some of them compact its history.</summary>
public sealed class ThreeNodes() : FaceCluster(3)
{
    [CollectionDefinition(nameof(ThreeNodes))]
    public sealed class Definition : ICollectionFixture<ThreeNodes>;
}
