using System.Text.Json.Nodes;
using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Limits.BeyondHeap;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Kubernetes.Support;

/// <summary>Three real nodes with the heap of a container of 512 MiB. Mutual TLS is their only setting.</summary>
internal sealed class StoreNodes(Credentials credentials) : IDisposable
{
    public static readonly int[] All = [1, 2, 3];

    private readonly RealCluster _cluster = new(RealCluster.DefaultTimeouts + $"""
        [tls]
        enable_tls = true
        enable_mtls = true
        certificate_authority_root_path = '{credentials.Authority}'
        server_certificate_path = '{credentials.Member.Certificate}'
        server_private_key_path = '{credentials.Member.Key}'
        """);

    public string[] Urls => [.. _cluster.Addresses.Select(address => $"https://{address}")];

    public RealNode this[int node] => _cluster[node];

    /// <summary>Starts the nodes, and completes when each has caught up with a leader.</summary>
    public async Task StartAsync(params int[] nodes)
    {
        foreach (int node in nodes) _cluster.Start(node, LargeStore.WithHeapOf(384));
        foreach (int node in nodes)
        {
            await Eventually.HoldsAsync(
                async () => (await RunAsync([Urls[node - 1]], "get", "never written")).ExitCode == Server.CommandLine.ExitCode.No, () => this[node].Output);
        }
    }

    public async Task RestoreAsync(string backup)
    {
        foreach (int node in All) await LargeStore.RunAsync(RealNode.Executable, "snapshot", "restore", backup, "--config", _cluster.Configure(node));
    }

    public async Task<int> LeaderAsync()
    {
        int? leader = null;
        await RealCluster.UntilAsync(async () =>
            await RunAsync(Urls, "cluster", "--json") is { ExitCode: 0 } view && (leader = (int?)JsonNode.Parse(view.Out)!["leader"]?["id"]) is not null);
        return leader!.Value;
    }

    public void Dispose() => _cluster.Dispose();

    private Task<Session> RunAsync(string[] urls, params string[] command) =>
        Session.Run([.. command, "--endpoints", string.Join(',', urls), .. credentials.ClientArguments]);
}
