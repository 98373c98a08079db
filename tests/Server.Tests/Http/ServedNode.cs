using System.Net;
using System.Text;
using DEngine.Configuration;
using DEngine.Network.Limits;
using DEngine.Server.Http;
using Microsoft.Extensions.Logging.Abstractions;

namespace DEngine.Server.Tests.Http;

/// <summary>One real node with its HTTP API, on a free port of its own; shared by the tests of a class.</summary>
public sealed class ServedNode : IAsyncLifetime, IDisposable
{
    private static int _numbers = 100;

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dengine-server-");
    private readonly NodeHandle _node = new();
    private HttpServer? _http;
    private EmbeddedEngine? _engine;

    /// <summary>A node id that is unique in this process.</summary>
    public uint Id { get; } = (uint)Interlocked.Increment(ref _numbers);

    public int Port { get; } = FreePorts.Take(1)[0];

    public HttpClient Client { get; private set; } = new();

    /// <summary>Every path that the node serves.</summary>
    public IReadOnlyList<string> Paths { get; private set; } = [];

    /// <summary>The memory budget that large requests and responses share.</summary>
    internal ByteBudget Memory { get; } = new(new DEngineOptions().Backpressure.MaxPendingWriteBytes);

    public Action<DEngineOptions>? Configure { get; init; }

    public async Task InitializeAsync()
    {
        string address = $"127.0.0.1:{Port}";
        DEngineOptions options = new()
        {
            Cluster =
            {
                NodeId = Id,
                ListenAddress = address,
                InitialCluster = [new ClusterMember { Id = Id, Address = address }],
                DbRootDir = Path.Combine(_directory.FullName, "db"),
                LogDir = Path.Combine(_directory.FullName, "logs"),
            },
            Election = { ElectionTimeoutMinMs = 600, ElectionTimeoutMaxMs = 900 },
            Replication = { HeartbeatIntervalMs = 100 },
            ReadConsistency = { LeaseDurationMs = 300 },
        };
        Configure?.Invoke(options);
        HttpRequestLimits limits = new(options.Limits.MaxKeyBytes, options.Limits.MaxValueBytes, Memory);
        HandedOverConnections connections = new(NullLogger.Instance);
        Dictionary<string, HttpRoute> routes = Routes.Api(_node, limits, options.ReadConsistency);
        Paths = [.. routes.Keys];
        _http = await HttpServer.StartAsync(_node, connections, routes, limits.TxnBodyBytesMax, NullLoggerFactory.Instance);
        var services = new EngineServices
        {
            HttpConnections = connections.Offer,
            OnFatal = NodeWatch.FatalErrors().Enqueue,
            LoggerFactory = new RecordingLoggers(),
            IsTemporary = true,
        };
        _engine = await EmbeddedEngine.StartAsync(options, services);
        _node.SetParts(_engine.Parts);
        _ = await _engine.WaitReadyAsync().WaitAsync(TimeSpan.FromSeconds(60));
        Client = new HttpClient { BaseAddress = new Uri($"http://{address}"), Timeout = TimeSpan.FromSeconds(60) };
    }

    public async Task DisposeAsync()
    {
        if (_http is not null) await _http.DisposeAsync();
        if (_engine is not null) await _engine.DisposeAsync();
        _directory.Delete(recursive: true);
    }

    public void Dispose()
    {
        Client.Dispose();
        _node.Dispose();
    }

    public Task<CallResponse> Post(string path, string body) => Post(path, Encoding.UTF8.GetBytes(body));

    public async Task<CallResponse> Post(string path, byte[] body)
    {
        using ByteArrayContent content = new(body);
        using HttpResponseMessage response = await Client.PostAsync(new Uri(path, UriKind.Relative), content);
        return await CallResponse.Of(response);
    }

    public async Task<CallResponse> Get(string pathAndQuery)
    {
        using HttpResponseMessage response = await Client.GetAsync(new Uri(pathAndQuery, UriKind.Relative));
        return await CallResponse.Of(response);
    }
}

public sealed record CallResponse(HttpStatusCode Status, string Body)
{
    public int Code => (int)Status;

    public static async Task<CallResponse> Of(HttpResponseMessage response) => new(response.StatusCode, await response.Content.ReadAsStringAsync());

    /// <summary>Returns the named property of the JSON body.</summary>
    public System.Text.Json.JsonElement Field(string name) => System.Text.Json.JsonElement.Parse(Body).GetProperty(name);
}
