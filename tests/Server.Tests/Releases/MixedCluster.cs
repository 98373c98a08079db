using System.Collections.Concurrent;
using System.Net;
using System.Text.Json;
using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Releases;

/// <summary>Three processes, each of the last release or of the current binary, with a writer that continues through their restarts.</summary>
/// <param name="settings">More lines of every node's configuration.</param>
internal sealed class MixedCluster(string settings = "") : IDisposable
{
    /// <summary>The prefix of the writer's keys.</summary>
    public const string Prefix = "k";

    /// <summary>Frequent snapshots and a short log, so that a node that was down needs a snapshot, which the other version may have written.</summary>
    private const string Snapshots = """
        [raft.snapshot]
        max_log_entries_before_snapshot = 40
        retained_log_entries = 5
        """;

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(10) };
    private readonly ConcurrentQueue<string> _acknowledged = new();
    private string[] _credentials = [];
    private string? _token;

    public RealCluster Nodes { get; } = new($"{RealCluster.Quick}\n{Snapshots}\n{settings}");

    public void StartReleased(int node) => Nodes.StartOther(node, LastRelease.Server);

    /// <summary>Stops a node, which must not have exited by itself.</summary>
    public async Task StopAsync(int node)
    {
        Assert.False(Nodes[node].HasExited, Nodes[node].Output);
        Assert.Equal(0, await Nodes[node].TerminateAsync());
    }

    public async Task RestartAsync(int node, bool isReleased)
    {
        await StopAsync(node);
        await UntilWrittenAsync();
        if (isReleased) StartReleased(node);
        else Nodes.Start(node);
        await UntilReadyAsync(node);
        await UntilWrittenAsync();
    }

    /// <summary>Runs all later commands as this user. All later HTTP requests carry the one token that node 1 issues now.</summary>
    public async Task LogInAsync(string user, string password)
    {
        string? response = null;
        await RealCluster.UntilAsync(
            async () => (response = await TrySendAsync(1, "login", $$"""{"user":"{{user}}","password":"{{password}}"}""")) is not null);
        _token = JsonElement.Parse(response!).GetProperty("token").GetString();
        _credentials = ["--user", $"{user}:{password}"];
    }

    /// <summary>Retries a command until it succeeds, and returns its output.</summary>
    public async Task<string> RunAsync(params string[] arguments)
    {
        Session? last = null;
        await Waiting.UntilAsync(async () => (last = await Nodes.Run([.. arguments, .. _credentials])).ExitCode == 0,
            () => $"{string.Join(' ', arguments)}: {last!.Error}");
        return last!.Out;
    }

    /// <summary>Repeats a command until it prints a text, whatever its exit code is.</summary>
    public async Task<Session> UntilPrintsAsync(string text, params string[] arguments)
    {
        Session? last = null;
        await Waiting.UntilAsync(
            async () => (last = await Nodes.Run([.. arguments, .. _credentials])).Out.Contains(text, StringComparison.Ordinal), () => last!.Error);
        return last!;
    }

    /// <summary>Creates a client of all nodes, or only of the given one.</summary>
    public DEngineClient Connect(int? node = null, string? user = null, string? password = null) => new(new()
    {
        Endpoints = node is { } only ? [Nodes.Addresses[only - 1]] : Nodes.Addresses,
        DiscoversMembers = false,
        RequestTimeout = RealCluster.WaitLimit,
        User = user,
        Password = password,
    });

    public async Task<JsonElement> ViewOfAsync(int node)
    {
        string? view = null;
        await RealCluster.UntilAsync(async () => (view = await TrySendAsync(node, "cluster")) is not null);
        return JsonElement.Parse(view!);
    }

    public async Task<string?> LevelAtAsync(int node) => (await ViewOfAsync(node)).GetProperty("feature_level").GetString();

    public Task UntilReadyAsync(int node) => RealCluster.UntilAsync(async () => await TrySendAsync(node, "readyz") is not null);

    /// <summary>Waits for more writes than there are between two snapshots.</summary>
    public Task UntilWrittenAsync()
    {
        int count = _acknowledged.Count + 60;
        return RealCluster.UntilAsync(() => Task.FromResult(_acknowledged.Count >= count));
    }

    /// <summary>Runs the steps under writes. Then every node must still run, and have each write that was acknowledged.</summary>
    public async Task UnderWritesAsync(Func<Task> steps)
    {
        using var stop = new CancellationTokenSource();
        Task writing = WriteAsync(stop.Token);
        try
        {
            await UntilWrittenAsync();
            await steps();
        }
        finally
        {
            await stop.CancelAsync();
            await writing;
        }

        for (int node = 1; node <= 3; node++)
        {
            await RealCluster.UntilAsync(() => HasEveryWriteAsync(node));
            Assert.False(Nodes[node].HasExited, Nodes[node].Output);
            Assert.Equal(0, (await ViewOfAsync(node)).GetProperty("doubt_index").GetInt64());
        }
    }

    public void Dispose()
    {
        Nodes.Dispose();
        _http.Dispose();
    }

    private async Task WriteAsync(CancellationToken stop)
    {
        for (int i = 0; !stop.IsCancellationRequested; i++)
        {
            // The key is also the value. It is padded because a page stores a value apart from its key only if the value is longer than 32 bytes.
            string key = $"{Prefix}{i}".PadRight(40, '-');
            if (await TrySendAsync(1 + (i % 3), "put", $$"""{"key":"{{key}}","value":"{{key}}"}""") is not null) _acknowledged.Enqueue(key);
            await Task.Delay(10, CancellationToken.None);
        }
    }

    private async Task<bool> HasEveryWriteAsync(int node)
    {
        var held = new HashSet<string?>();
        for (string after = ""; await TrySendAsync(node, $"scan?prefix={Prefix}&limit=500&consistency=eventual{after}") is { } body;)
        {
            JsonElement page = JsonElement.Parse(body);
            string?[] values = [.. page.GetProperty("entries").EnumerateArray().Select(entry => entry.GetProperty("value").GetString())];
            held.UnionWith(values);
            if (!page.GetProperty("more").GetBoolean()) return held.IsSupersetOf(_acknowledged);
            after = $"&after={values[^1]}";
        }

        return false;
    }

    /// <returns>The body of a response with status 200, or null after any other response or none.</returns>
    private async Task<string?> TrySendAsync(int node, string route, string? posted = null)
    {
        using var request = new HttpRequestMessage(posted is null ? HttpMethod.Get : HttpMethod.Post, $"http://{Nodes.Addresses[node - 1]}/{route}");
        if (posted is not null) request.Content = new StringContent(posted);
        if (_token is not null) request.Headers.Authorization = new("Bearer", _token);
        try
        {
            using HttpResponseMessage response = await _http.SendAsync(request);
            return response.StatusCode == HttpStatusCode.OK ? await response.Content.ReadAsStringAsync() : null;
        }
        catch (Exception failure) when (failure is HttpRequestException or TaskCanceledException)
        {
            return null;
        }
    }
}
