using System.Collections.Concurrent;
using System.Net;
using System.Security.Cryptography;
using System.Text.Json;
using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Releases;

/// <summary>The steps of docs/upgrading.md, with the processes of release dd92420 beside today's.</summary>
[Trait("Size", "Long")]
public sealed class RollingUpdateTests : IDisposable
{
    private const string Needed = "Install DEngine 0.2";

    /// <summary>A node that was down has to read a snapshot, which the other version may have written.</summary>
    private const string Settings = RealCluster.Quick + """

        [raft.snapshot]
        max_log_entries_before_snapshot = 40
        retained_log_entries = 5
        """;

    private readonly RealCluster _cluster = new(Settings);
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(10) };
    private readonly ConcurrentQueue<string> _acknowledged = new();

    [ReleasedFact]
    public async Task A_released_cluster_is_updated_under_writes_and_a_node_can_go_back_until_the_upgrade()
    {
        for (int node = 1; node <= 3; node++) StartReleased(node);
        using var stop = new CancellationTokenSource();
        Task writing = WriteAsync(stop.Token);
        try
        {
            await UntilWrittenAsync();
            await _cluster.PutAsync("released", "old");
            for (int node = 1; node <= 3; node++) await RestartAsync(node, isReleased: false);
            await RestartAsync(3, isReleased: true);

            // Each version leads the other.
            await TransferAsync(3);
            await RestartAsync(2, isReleased: false);
            await TransferAsync(1);
            await UpgradeAsync("0.1");
            await _cluster.UntilLoggedAsync(1, "node 3 runs a program");
            await AssertTransactionWaitsAsync();
            await RestartAsync(3, isReleased: false);
            Assert.Equal("0.1", await LevelAtAsync(3));
            await UpgradeAsync("0.2");
            await RealCluster.UntilAsync(async () => await LevelAtAsync(3) == "0.2");
            await UseNewFeaturesAsync();

            await StopAsync(3);
            string[] data = DataOf(3);
            StartReleased(3);
            await _cluster[3].UntilSaidAsync(Needed);
            Assert.NotEqual(0, await _cluster[3].WaitForExitAsync());
            Assert.Equal(data, DataOf(3));
            await UntilWrittenAsync();
            _cluster.Start(3);
            await UntilReadyAsync(3);
            await UntilWrittenAsync();
        }
        finally
        {
            await stop.CancelAsync();
            await writing;
        }

        for (int node = 1; node <= 3; node++)
        {
            await RealCluster.UntilAsync(() => HasEveryWriteAsync(node));
            Assert.False(_cluster[node].HasExited, _cluster[node].Said);
            Assert.Equal(0, (await _cluster.ViewOfAsync(node)).GetProperty("doubt_index").GetInt64());
        }
    }

    [ReleasedFact]
    public async Task The_released_program_takes_neither_a_backup_of_a_new_cluster_nor_a_place_in_it()
    {
        for (int node = 1; node <= 3; node++) _cluster.Start(node);
        await _cluster.PutAsync("first", "1");
        string backup = _cluster.DataOf(1) + ".backup";
        Assert.Equal(0, (await _cluster.Run("snapshot", "save", backup)).ExitCode);
        using RealNode restore = RealNode.Run(ReleasedFactAttribute.Program, "snapshot", "restore", backup, "--data-dir", _cluster.DataOf(9));
        await restore.UntilSaidAsync(Needed);
        Assert.NotEqual(0, await restore.WaitForExitAsync());

        await StopAsync(3);
        Directory.Delete(_cluster.DataOf(3), recursive: true);
        StartReleased(3);
        await RealCluster.UntilAsync(async () => (await _cluster.Run("replace", "3")).Error.Contains(Needed, StringComparison.Ordinal));
        await _cluster.PutAsync("second", "2");
        await StopAsync(3);
        _cluster.Start(3);
        await RealCluster.UntilAsync(async () => (await _cluster.Run("replace", "3")).ExitCode == 0);
        await UntilReadyAsync(3);
    }

    public void Dispose()
    {
        _cluster.Dispose();
        _http.Dispose();
    }

    private void StartReleased(int node) => _cluster.StartOther(node, ReleasedFactAttribute.Program);

    /// <summary>The node must not have ended by itself.</summary>
    private async Task StopAsync(int node)
    {
        Assert.False(_cluster[node].HasExited, _cluster[node].Said);
        Assert.Equal(0, await _cluster[node].TerminateAsync());
    }

    private async Task RestartAsync(int node, bool isReleased)
    {
        await StopAsync(node);
        await UntilWrittenAsync();
        if (isReleased) StartReleased(node);
        else _cluster.Start(node);
        await UntilReadyAsync(node);
        await UntilWrittenAsync();
    }

    private Task TransferAsync(int node) => RealCluster.UntilAsync(async () => (await _cluster.Run("transfer", $"{node}")).ExitCode == 0);

    private async Task UpgradeAsync(string level)
    {
        Session? upgrade = null;
        await RealCluster.UntilAsync(async () => (upgrade = await _cluster.Run("upgrade")).ExitCode == 0);
        Assert.Contains($"feature level {level}", upgrade!.Out, StringComparison.Ordinal);
    }

    private DEngineClient Connect(int node) => new(new() { Endpoints = [_cluster.Addresses[node - 1]], RequestTimeout = RealCluster.Patience });

    /// <summary>An entry that the released node cannot apply would set its state apart.</summary>
    private async Task AssertTransactionWaitsAsync()
    {
        await using DEngineClient client = Connect(1);
        var refusal = await Assert.ThrowsAsync<InvalidRequestException>(() => client.PutAsync("early", "x", TimeSpan.FromHours(1)).AsTask());
        Assert.Equal(ErrorCodes.UpgradeRequired, refusal.Code);
    }

    /// <summary>A transaction on a key that the release has written, a read of its old value, and a key that expires.</summary>
    private async Task UseNewFeaturesAsync()
    {
        await using DEngineClient client = Connect(3);
        IKeyValueClient store = client;
        TxnResult changed = await store.CommitAsync(Txn.If(Txn.Value("released").Is("old")).Then(Txn.Put("released", "new")));
        Assert.True(changed.Succeeded);
        Assert.Equal("old", (await store.GetAtAsync("released", changed.Revision - 1))?.ValueText);

        long put = await store.PutAsync("session", "x", TimeSpan.FromMilliseconds(200));
        await RealCluster.UntilAsync(async () => await store.GetAsync("session") is null);
        Assert.Equal("x", (await store.GetAtAsync("session", put))?.ValueText);
    }

    private async Task<string?> LevelAtAsync(int node) => (await _cluster.ViewOfAsync(node)).GetProperty("feature_level").GetString();

    /// <summary>Log, vote and snapshots. A start takes the lock and counts itself in the file identity before it reads these.</summary>
    private string[] DataOf(int node) =>
    [
        .. Directory.GetFiles(_cluster.DataOf(node)).Where(path => Path.GetFileName(path) is not ("identity" or "LOCK")).Order(StringComparer.Ordinal)
            .Select(path => $"{Path.GetFileName(path)} {Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(path)))}"),
    ];

    private Task UntilReadyAsync(int node) => RealCluster.UntilAsync(async () => await AskAsync(node, "readyz") is not null);

    private Task UntilWrittenAsync()
    {
        int count = _acknowledged.Count + 60;
        return RealCluster.UntilAsync(() => Task.FromResult(_acknowledged.Count >= count));
    }

    private async Task WriteAsync(CancellationToken stop)
    {
        for (int i = 0; !stop.IsCancellationRequested; i++)
        {
            if (await AskAsync(1 + (i % 3), "put", $$"""{"key":"k{{i}}","value":"k{{i}}"}""") is not null) _acknowledged.Enqueue($"k{i}");
            await Task.Delay(10, CancellationToken.None);
        }
    }

    private async Task<bool> HasEveryWriteAsync(int node)
    {
        var held = new HashSet<string?>();
        for (string after = ""; await AskAsync(node, $"scan?prefix=k&limit=500&consistency=eventual{after}") is { } body;)
        {
            JsonElement page = JsonDocument.Parse(body).RootElement;
            string?[] values = [.. page.GetProperty("entries").EnumerateArray().Select(entry => entry.GetProperty("value").GetString())];
            held.UnionWith(values);
            if (!page.GetProperty("more").GetBoolean()) return held.IsSupersetOf(_acknowledged);
            after = $"&after={values[^1]}";
        }

        return false;
    }

    /// <returns>The body of an answer with status 200; null: there was another, or none.</returns>
    private async Task<string?> AskAsync(int node, string route, string? posted = null)
    {
        using var request = new HttpRequestMessage(posted is null ? HttpMethod.Get : HttpMethod.Post, $"http://{_cluster.Addresses[node - 1]}/{route}");
        if (posted is not null) request.Content = new StringContent(posted);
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
