using System.Diagnostics;
using System.Globalization;
using DEngine.Bench.Cluster;

namespace DEngine.Bench.Etcd.Systems;

/// <summary>The <c>dengine</c> server.</summary>
internal sealed class ServerProduct(Build build) : Product
{
    public override string Name => Tls is null ? "dengine" : RequiresAuthentication ? "dengine with TLS and authentication" : "dengine with TLS";

    public override Api Api => Tls is null ? Api.Native : Api.NativeTls;

    public override Build Build => build;

    /// <summary>The managed heap limit for the nodes and for every other <see cref="Command"/>, or null for no limit.</summary>
    public int? HeapLimitMib { get; init; }

    /// <summary>Whether the nodes require authentication. It has an effect only with TLS.</summary>
    public bool RequiresAuthentication { get; init; } = true;

    public string LogLevel { get; init; } = "error";

    public override Task SetUpAsync(ServerProcess leader, CancellationToken cancellationToken) =>
        Tls is null || !RequiresAuthentication ? Task.CompletedTask : BenchCredentials.RequireAsync(leader.Endpoint, Tls, cancellationToken);

    public override ServerProcess Start(BenchClusterLayout layout, int node)
    {
        string settings = layout.Timeouts == BenchTimeouts.Default ? "" : layout.Timeouts == BenchTimeouts.Long ? LongTimeouts : $"""
            [raft]
            election.election_timeout_min = {ShortElectionMs}
            election.election_timeout_max = {2 * ShortElectionMs}
            replication.rpc_append_entries_clock_in_ms = {ShortHeartbeatMs}
            read_consistency.lease_duration_ms = {ShortElectionMs / 2}
            """;
        string tls = Tls is null ? "" : $"""

            [tls]
            enable_tls = true
            certificate_authority_root_path = '{Tls.Authority}'
            server_certificate_path = '{Tls.NodeCertificate}'
            server_private_key_path = '{Tls.NodeKey}'
            """;
        string config = ServerCluster.WriteConfig(layout.Directory, layout.Endpoints, node, settings + tls, layout.RouteTo);
        return new ServerProcess(Command(layout.Directory, ["start", "--config", config, .. Arguments]), layout.Endpoints[node]);
    }

    /// <summary>Returns the start information for running <c>dengine</c> with the given arguments, for the cluster in the given directory.</summary>
    public ProcessStartInfo Command(string directory, IEnumerable<string> arguments)
    {
        // A killed runtime leaves its diagnostic socket and pipes in TMPDIR. Turning diagnostics off instead would shorten the startup that is being measured.
        var start = new ProcessStartInfo(build.Server, arguments) { Environment = { ["LOG_LEVEL"] = LogLevel, ["TMPDIR"] = directory } };
        if (HeapLimitMib is { } limit) start.Environment["DOTNET_GCHeapHardLimit"] = $"0x{(long)limit << 20:X}";
        build.ForCluster(directory).SetVariables(start.Environment);
        return start;
    }

    public override ProcessStartInfo GetCommand(string directory, string endpoint, string key) => Command(directory, ["get", key, "--endpoints", endpoint]);

    public override async Task<TimeSpan?> PauseTimeAsync(ServerProcess node, CancellationToken cancellationToken)
    {
        const string Metric = "dotnet_gc_pause_seconds_total ";
        using HttpClient http = OpenHttp();
        string[] lines = (await http.GetStringAsync(new Uri($"{Scheme}://{node.Endpoint}/metrics"), cancellationToken)).Split('\n');
        return lines.FirstOrDefault(line => line.StartsWith(Metric, StringComparison.Ordinal)) is { } found
            ? TimeSpan.FromSeconds(double.Parse(found[Metric.Length..], CultureInfo.InvariantCulture)) : null;
    }

    public override async Task<bool> LeadsAsync(ServerProcess node, CancellationToken cancellationToken)
    {
        using HttpClient http = OpenHttp();
        try
        {
            using HttpResponseMessage response = await http.GetAsync(new Uri($"{Scheme}://{node.Endpoint}/primary"), cancellationToken);
            return response.IsSuccessStatusCode;
        }
        catch (Exception error) when (error is HttpRequestException or TaskCanceledException && !cancellationToken.IsCancellationRequested)
        {
            return false;
        }
    }

    public override async Task HandOverAsync(ServerProcess leader, ServerProcess first, CancellationToken cancellationToken)
    {
        using HttpClient http = OpenHttp();
        using var body = new StringContent("""{"node_id":1}""");
        try
        {
            (await http.PostAsync(new Uri($"{Scheme}://{leader.Endpoint}/transfer"), body, cancellationToken)).Dispose();
        }
        catch (Exception error) when (error is HttpRequestException or TaskCanceledException)
        {
            // Treat this like a rejected request.
        }
    }

    private HttpClient OpenHttp() =>
        new(new SocketsHttpHandler { UseProxy = false, SslOptions = Tls?.ClientOptions(asRoot: true) }) { Timeout = TimeSpan.FromSeconds(2) };
}
