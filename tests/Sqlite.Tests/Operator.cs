using System.Text.RegularExpressions;
using DEngine.Server.Tests.CommandLine;

namespace DEngine.Sqlite.Tests;

/// <summary>Works on a test cluster with the CLI and the HTTP API. The nodes need <see cref="Services"/>.</summary>
internal sealed class Operator(EmbeddedTestCluster cluster)
{
    public static EngineServices Services(Func<ReplicatedDatabase> create) => AnySql.Services(create).WithHttpApi();

    public Task<Session> RunAsync(uint node, params string[] arguments) => Session.RunWith(arguments, cluster.Endpoints[(int)node - 1]);

    public async Task<string> GetAsync(uint node, string path)
    {
        using var http = new HttpClient();
        return await http.GetStringAsync(new Uri($"http://{cluster.Endpoints[(int)node - 1]}{path}"));
    }

    /// <summary>Waits until a node reports a metric that matches a regular expression.</summary>
    public async Task UntilMetricAsync(uint node, string pattern)
    {
        string[] lines = [];
        await Waiting.UntilAsync(
            async () => (lines = (await GetAsync(node, "/metrics")).Split('\n')).Any(line => Regex.IsMatch(line, pattern)),
            () => string.Join('\n', lines.Where(line => line.Contains("machine", StringComparison.Ordinal))));
    }

    /// <summary>Restarts every node with new code, and waits until the cluster knows that they all have its version.</summary>
    public async Task DeployAsync(Func<ReplicatedDatabase> create, int version)
    {
        uint[] nodes = [.. cluster.Running.Select(engine => engine.NodeId)];
        foreach (uint node in nodes) await cluster.StartNodeAsync(node, Services(create) with { LoggerFactory = new RecordingLoggers() });
        await cluster.WaitForLeaderAsync();
        await Waiting.UntilAsync(async () => (await Task.WhenAll(nodes.Select(node => cluster[node].GetStateMachinesAsync())))
            .All(machines => machines[0].Members.All(member => member.Version == version)));
    }
}
