using System.Net.Http.Json;
using DEngine.Protocol.Identity;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Releases;

/// <summary>
/// Three processes of one application (tests/golden/database/node), each on the libraries of 0.7.0 or on the current ones. The expected results are those
/// that 0.7.0 recorded in its golden data.
/// </summary>
public sealed class MixedDatabaseTests : IDisposable
{
    private const string Release = "0.7.0", ListensOn = " listens on ";

    private static readonly int[] Nodes = [1, 2, 3];

    private readonly GoldenArchive _golden = new($"{Release}-database");
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly int[] _ports = FreePorts.Take(Nodes.Length);
    private readonly Dictionary<int, Instance> _instances = [];

    private static string ReleasedFolder => Path.GetDirectoryName(ReleasedTheoryAttribute.ProgramOf($"{Release}-database"))!;

    [ReleasedTheory]
    [InlineData(Release)]
    public async Task Both_releases_give_the_old_results_and_a_node_can_roll_back_until_the_upgrade(string release)
    {
        // The current code creates the database of node 1.
        CopyWithCurrentLibraries();
        await RestartAsync(version: 1, current: [1]);
        Assert.Contains($"DEngine.Sqlite {release}", _instances[2].Process.Output, StringComparison.Ordinal);
        Assert.DoesNotContain($"DEngine.Sqlite {release}", _instances[1].Process.Output, StringComparison.Ordinal);
        await AssertOldResultsAsync(leader: 1);
        await AssertOldResultsAsync(leader: 2);

        // Node 1 rolls back. The current code restores node 2 from a snapshot of 0.7.0, and the migration must fail on it too.
        await RestartAsync(version: 2, current: [2], replaced: 2);
        await AssertMigrationAsync(version: 2, leader: 1, "migration: failed with code 23");
        await AssertOldResultsAsync(leader: 1);

        // Node 2 rolls back, and 0.7.0 restores node 3 from a snapshot of the current code.
        await RestartAsync(version: 3, current: [1], replaced: 3);
        await AssertMigrationAsync(version: 3, leader: 1, "migration: 3");
        await AssertOldResultsAsync(leader: 1);
        Assert.Equal("0.5", await AdministerAsync(1, "upgrade"));

        await RestartAsync(version: 3, current: Nodes);
        await AdministerAsync(1, "lead");
        await Waiting.UntilAsync(async () => await TryPostAsync(1, "upgrade") == $"{FeatureLevel.Newest}", Logs);
        Assert.Contains(await PostAsync(2, "commands"), result => result.StartsWith("surplus parameters: failed", StringComparison.Ordinal));
        await AssertReplicasAgreeAsync();
    }

    public void Dispose()
    {
        foreach (Instance instance in _instances.Values) instance.Process.Dispose();
        _http.Dispose();
        _golden.Dispose();
    }

    /// <summary>Sends every command through a node of each release.</summary>
    private async Task AssertOldResultsAsync(int leader)
    {
        await AdministerAsync(leader, "lead");
        int released = Nodes.First(node => !_instances[node].IsCurrent), current = Nodes.First(node => _instances[node].IsCurrent);
        string[] expected = await File.ReadAllLinesAsync(_golden.PathOf("results.txt"));
        Assert.Equal(expected, await PostAsync(released, "commands"));
        Assert.Equal(expected, await PostAsync(current, "commands"));
        Assert.Equal("private setter: 0", Assert.Single(await PostAsync(released, "lossy")));
        await AssertReplicasAgreeAsync();
    }

    private async Task AssertMigrationAsync(int version, int leader, string expected)
    {
        await AdministerAsync(leader, "lead");
        await Waiting.UntilAsync(async () => await TryPostAsync(leader, "raise") == $"{version}", Logs);
        foreach (int node in Nodes) Assert.Equal(expected, Assert.Single(await PostAsync(node, "migrate")));
    }

    private async Task AssertReplicasAgreeAsync()
    {
        Assert.True(await TryPostAsync(1, "compare") is not null, Logs());
        string[] state = await PostAsync(1, "state");
        foreach (int node in Nodes)
        {
            Assert.Equal(state, await PostAsync(node, "state"));
            Assert.DoesNotContain("has halted", _instances[node].Process.Output, StringComparison.Ordinal);
        }
    }

    /// <summary>Stops the nodes after each has written a checkpoint, and starts them with another version of the application.</summary>
    /// <param name="version">The application's version.</param>
    /// <param name="current">The nodes that run the current libraries.</param>
    /// <param name="replaced">A node that loses its data, and so receives a snapshot from node 1.</param>
    private async Task RestartAsync(int version, int[] current, int? replaced = null)
    {
        foreach (int node in _instances.Keys) Assert.True(await TryPostAsync(node, "checkpoint") is not null, Logs());
        Assert.All(await Task.WhenAll(_instances.Values.Select(instance => instance.Process.TerminateAsync())), exitCode => Assert.Equal(0, exitCode));
        foreach (Instance stopped in _instances.Values)
        {
            Assert.DoesNotContain("has halted", stopped.Process.Output, StringComparison.Ordinal);
            stopped.Process.Dispose();
        }

        if (replaced is not null) Directory.Delete(_golden.PathOf($"db/{replaced}"), recursive: true);
        foreach (int node in Nodes)
        {
            string program = Path.Combine(current.Contains(node) ? _golden.PathOf("program") : ReleasedFolder, "database-node");
            _instances[node] = new Instance(RealNode.Run(program, WriteConfiguration(node), $"{version}"), current.Contains(node));
        }

        foreach (Instance instance in _instances.Values) await instance.Process.UntilOutputContainsAsync(ListensOn);
        if (replaced is not null)
        {
            await AdministerAsync(1, "lead");
            await AdministerAsync(1, $"replace/{replaced}");
        }

        foreach (int node in Nodes) await Waiting.UntilAsync(async () => await TryPostAsync(node, "ready") == "true", Logs);
    }

    private void CopyWithCurrentLibraries()
    {
        string copy = Directory.CreateDirectory(_golden.PathOf("program")).FullName;
        foreach (string file in Directory.GetFiles(ReleasedFolder).Concat(Directory.GetFiles(AppContext.BaseDirectory, "DEngine.*.dll")))
            File.Copy(file, Path.Combine(copy, Path.GetFileName(file)), overwrite: true);
    }

    private string WriteConfiguration(int node)
    {
        string path = _golden.PathOf($"{node}.toml");
        File.WriteAllText(path, $"""
            [cluster]
            node_id = {node}
            listen_address = "{EndpointOf(node)}"
            initial_cluster = [{string.Join(", ", Nodes.Select(id => $"{{ id = {id}, address = '{EndpointOf(id)}' }}"))}]
            db_root_dir = '{_golden.PathOf("db")}'

            [raft.election]
            election_timeout_min = 1500
            election_timeout_max = 2500

            [raft.snapshot]
            max_log_entries_before_snapshot = 30
            retained_log_entries = 0
            """);
        return path;
    }

    private string EndpointOf(int node) => $"127.0.0.1:{_ports[node - 1]}";

    /// <summary>Retries an admin request until it succeeds, and returns the body of the response.</summary>
    private async Task<string> AdministerAsync(int node, string route)
    {
        string? body = null;
        await Waiting.UntilAsync(async () => (body = await TryPostAsync(node, route)) is not null, Logs);
        return body!;
    }

    private async Task<string[]> PostAsync(int node, string route)
    {
        using HttpResponseMessage response = await _http.PostAsync(_instances[node].UrlOf(route), content: null);
        Assert.True(response.IsSuccessStatusCode, Logs());
        return (await response.Content.ReadFromJsonAsync<string[]>())!;
    }

    /// <returns>The body of the response, or null if the request has failed.</returns>
    private async Task<string?> TryPostAsync(int node, string route)
    {
        using HttpResponseMessage response = await _http.PostAsync(_instances[node].UrlOf(route), content: null);
        return response.IsSuccessStatusCode ? await response.Content.ReadAsStringAsync() : null;
    }

    private string Logs() =>
        string.Concat(_instances.Select(node => $"\nNode {node.Key}:\n{string.Join('\n', node.Value.Process.Output.Split('\n').TakeLast(15))}"));

    private sealed record Instance(RealNode Process, bool IsCurrent)
    {
        public Uri UrlOf(string route) => new($"{Process.Output.Split(ListensOn)[1].Split(Environment.NewLine)[0]}/{route}");
    }
}
