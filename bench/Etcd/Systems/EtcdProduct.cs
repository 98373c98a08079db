using System.ComponentModel;
using System.Diagnostics;
using DEngine.Bench.Cluster;
using DEngine.Bench.Etcd.Rpc;
using Grpc.Core;
using Grpc.Net.Client;

namespace DEngine.Bench.Etcd.Systems;

internal sealed class EtcdProduct(string executable) : Product
{
    public override string Name => Tls is null ? "etcd" : "etcd with TLS";

    public override Api Api => Tls is null ? Api.Etcd : Api.EtcdTls;

    private static DateTime Deadline => DateTime.UtcNow.AddSeconds(2);

    /// <param name="etcd">The etcd executable, or null if etcd is left out.</param>
    /// <param name="makeVariable">The make command and variable that accept the --etcd option, for use in the error message.</param>
    /// <exception cref="ArgumentException">The program cannot be started, or is not etcd.</exception>
    public static string VersionOf(string? etcd, string makeVariable)
    {
        if (etcd is null) return "not run";
        const string Prefix = "etcd Version: ";
        string advice = $"Install it (Debian and Ubuntu: `sudo apt-get install etcd-server`), or specify its path: {makeVariable}=\"--etcd PATH\".";
        try
        {
            using Process process = Process.Start(new ProcessStartInfo(etcd, "--version") { RedirectStandardOutput = true })!;
            string first = process.StandardOutput.ReadToEnd().Split('\n')[0];
            process.WaitForExit();
            return first.StartsWith(Prefix, StringComparison.Ordinal)
                ? first[Prefix.Length..]
                : throw new ArgumentException($"`{etcd} --version` did not print an etcd version. {advice}");
        }
        catch (Win32Exception error)
        {
            throw new ArgumentException($"`{etcd}` cannot be started: {new Win32Exception(error.NativeErrorCode).Message}. {advice}", error);
        }
    }

    public override ServerProcess Start(BenchClusterLayout layout, int node)
    {
        string client = $"{Scheme}://{layout.Endpoints[node]}", peer = $"{Scheme}://{layout.PeerEndpoints[node]}";
        string[] timeouts = layout.Timeouts == BenchTimeouts.Short
            ? ["--election-timeout", $"{ShortElectionMs}", "--heartbeat-interval", $"{ShortHeartbeatMs}"]
            : [];
        string[] tls = Tls is null ? [] :
        [
            "--cert-file", Tls.NodeCertificate, "--key-file", Tls.NodeKey, "--peer-cert-file", Tls.NodeCertificate, "--peer-key-file", Tls.NodeKey,
            "--peer-trusted-ca-file", Tls.Authority, "--peer-client-cert-auth",
        ];
        string[] arguments =
        [
            "--name", $"n{node}", "--data-dir", Path.Combine(layout.Directory, $"n{node}"), "--logger", "zap", "--log-level", "error",
            "--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls", peer,
            "--initial-advertise-peer-urls", $"{Scheme}://{layout.RouteTo(layout.PeerEndpoints[node])}",
            "--initial-cluster", string.Join(',', layout.PeerEndpoints.Select((endpoint, i) => $"n{i}={Scheme}://{layout.RouteTo(endpoint)}")),
            .. timeouts, .. tls,
            .. Arguments,
        ];
        return new ServerProcess(new ProcessStartInfo(executable, arguments), layout.Endpoints[node]);
    }

    /// <summary>Returns the command that runs etcdctl, which is in the same directory as etcd.</summary>
    public override ProcessStartInfo GetCommand(string directory, string endpoint, string key) =>
        new(Path.Combine(Path.GetDirectoryName(executable) ?? "", "etcdctl"), ["get", key, "--endpoints", endpoint]);

    public override async Task<bool> LeadsAsync(ServerProcess node, CancellationToken cancellationToken) =>
        await StatusAsync(node, cancellationToken) is { } status && status.Leader == status.Header.MemberId;

    public override async Task HandOverAsync(ServerProcess leader, ServerProcess first, CancellationToken cancellationToken)
    {
        if (await StatusAsync(first, cancellationToken) is not { } target) return;
        var request = new MoveLeaderRequest { TargetId = target.Header.MemberId };
        await TryAsync(leader, client => client.MoveLeaderAsync(request, deadline: Deadline, cancellationToken: cancellationToken));
    }

    private Task<StatusResponse?> StatusAsync(ServerProcess node, CancellationToken cancellationToken) =>
        TryAsync(node, client => client.StatusAsync(new Ignored(), deadline: Deadline, cancellationToken: cancellationToken));

    private async Task<T?> TryAsync<T>(ServerProcess node, Func<Maintenance.MaintenanceClient, AsyncUnaryCall<T>> call)
        where T : class
    {
        using GrpcChannel channel = LoadCallers.OpenChannel(node.Endpoint, Tls);
        try
        {
            return await call(new Maintenance.MaintenanceClient(channel));
        }
        catch (RpcException)
        {
            return null;
        }
    }
}
