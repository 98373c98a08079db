using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using DEngine.Server.Tests.Etcd.Support;

namespace DEngine.Server.Tests.Etcd.Clients;

/// <summary>Three PostgreSQL servers under Patroni, numbered from 0.</summary>
internal sealed class PatroniCluster : IDisposable
{
    public const int TimeToLiveSeconds = 30;

    /// <summary>The user that runs PostgreSQL if the test runs as root, which PostgreSQL does not allow.</summary>
    private static readonly string? User = Environment.IsPrivilegedProcess ? "postgres" : null;

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dengine-patroni-");
    private readonly int[] _apiPorts = FreePorts.Take(3), _sqlPorts = FreePorts.Take(3);
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(10) };
    private readonly Tool[] _agents;

    public PatroniCluster(IReadOnlyList<string> store)
    {
        if (User is not null)
        {
            using Process chown = Process.Start("chown", [User, _directory.FullName]);
            chown.WaitForExit();
        }

        _agents = [.. Enumerable.Range(0, 3).Select(node => new Tool(Programs.Find("patroni")!, [Configure(node, store)], User, _directory.FullName))];
    }

    public string Logs => string.Join('\n', _agents.Select(agent => $"{agent}"));

    /// <summary>Role, timeline and start time of each server that runs.</summary>
    public async Task<DatabaseState[]> StatesAsync() => [.. (await Task.WhenAll(Enumerable.Range(0, 3).Select(StateAsync))).OfType<DatabaseState>()];

    /// <returns>Null if the statement has failed.</returns>
    public async Task<string?> SqlAsync(int node, string statement)
    {
        using Tool psql = new(Programs.Find("psql")!, ["-XAtq", "-h", "127.0.0.1", "-p", $"{_sqlPorts[node]}", "-U", "postgres", "-c", statement]);
        return await psql.EndAsync() == 0 ? psql.Out.Trim() : null;
    }

    /// <summary>Kills a node as if its machine had lost power. The server is not a child of its agent, so it is killed separately.</summary>
    public void Kill(int node)
    {
        _agents[node].Kill();
        string file = Path.Combine(DataOf(node), "postmaster.pid");
        if (!File.Exists(file)) return;
        try
        {
            // QUIT ends the server immediately, and frees its shared memory.
            using Process server = Process.GetProcessById(Math.Abs(int.Parse(File.ReadLines(file).First(), CultureInfo.InvariantCulture)));
            using Process kill = Process.Start("kill", ["-QUIT", $"{server.Id}"]);
            SpinWait.SpinUntil(() => !File.Exists(file), TimeSpan.FromSeconds(20));
        }
        catch (ArgumentException)
        {
            // It has ended already.
        }

        File.Delete(file);
    }

    public void Dispose()
    {
        for (int node = 0; node < 3; node++) Kill(node);
        foreach (Tool agent in _agents) agent.Dispose();
        _http.Dispose();
        _directory.Delete(recursive: true);
    }

    private string DataOf(int node) => Path.Combine(_directory.FullName, $"data{node}");

    private async Task<DatabaseState?> StateAsync(int node)
    {
        try
        {
            using HttpResponseMessage response = await _http.GetAsync(new Uri($"http://127.0.0.1:{_apiPorts[node]}/patroni"));
            JsonNode state = JsonNode.Parse(await response.Content.ReadAsStringAsync())!;
            return (string?)state["state"] == "running" && (int?)state["timeline"] is { } timeline
                ? new(node, (string?)state["role"] is "master" or "primary", timeline, (string?)state["postmaster_start_time"])
                : null;
        }
        catch (Exception error) when (error is HttpRequestException or TaskCanceledException)
        {
            return null;
        }
    }

    private string Configure(int node, IReadOnlyList<string> store)
    {
        string path = Path.Combine(_directory.FullName, $"patroni{node}.yml");
        File.WriteAllText(path, $$"""
            scope: shop
            name: pg{{node}}
            restapi: { listen: "127.0.0.1:{{_apiPorts[node]}}", connect_address: "127.0.0.1:{{_apiPorts[node]}}" }
            etcd3: { hosts: "{{string.Join(',', store)}}" }
            watchdog: { mode: "off" }
            bootstrap:
              dcs: { ttl: {{TimeToLiveSeconds}}, loop_wait: 2, retry_timeout: 10 }
              initdb: [no-sync, { auth: trust }, { locale: C }]
            postgresql:
              listen: 127.0.0.1:{{_sqlPorts[node]}}
              connect_address: 127.0.0.1:{{_sqlPorts[node]}}
              data_dir: {{DataOf(node)}}
              bin_dir: {{Path.GetDirectoryName(Programs.Find("pg_controldata"))}}
              pgpass: {{_directory.FullName}}/pgpass{{node}}
              basebackup: [no-sync, { checkpoint: fast }]
              authentication: { superuser: { username: postgres }, replication: { username: replicator } }
              parameters: { unix_socket_directories: "{{_directory.FullName}}", shared_buffers: 16MB, fsync: "off" }
            """);
        return path;
    }
}

internal sealed record DatabaseState(int Node, bool IsPrimary, int Timeline, string? Started);
