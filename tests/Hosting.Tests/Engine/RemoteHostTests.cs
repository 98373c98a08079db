using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using DEngine.Hosting.Tests.Access;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace DEngine.Hosting.Tests.Engine;

/// <summary>An application whose cluster runs elsewhere.</summary>
public sealed class RemoteHostTests : IDisposable
{
    private readonly RecordingLoggers _loggers = new();

    public void Dispose() => _loggers.Dispose();

    [Fact]
    public async Task Health_and_log_follow_the_cluster()
    {
        await using EngineCluster cluster = await SecuredCluster.StartAsync(1);
        using IHost host = Build(services => services.AddDEngineClient().AddHealthChecks().AddDEngineHealthCheck(),
            ("dengine", ConnectionStringFor(cluster, "app") + ",requestTimeout=1s"));
        await host.StartAsync();
        await UntilHealthAsync(host, HealthStatus.Healthy);
        await UntilLoggedAsync($"Connected to {cluster.EndpointOf(1)}");

        await cluster.StopNodeAsync(1);
        await UntilHealthAsync(host, HealthStatus.Unhealthy);
        await UntilLoggedAsync("was closed, and the client is reconnecting");
        await cluster.StartNodeAsync(1);
        await UntilHealthAsync(host, HealthStatus.Healthy);
        Assert.DoesNotContain(_loggers.LinesOf("DEngine.Client"), line => line.Contains("secret", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_client_takes_a_new_password_or_user_from_the_configuration()
    {
        await using EngineCluster cluster = await SecuredCluster.StartAsync(1);
        using IHost host =
            Build(services => services.AddDEngineClient().AddHealthChecks().AddDEngineHealthCheck(), ("dengine", ConnectionStringFor(cluster, "app")));
        var store = host.Services.GetRequiredService<IKeyValueClient>();
        await using KeyView<string> view = await store.OpenViewAsync("own/", entry => entry.ValueText);
        await store.PutAsync("own/a", "1");

        await cluster.Any.Client.Auth.ChangePasswordAsync("app", "another");
        await Assert.ThrowsAsync<UnauthenticatedException>(() => store.PutAsync("own/a", "2").AsTask());
        await UntilHealthAsync(host, HealthStatus.Unhealthy);
        Reload(host, "no endpoint");
        await UntilLoggedAsync("keeps its previous settings");
        Reload(host, $"{cluster.EndpointOf(1)},requestTimeout=60s,user=app,password=another");
        Assert.Equal("3", (await view.WaitForAsync(await store.PutAsync("own/a", "3")).AsTask().WaitAsync(EngineCluster.WaitLimit))["a"]);

        await Assert.ThrowsAsync<PermissionDeniedException>(() => store.PutAsync("other", "1").AsTask());
        Reload(host, ConnectionStringFor(cluster, "root"));
        await store.PutAsync("other", "1");
        Assert.DoesNotContain(_loggers.LinesOf("DEngine.Client"), line => line.Contains("Restart", StringComparison.Ordinal));

        Reload(host, "127.0.0.1:1,user=stranger,password=of another cluster");
        await UntilLoggedAsync("Restart");
        await store.PutAsync("other", "2");
    }

    [Fact]
    public async Task Opening_a_view_on_a_node_that_its_host_has_not_started_is_rejected()
    {
        await using var cluster = new EngineCluster(1);
        using IHost host = Build(services => services.AddDEngine(options => options.Cluster = cluster.OptionsOf(1).Cluster));
        await Assert.ThrowsAsync<NotReadyException>(
            () => host.Services.GetRequiredService<IKeyValueClient>().OpenJsonViewAsync<int>("n/").AsTask().WaitAsync(EngineCluster.WaitLimit));
    }

    [Fact]
    public async Task Keyed_clients_have_their_own_clusters_and_checks()
    {
        await using EngineCluster east = await EngineCluster.StartAsync(1), west = await EngineCluster.StartAsync(1);
        using IHost host = Build(
            services => services.AddKeyedDEngineClient("east").AddKeyedDEngineClient("west", $"{west.EndpointOf(1)},requestTimeout=60s")
                .AddHealthChecks().AddKeyedDEngineHealthCheck("east").AddKeyedDEngineHealthCheck("west"),
            ("east", $"{east.EndpointOf(1)},requestTimeout=60s"));
        foreach (string name in (string[])["east", "west"]) await host.Services.GetRequiredKeyedService<IKeyValueClient>(name).PutAsync("name", name);

        Assert.Equal(("east", "west"), ((await east.Any.Client.GetAsync("name"))?.ValueText, (await west.Any.Client.GetAsync("name"))?.ValueText));
        Assert.Null(host.Services.GetService<IKeyValueClient>());
        Assert.Equal(["dengine_east", "dengine_west"], (await UntilHealthAsync(host, HealthStatus.Healthy)).Entries.Keys.Order());
    }

    [Fact]
    public async Task A_missing_connection_string_fails_the_startup_and_is_named()
    {
        using IHost host = Build(services => services.AddDEngineClient());
        Assert.Contains("ConnectionStrings:dengine",
            (await Assert.ThrowsAsync<OptionsValidationException>(() => host.StartAsync())).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Startup_waits_for_views_and_registrations_and_shutdown_ends_them()
    {
        await using var cluster = new EngineCluster(1);
        using IHost host = Build(
            services => services.AddDEngineClient().AddDEngineRegistration("n/own", "7").AddDEngineJsonView<int>("n/").AddDEngineJsonView<int>("m/"),
            ("dengine", $"{cluster.EndpointOf(1)},requestTimeout=500"));
        Task starting = host.StartAsync();
        await UntilLoggedAsync("The view of \"n/\" encountered an error");
        await cluster.StartNodeAsync(1);
        await starting.WaitAsync(EngineCluster.WaitLimit);

        KeyValueEntry own = (await cluster.Any.Client.GetAsync("n/own"))!.Value;
        Assert.Equal(
            7, (await host.Services.GetRequiredKeyedService<KeyView<int>>("n/").WaitForAsync(own.Revision).AsTask().WaitAsync(EngineCluster.WaitLimit))["own"]);
        Assert.Contains("FromKeyedServices",
            Assert.Throws<InvalidOperationException>(host.Services.GetRequiredService<KeyView<int>>).Message, StringComparison.Ordinal);
        await cluster.Any.Client.PutAsync("m/bad", "no number");
        await UntilLoggedAsync("m/bad");
        await host.StopAsync();
        await EngineCluster.UntilAsync(async () => await cluster.Any.Client.GetAsync("n/own") is null);
    }

    [Fact]
    public async Task Metrics_time_each_request_and_name_its_error()
    {
        await using EngineCluster cluster = await SecuredCluster.StartAsync(1);
        ConcurrentQueue<string> seen = [];
        using var listener = new MeterListener();
        listener.SetMeasurementEventCallback<double>((instrument, _, tags, _) => RecordMeasurement(instrument, tags.ToArray().ToDictionary(), null));
        listener.SetMeasurementEventCallback<int>((instrument, value, tags, _) => RecordMeasurement(instrument, tags.ToArray().ToDictionary(), value));
        await using DEngineClient client = cluster.Connect("app");
        listener.InstrumentPublished = (instrument, own) =>
        {
            if (instrument.Meter.Name == "DEngine.Client") own.EnableMeasurementEvents(instrument);
        };
        listener.Start();

        await client.PutAsync("own/a", "1");
        await Assert.ThrowsAsync<PermissionDeniedException>(() => client.GetAsync("other").AsTask());
        listener.RecordObservableInstruments();

        await EngineCluster.UntilAsync(() => seen.Count == 4);
        Assert.Equal(
        [
            "db.client.connection.count 1", "db.client.connection.pending_requests 0",
            "db.client.operation.duration get permission_denied", "db.client.operation.duration put",
        ],
            seen.Order(StringComparer.Ordinal));

        void RecordMeasurement(Instrument instrument, Dictionary<string, object?> tags, int? value)
        {
            if (Equals(tags["dengine.cluster"], cluster.EndpointOf(1)))
                seen.Enqueue($"{instrument.Name} {value}{tags.GetValueOrDefault("db.operation.name")} {tags.GetValueOrDefault("error.type")}".TrimEnd());
        }
    }

    [Fact]
    public async Task Metrics_of_the_connection_have_the_attributes_that_OpenTelemetry_requires()
    {
        await using EngineCluster cluster = await SecuredCluster.StartAsync(1);
        await using DEngineClient client = cluster.Connect("app");
        Dictionary<string, Dictionary<string, object?>> seen = [];
        using var listener = new MeterListener();
        listener.SetMeasurementEventCallback<int>((instrument, _, tags, _) =>
        {
            Dictionary<string, object?> named = tags.ToArray().ToDictionary();
            if (Equals(named["dengine.cluster"], cluster.EndpointOf(1))) seen[instrument.Name] = named;
        });
        listener.InstrumentPublished = (instrument, own) =>
        {
            if (instrument is { Meter.Name: "DEngine.Client", IsObservable: true }) own.EnableMeasurementEvents(instrument);
        };
        listener.Start();

        listener.RecordObservableInstruments();

        Assert.Equal("used", seen["db.client.connection.count"]["db.client.connection.state"]);
        Assert.Equal(cluster.EndpointOf(1), seen["db.client.connection.count"]["db.client.connection.pool.name"]);
        Assert.Equal(cluster.EndpointOf(1), seen["db.client.connection.pending_requests"]["db.client.connection.pool.name"]);
    }

    private static string ConnectionStringFor(EngineCluster cluster, string user) =>
        $"{cluster.EndpointOf(1)},requestTimeout=60s,user={user},password={SecuredCluster.PasswordOf(user)}";

    private static void Reload(IHost host, string connectionString)
    {
        var configuration = (IConfigurationRoot)host.Services.GetRequiredService<IConfiguration>();
        configuration["ConnectionStrings:dengine"] = connectionString;
        configuration.Reload();
    }

    private static async Task<HealthReport> UntilHealthAsync(IHost host, HealthStatus status)
    {
        HealthReport report = null!;
        await EngineCluster.UntilAsync(async () => (report = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Status == status);
        return report;
    }

    private Task UntilLoggedAsync(string text) =>
        EngineCluster.UntilAsync(() => _loggers.LinesOf("DEngine.Client").Any(line => line.Contains(text, StringComparison.Ordinal)));

    private IHost Build(Action<IServiceCollection> add, params (string Name, string Text)[] connections)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddInMemoryCollection(
            connections.Select(connection => KeyValuePair.Create($"ConnectionStrings:{connection.Name}", (string?)connection.Text)));
        add(builder.Services.AddSingleton<ILoggerFactory>(_loggers));
        return builder.Build();
    }
}
