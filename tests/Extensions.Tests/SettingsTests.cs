using System.Collections.Concurrent;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Primitives;

namespace DEngine.Extensions.Tests;

public sealed class SettingsTests(SharedNode node) : StoreTest(node)
{
    [Fact]
    public async Task A_transaction_is_one_reload_and_a_deletion_uncovers_the_earlier_source()
    {
        Prefix = "read-only/settings/";
        using ConfigurationRoot settings = Settings(Remote);
        var seen = new ConcurrentQueue<string>();
        using IDisposable listener = ChangeToken.OnChange(settings.GetReloadToken, () => seen.Enqueue($"{settings["a"]} {settings["shop:b"]}"));
        await Embedded.CommitAsync(Txn.Do(Txn.Put(Prefix + "A", "1"), Txn.Put(Prefix + "Shop/B", "2")));

        // A source whose watch begins late reads only the last state.
        await UntilAsync(() => !seen.IsEmpty);
        await Embedded.PutAsync(Prefix + "A", "1");
        await Embedded.DeleteAsync(Prefix + "A");
        await UntilAsync(() => seen.Count >= 2);
        Assert.Equal(["1 2", "default 2"], seen);
    }

    [Fact]
    public async Task Settings_beyond_one_page_are_read()
    {
        foreach (int[] some in Enumerable.Range(0, 1100).Chunk(128)) await Embedded.CommitAsync(Txn.Do(some.Select(n => Txn.Put($"{Prefix}list/{n}", "x"))));
        using ConfigurationRoot settings = Settings(Remote);
        Assert.Equal(1100, settings.GetSection("list").GetChildren().Count());
    }

    [Fact]
    public async Task Changes_arrive_even_if_their_history_was_compacted()
    {
        await Embedded.PutAsync(Prefix + "gone", "1");
        using ConfigurationRoot settings = Settings(Intercepted.Before(Remote, nameof(Remote.WatchAsync), async _ =>
        {
            await Embedded.DeleteAsync(Prefix + "gone");
            await Embedded.CompactAsync(await Embedded.PutAsync(Prefix + "a", "2"));
        }));
        await UntilAsync(() => settings["a"] == "2");
        Assert.Null(settings["gone"]);
    }

    [Fact]
    public async Task Settings_arrive_and_stay_current_at_a_node_without_a_free_watch()
    {
        await Embedded.PutAsync(Prefix + "a", "1");
        var reported = new ConcurrentQueue<Exception>();
        IKeyValueClient store = Intercepted.Before(Remote, nameof(Remote.WatchAsync), _ => throw new OverloadedException("No watch is free."), int.MaxValue);
        using ConfigurationRoot settings = Settings(store, new() { OnError = reported.Enqueue });
        Assert.Equal("1", settings["a"]);
        await UntilAsync(() => !reported.IsEmpty);
        await Embedded.PutAsync(Prefix + "a", "2");
        await UntilAsync(() => settings["a"] == "2");
        Assert.IsType<OverloadedException>(Assert.Single(reported));
    }

    [Fact]
    public async Task Optional_settings_arrive_after_permission_was_denied_at_startup()
    {
        await Embedded.PutAsync(Prefix + "a", "allowed");
        bool isDenied = true;
        IKeyValueClient store = Intercepted.Before(
            Remote, nameof(Remote.GetRangeAsync),
            _ => Volatile.Read(ref isDenied) ? throw new PermissionDeniedException("denied") : Task.CompletedTask, int.MaxValue);
        using ConfigurationRoot settings = Settings(store, new() { Optional = true, StartTimeout = Timeout.InfiniteTimeSpan });
        Assert.Equal("default", settings["a"]);
        Volatile.Write(ref isDenied, false);
        await UntilAsync(() => settings["a"] == "allowed");
    }

    [Theory]
    [InlineData(0)]
    [InlineData(20)]
    public async Task A_restore_between_the_read_and_the_watch_is_detected(int laterWrites)
    {
        await using EmbeddedTestCluster lost = await LoggedCluster.StartAsync(nodes: 1), restored = await LoggedCluster.StartAsync(nodes: 1);
        await restored[1].Client.PutAsync(Prefix + "a", "restored");
        for (int write = 0; write < 10; write++) await lost[1].Client.PutAsync(Prefix + "a", "lost");
        for (int write = 0; write < laterWrites; write++) await restored[1].Client.PutAsync("other", "");

        using ConfigurationRoot settings = Settings(Intercepted.Exchanged(lost[1].Client, nameof(Remote.WatchAsync), restored[1].Client));

        await UntilAsync(() => settings["a"] == "restored");
    }

    [Fact]
    public async Task A_listener_that_throws_is_reported_and_updates_continue_even_if_the_report_throws()
    {
        Exception? reported = null;
        using ConfigurationRoot settings = Settings(Remote, new() { OnError = error => throw (reported = error) });
        using IDisposable listener = ChangeToken.OnChange(settings.GetReloadToken, () => throw new FormatException());
        await Embedded.PutAsync(Prefix + "a", "wrong");
        await UntilAsync(() => reported is not null);
        await Embedded.PutAsync(Prefix + "a", "right");
        await UntilAsync(() => settings["a"] == "right");
        Assert.IsType<FormatException>(reported);
    }

    [Fact]
    public async Task An_outage_fails_the_startup_unless_the_settings_are_optional()
    {
        await Embedded.PutAsync(Prefix + "a", "late");
        bool isDown = true;
        IKeyValueClient store = Intercepted.Before(
            Remote, nameof(Remote.GetRangeAsync), _ => isDown ? throw new NoLeaderException("away") : Task.CompletedTask, int.MaxValue);
        var hasty = new DEngineConfigurationOptions { StartTimeout = TimeSpan.FromMilliseconds(10) };
        Assert.Contains(Prefix, Assert.Throws<InvalidOperationException>(() => Settings(store, hasty)).Message);
        using ConfigurationRoot settings = Settings(store, hasty with { Optional = true });
        Assert.Equal("default", settings["a"]);
        isDown = false;
        await UntilAsync(() => settings["a"] == "late");
    }

    [Fact]
    [Trait("Size", "Long")]
    public async Task An_outage_after_startup_is_reported_and_the_last_values_stay()
    {
        await using EmbeddedTestCluster cluster = await LoggedCluster.StartAsync(nodes: 1);
        await using var client = DEngineClient.Connect($"{cluster.Endpoints[0]},requestTimeout=30s");
        Exception? reported = null;
        using ConfigurationRoot settings = Settings(client, new() { OnError = error => reported = error });
        foreach (string value in new[] { "first", "by the watch" })
        {
            await client.PutAsync(Prefix + "a", value);
            await UntilAsync(() => settings["a"] == value);
        }

        await cluster[1].StopAsync();

        await UntilAsync(() => reported is NoLeaderException or NotReadyException);
        Assert.Equal("by the watch", settings["a"]);
    }

    [Fact]
    public async Task A_denied_permission_fails_the_startup_without_waiting_for_the_timeout()
    {
        IHost host = Application(Remote, app => app.AddDEngineConfiguration("forbidden", new() { StartTimeout = Timeout.InfiniteTimeSpan }));
        Exception error = await Assert.ThrowsAsync<InvalidOperationException>(() => host.StartAsync().WaitAsync(WaitLimit));
        Assert.IsType<PermissionDeniedException>(error.InnerException);
    }

    [Fact]
    public async Task A_service_starts_with_the_settings_of_an_embedded_node_that_was_registered_after_it()
    {
        DirectoryInfo data = Directory.CreateTempSubdirectory();
        try
        {
            Assert.Null(await RunAsync());
            Assert.Equal("stored", await RunAsync());
        }
        finally
        {
            data.Delete(recursive: true);
        }

        async Task<string?> RunAsync()
        {
            using IHost host = Application(null, app =>
            {
                app.Services.AddHostedService<Reader>();
                app.AddDEngineConfiguration().Services.AddDEngine(options =>
                {
                    (options.Cluster.NodeId, options.Cluster.ListenAddress, options.Cluster.DbRootDir) = (1, "127.0.0.1:0", data.FullName);
                    options.Cluster.InitialCluster = [new() { Id = 1, Address = "127.0.0.1:0" }];
                });
            });
            await host.StartAsync();
            await host.Services.GetRequiredService<IKeyValueClient>().PutAsync("config/a", "stored");
            await host.StopAsync();
            return host.Services.GetServices<IHostedService>().OfType<Reader>().Single().Seen;
        }
    }

    private ConfigurationRoot Settings(IKeyValueClient store, DEngineConfigurationOptions? options = null) =>
        (ConfigurationRoot)new ConfigurationBuilder().AddInMemoryCollection([new("a", "default")]).AddDEngine(store, Prefix, options).Build();

    private sealed class Reader(IConfiguration settings) : IHostedService
    {
        public string? Seen { get; private set; }

        public Task StartAsync(CancellationToken cancellationToken) => Task.FromResult(Seen = settings["a"]);

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
