using System.Text.Json.Nodes;
using DEngine.Server.Tests.Etcd.Admin;
using DEngine.Server.Tests.Etcd.Support;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Metrics;

/// <summary>A real Prometheus scrapes three real nodes, and evaluates the queries of etcd's alerts.</summary>
[Trait("Size", "Long")]
public sealed class EtcdAlertTests
{
    private const string NoLeader = """etcd_server_has_leader{job=~".*etcd.*"} == 0""";

    [FactWith("prometheus")]
    public async Task The_alert_for_a_lost_leader_fires_when_two_of_three_nodes_stop()
    {
        using RealCluster cluster = await RealCluster.StartAsync(3, RealCluster.Quick);
        using ScratchDirectory directory = new();
        string config = Path.Combine(directory.Path, "prometheus.yml"), address = $"127.0.0.1:{FreePorts.Take(1)[0]}";
        await File.WriteAllTextAsync(Path.Combine(directory.Path, "rules.yml"),
            $"groups: [{{ name: etcd, rules: [{{ alert: etcdNoLeader, expr: '{NoLeader}' }}] }}]");
        await File.WriteAllTextAsync(config, $$"""
            global: { scrape_interval: 1s, evaluation_interval: 1s }
            rule_files: [rules.yml]
            scrape_configs: [{ job_name: dengine-etcd, static_configs: [{ targets: ['{{string.Join("', '", cluster.Addresses)}}'] }] }]
            """);
        using Tool prometheus =
            new("prometheus", [$"--config.file={config}", $"--storage.tsdb.path={Path.Combine(directory.Path, "data")}", $"--web.listen-address={address}"]);
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });
        const string Firing = """ALERTS{alertname="etcdNoLeader",alertstate="firing"}""";

        await UntilAsync("etcd_server_has_leader == 1", series: 3);
        await UntilAsync("etcd_network_peer_round_trip_time_seconds_count", series: 2);
        await UntilAsync(Firing, series: 0);
        await cluster[1].KillAsync();
        await cluster[2].KillAsync();
        await UntilAsync($$"""{{Firing}} and on (instance) up{instance="{{cluster.Addresses[2]}}"}""", series: 1);
        await UntilAsync("sum without (instance) (rate(etcd_network_peer_sent_failures_total[1m])) > 0.01", series: 2);

        Task UntilAsync(string query, int series) =>
            Waiting.UntilAsync(async () => await CountAsync(query) == series, () => $"{query} has not {series} series\n{prometheus}");

        async Task<int?> CountAsync(string query)
        {
            try
            {
                return JsonNode.Parse(await http.GetStringAsync(
                    new Uri($"http://{address}/api/v1/query?query={Uri.EscapeDataString(query)}")))!["data"]!["result"]!.AsArray().Count;
            }
            catch (HttpRequestException)
            {
                // Prometheus is still starting.
                return null;
            }
        }
    }
}
