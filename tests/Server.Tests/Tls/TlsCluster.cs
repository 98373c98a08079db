using System.Collections.Concurrent;
using System.Security.Cryptography.X509Certificates;
using DEngine.Configuration;
using DEngine.Server.Tests.Processes;
using DEngine.Tls;
using Microsoft.Extensions.Logging;

namespace DEngine.Server.Tests.Tls;

/// <summary>Embedded nodes with the HTTP API, each with its own certificate files and its own log.</summary>
internal sealed class TlsCluster : IAsyncDisposable
{
    public static readonly string[] Loopback = ["127.0.0.1"];

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dengine-tls-");
    private readonly LoggerFactory _loggers;
    private readonly ConcurrentQueue<string> _lines = new();
    private EmbeddedTestCluster? _nodes;

    public TlsCluster() => _loggers = new LoggerFactory([new Recorder(_lines)], new LoggerFilterOptions { MinLevel = LogLevel.Information });

    public static DateTimeOffset Now { get; } = DateTimeOffset.UtcNow;

    public CertificateAuthority Authority { get; } = NewAuthority();

    /// <summary>Changes the TLS settings of a node at its next startup.</summary>
    public Action<uint, TlsOptions> Configure { get; set; } = (_, _) => { };

    /// <summary>Changes the other settings.</summary>
    public Action<DEngineOptions>? ConfigureNode { get; init; }

    /// <summary>Whether the nodes serve etcd's API in addition to the HTTP API.</summary>
    public bool ServesEtcdApi { get; init; }

    /// <summary>The services that the nodes run in addition to the store.</summary>
    public EngineServices Application { get; init; } = new();

    public EmbeddedTestCluster Nodes => _nodes!;

    public IEnumerable<string> Lines => _lines;

    public static CertificateAuthority NewAuthority() => new(Now.AddDays(-400), Now.AddDays(400));

    /// <summary>Issues a member certificate, or a client certificate if there are no hosts.</summary>
    public static IssuedCertificate Issue(CertificateAuthority authority, string name, params string[] hosts) =>
        authority.Issue(name, hosts, Now.AddDays(-1), Now.AddDays(100));

    public static TlsCertificates InCode(IssuedCertificate? own, params CertificateAuthority[] trusted) => new(
        own is null ? null : X509CertificateLoader.LoadPkcs12(X509Certificate2.CreateFromPem(own.Certificate, own.Key).Export(X509ContentType.Pkcs12), null),
        trusted.Select(authority => X509Certificate2.CreateFromPem(authority.Root.Certificate)));

    public string PathOf(string name) => Path.Combine(_directory.FullName, name);

    /// <summary>Writes NAME.pem and NAME-key.pem.</summary>
    public void Write(string name, IssuedCertificate issued)
    {
        File.WriteAllText(PathOf($"{name}.pem"), issued.Certificate);
        File.WriteAllText(PathOf($"{name}-key.pem"), issued.Key);
    }

    public void Trust(params CertificateAuthority[] authorities) =>
        File.WriteAllText(PathOf("ca.pem"), string.Concat(authorities.Select(authority => authority.Root.Certificate)));

    public async Task StartAsync(int nodes, bool lastIsWitness = false)
    {
        Trust(Authority);
        Write("client", Issue(Authority, "ada"));
        for (int node = 1; node <= nodes; node++) Write($"n{node}", Issue(Authority, $"first {node}", Loopback));
        await StartOnFilesAsync(nodes, lastIsWitness);
    }

    /// <summary>Starts with the files that the test has written: ca.pem, and n1.pem with n1-key.pem for node 1.</summary>
    public async Task StartOnFilesAsync(int nodes, bool lastIsWitness = false)
    {
        EngineServices services = Application with { LoggerFactory = _loggers, RequestTimeout = RealCluster.WaitLimit };
        _nodes = await SteadyCluster.StartAsync(nodes, ServesEtcdApi ? services.WithEtcdApi() : services.WithHttpApi(), options =>
        {
            uint node = options.Cluster.NodeId;
            options.Cluster.InitialCluster[^1].Witness = lastIsWitness;
            options.Tls = new TlsOptions
            {
                EnableTls = true,
                EnableMtls = true,
                CertificateAuthorityRootPath = PathOf("ca.pem"),
                ServerCertificatePath = PathOf($"n{node}.pem"),
                ServerPrivateKeyPath = PathOf($"n{node}-key.pem"),
            };
            Configure(node, options.Tls);
            ConfigureNode?.Invoke(options);
        });
    }

    /// <summary>A native client with the files ca.pem and client.pem.</summary>
    public DEngineClient Connect() => DEngineClient.Connect(
        [.. Nodes.Endpoints, $"requestTimeout=60s,cacert={PathOf("ca.pem")},cert={PathOf("client.pem")},key={PathOf("client-key.pem")}"]);

    /// <summary>The arguments with which the command line reaches a node.</summary>
    public string[] ArgumentsFor(uint node) =>
    [
        "-e", $"https://{Nodes.Endpoints[(int)node - 1]}", "--timeout", "60", "--cacert",
        PathOf("ca.pem"), "--cert", PathOf("client.pem"), "--key", PathOf("client-key.pem"),
    ];

    public int CountLines(uint node, string text) =>
        _lines.Count(line => line.StartsWith($"[Node {node}]", StringComparison.Ordinal) && line.Contains(text, StringComparison.Ordinal));

    public Task UntilLoggedAsync(uint node, string text) =>
        Waiting.UntilAsync(() => CountLines(node, text) > 0, () => $"node {node} has not logged \"{text}\":\n{string.Join('\n', _lines)}");

    /// <summary>Writes without a pause while the steps run. No write may fail, and every node must have the last one in the end.</summary>
    public async Task UnderWritesAsync(IKeyValueClient writer, Func<Task> steps)
    {
        await writer.PutAsync("count", "0");
        Task running = steps();
        int written = 0;
        try
        {
            for (; !running.IsCompleted; await Task.Delay(5)) await writer.PutAsync("count", $"{++written}");
        }
        finally
        {
            await running;
        }

        await writer.PutAsync("count", $"{++written}");
        foreach (EmbeddedEngine node in Nodes.Running) Assert.Equal($"{written}", (await node.Client.GetAsync("count"))?.ValueText);
    }

    public async ValueTask DisposeAsync()
    {
        if (_nodes is not null) await _nodes.DisposeAsync();
        _loggers.Dispose();
        Authority.Dispose();
        _directory.Delete(recursive: true);
    }

    private sealed class Recorder(ConcurrentQueue<string> lines) : ILoggerProvider, ILogger
    {
        public ILogger CreateLogger(string categoryName) => this;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            lines.Enqueue(formatter(state, exception));

        public void Dispose()
        {
        }
    }
}
