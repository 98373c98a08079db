using System.Net;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Testing;
using Microsoft.Extensions.DependencyInjection;

namespace DEngine.Aspire.Tests;

/// <summary>examples/aspire, with real processes.</summary>
public sealed class ExampleTests : IDisposable
{
    private static readonly string[] Nodes = ["store-1", "store-2", "store-3"];

    private readonly CancellationTokenSource _patience = new(TimeSpan.FromMinutes(5));

    public void Dispose() => _patience.Dispose();

    [Fact]
    public async Task Two_instances_share_a_cache_entry_a_lock_and_a_view_when_the_leader_is_stopped()
    {
        await using IDistributedApplicationTestingBuilder builder = await DistributedApplicationTestingBuilder.CreateAsync<Projects.AppHost>(_patience.Token);
        await using DistributedApplication app = await builder.BuildAsync(_patience.Token);
        await app.StartAsync(_patience.Token);
        foreach (string name in (string[])["web-1", "web-2", .. Nodes]) await app.ResourceNotifications.WaitForResourceHealthyAsync(name, _patience.Token);
        using HttpClient one = app.CreateHttpClient("web-1", "http"), two = app.CreateHttpClient("web-2", "http");
        await using var store = DEngineClient.Connect($"{await app.GetConnectionStringAsync("store", _patience.Token)},requestTimeout=60s");

        Assert.True(app.ResourceNotifications.TryGetCurrentState("store-1", out ResourceEvent? node));
        Assert.Contains("<html", await AskAsync(one, HttpMethod.Get, Assert.Single(node.Snapshot.Urls).Url), StringComparison.Ordinal);
        await AskAsync(one, HttpMethod.Put, "/cart/7/book");
        Assert.Equal("1", await AskAsync(two, HttpMethod.Post, "/votes/tea"));
        using var reporting = new CancellationTokenSource();
        Task report = one.PostAsync(new Uri("/report/600", UriKind.Relative), null, reporting.Token);
        while ((await store.ScanAsync("locks/report/")).Entries.Count == 0) await Task.Delay(20, _patience.Token);

        string leader = await FindLeaderAsync(app);
        Assert.True(
            (await app.Services.GetRequiredService<ResourceCommandService>()
                .ExecuteCommandAsync(leader, KnownResourceCommands.StopCommand, _patience.Token)).Success);
        await app.ResourceNotifications.WaitForResourceAsync(leader, KnownResourceStates.TerminalStates, _patience.Token);

        await UntilAsync("book", two, HttpMethod.Get, "/cart/7");
        await UntilAsync("busy", two, HttpMethod.Post, "/report/0");
        Assert.Equal("2", await AskAsync(one, HttpMethod.Post, "/votes/tea"));
        await UntilAsync("""{"tea":2}""", two, HttpMethod.Get, "/votes");
        Assert.False(report.IsCompleted);
        await reporting.CancelAsync();
        await UntilAsync("done", two, HttpMethod.Post, "/report/0");
        await app.ResourceNotifications.WaitForResourceHealthyAsync("store", _patience.Token);

        // No node has crashed: the others still run, and the leader has shut down cleanly.
        Assert.All(Nodes, name =>
        {
            Assert.True(app.ResourceNotifications.TryGetCurrentState(name, out ResourceEvent? last));
            if (name == leader) Assert.Equal(0, last.Snapshot.ExitCode ?? 0);
            else Assert.Equal(KnownResourceStates.Running, last.Snapshot.State?.Text);
        });
    }

    [Fact]
    public async Task A_data_directory_keeps_keys_and_ports_from_run_to_run()
    {
        DirectoryInfo directory = Directory.CreateTempSubdirectory("dengine \"ä\" ");
        try
        {
            Assert.Equal((1, 2), (await CountARunAsync(nodes: 1), await CountARunAsync(nodes: 1)));
            Assert.Contains("a 1-node cluster",
                (await Assert.ThrowsAsync<DistributedApplicationException>(() => CountARunAsync(nodes: 3))).Message, StringComparison.Ordinal);
        }
        finally
        {
            directory.Delete(recursive: true);
        }

        async Task<int> CountARunAsync(int nodes)
        {
            await using IDistributedApplicationTestingBuilder builder =
                await DistributedApplicationTestingBuilder.CreateAsync<Projects.AppHost>(_patience.Token);
            builder.Resources.Clear();
            builder.AddDEngine("kept", nodes).WithDataDirectory(directory.FullName).WithSetting("store.max_bytes", "1000");
            await using DistributedApplication app = await builder.BuildAsync(_patience.Token);
            await app.StartAsync(_patience.Token);
            await app.ResourceNotifications.WaitForResourceHealthyAsync("kept", _patience.Token);
            await using var store = DEngineClient.Connect($"{await app.GetConnectionStringAsync("kept", _patience.Token)},requestTimeout=60s");
            await Assert.ThrowsAsync<StorageFullException>(() => store.PutAsync("long", new byte[2000]).AsTask());
            return await store.UpdateJsonAsync<int>("runs", runs => runs + 1);
        }
    }

    [Fact]
    public async Task A_run_deletes_its_own_temporary_data_and_that_of_ended_runs_and_no_other()
    {
        string ended = MakeDirectory("owner"), running = MakeDirectory("owner"), foreign = MakeDirectory("notes");
        using (File.Open(Path.Combine(running, "owner"), FileMode.Open, FileAccess.ReadWrite, FileShare.None))
        {
            await using IDistributedApplicationTestingBuilder builder =
                await DistributedApplicationTestingBuilder.CreateAsync<Projects.AppHost>(_patience.Token);
            builder.Resources.Clear();
            builder.AddDEngine("next");
            await using DistributedApplication app = await builder.BuildAsync(_patience.Token);
            await app.StartAsync(_patience.Token);
            await app.ResourceNotifications.WaitForResourceHealthyAsync("next", _patience.Token);
            Assert.True(app.ResourceNotifications.TryGetCurrentState("next-1", out ResourceEvent? node));
            var arguments = (IEnumerable<string>)node.Snapshot.Properties.Single(property => property.Name == "executable.args").Value!;
            string own = Path.GetDirectoryName(arguments.Last())!;
            Assert.True(Directory.Exists(own));

            // After SIGTERM an app host stops, and does not dispose of its services.
            await app.StopAsync(_patience.Token);
            Assert.False(Directory.Exists(own));
        }

        Assert.Equal((false, true, true), (Directory.Exists(ended), Directory.Exists(running), Directory.Exists(foreign)));
        Directory.Delete(running, recursive: true);
        Directory.Delete(foreign, recursive: true);

        static string MakeDirectory(string file)
        {
            string directory = Directory.CreateTempSubdirectory("dengine-aspire-").FullName;
            File.WriteAllText(Path.Combine(directory, file), "");
            return directory;
        }
    }

    [Fact]
    public void A_published_application_gets_a_parameter_in_place_of_the_nodes()
    {
        IDistributedApplicationBuilder builder = DistributedApplication.CreateBuilder(["--operation", "publish"]);
        DEngineResource store = builder.AddDEngine("store", nodes: 3).Resource;

        Assert.Equal("{store-connection.value}", store.ConnectionStringExpression.ValueExpression);
        Assert.Empty(builder.Resources.OfType<ExecutableResource>());
    }

    private async Task<string> FindLeaderAsync(DistributedApplication app)
    {
        for (int at = 0; ; at = (at + 1) % Nodes.Length)
        {
            using HttpClient node = app.CreateHttpClient(Nodes[at], "http");
            using HttpResponseMessage response = await node.GetAsync(new Uri("/primary", UriKind.Relative), _patience.Token);
            if (response.StatusCode == HttpStatusCode.OK) return Nodes[at];
        }
    }

    private async Task<string> AskAsync(HttpClient http, HttpMethod method, string path)
    {
        using var request = new HttpRequestMessage(method, path);
        using HttpResponseMessage response = await http.SendAsync(request, _patience.Token);
        return await response.Content.ReadAsStringAsync(_patience.Token);
    }

    private async Task UntilAsync(string expected, HttpClient http, HttpMethod method, string path)
    {
        while (await AskAsync(http, method, path) != expected) await Task.Delay(50, _patience.Token);
    }
}
