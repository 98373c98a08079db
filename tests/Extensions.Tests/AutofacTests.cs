using Autofac.Extensions.DependencyInjection;
using DEngine.Configuration;
using DEngine.Core.StateMachine;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace DEngine.Extensions.Tests;

/// <summary>Autofac creates all singletons under one lock, and passes a new <see cref="IServiceProvider"/> to every factory.</summary>
public sealed class AutofacTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dengine-autofac-");

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    public async Task A_hosted_service_can_inject_the_engine_whose_state_machines_inject_services()
    {
        using IHost host = Build(services => services.AddHostedService<EngineUser>().AddDEngineStateMachine<Counter>("injected")
            .AddSingleton(provider => new EngineServices
            {
                StateMachines = { ["by-factory"] = () => new Counter(provider.GetRequiredService<ILogger<Counter>>()) },
            }));
        await StartAsync(host);
        Assert.Equal(1, await host.Services.GetRequiredKeyedService<IReplicated<Counter>>("injected").ProposeAsync(1));
        await host.StopAsync();
    }

    [Fact]
    public async Task Another_thread_can_resolve_the_engine_while_the_host_starts_it()
    {
        for (int round = 0; round < 5; round++)
        {
            using IHost host = Build(services => services.AddDEngineStateMachine<Counter>("counter"));
            await Task.WhenAll(StartAsync(host), Task.Run(host.Services.GetRequiredService<EmbeddedEngine>).WaitAsync(Waiting.Limit));
            await host.StopAsync();
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_state_machine_that_injects_the_engine_fails_the_startup_with_an_explanation(bool usesAutofac)
    {
        using IHost host = Build(services => services.AddDEngineStateMachine<CircularCounter>("circular"), usesAutofac);
        Exception error = await Assert.ThrowsAnyAsync<Exception>(() => StartAsync(host));
        Assert.Contains("EmbeddedEngine cannot be injected into a state machine", error.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Invalid_options_fail_the_startup_with_their_own_exception()
    {
        using IHost host = Build(services => services.Configure<DEngineOptions>(options => options.Cluster.NodeId = 0));
        await Assert.ThrowsAsync<OptionsValidationException>(() => StartAsync(host));
    }

    [Fact]
    public async Task Disposing_a_running_host_releases_the_data_directory()
    {
        for (int count = 1; count <= 2; count++)
        {
            using IHost host = Build(services => services.AddDEngineStateMachine<Counter>("counter").AddHostedService<EngineUser>());
            await StartAsync(host);
            Assert.Equal(count, await host.Services.GetRequiredService<IReplicated<Counter>>().ProposeAsync(1));
        }
    }

    [Fact]
    public async Task Keyed_clients_reach_their_own_clusters()
    {
        await using EmbeddedEngine east = await StartNodeAsync("east"), west = await StartNodeAsync("west");
        using IHost host = BuildWithoutNode(
            services => services.AddKeyedDEngineClient("east", EndpointOf(east)).AddKeyedDEngineClient("west", EndpointOf(west)));
        await StartAsync(host);
        await host.Services.GetRequiredKeyedService<IKeyValueClient>("east").PutAsync("key", "value");
        Assert.NotNull(await east.Client.GetAsync("key"));
        Assert.Null(await host.Services.GetRequiredKeyedService<IKeyValueClient>("west").GetAsync("key"));
        await host.StopAsync();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_leader_service_is_fenced_but_a_singleton_that_it_resolves_first_is_not(bool usesAutofac)
    {
        await using EmbeddedEngine node = await StartNodeAsync("node");
        using IHost host = BuildWithoutNode(
            services => services.AddDEngineClient(EndpointOf(node)).AddLeaderHostedService<Job>().AddSingleton<Repository>()
                .AddSingleton(new TaskCompletionSource<IKeyValueClient>(TaskCreationOptions.RunContinuationsAsynchronously)),
            usesAutofac);
        await StartAsync(host);
        IKeyValueClient ofJob = await host.Services.GetRequiredService<TaskCompletionSource<IKeyValueClient>>().Task.WaitAsync(Waiting.Limit);
        await host.StopAsync();

        await Assert.ThrowsAsync<NoLeaderException>(async () => await ofJob.PutAsync("key", "from the job"));
        await host.Services.GetRequiredService<Repository>().Store.PutAsync("key", "from the singleton");
    }

    /// <summary>The host creates its hosted services before it first awaits, so a deadlock would otherwise block the test's own thread.</summary>
    private static Task StartAsync(IHost host) => Task.Run(() => host.StartAsync()).WaitAsync(Waiting.Limit);

    private static string EndpointOf(EmbeddedEngine node) => $"{node.Options.Cluster.ListenAddress},requestTimeout=60s";

    private static IHost BuildWithoutNode(Action<IServiceCollection> add, bool usesAutofac = true)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        if (usesAutofac) builder.ConfigureContainer(new AutofacServiceProviderFactory());
        else builder.ConfigureContainer(new DefaultServiceProviderFactory(new ServiceProviderOptions { ValidateScopes = true }));
        add(builder.Services);
        return builder.Build();
    }

    private IHost Build(Action<IServiceCollection> add, bool usesAutofac = true) => BuildWithoutNode(
        services => add(services.AddSingleton(new EngineServices { RequestTimeout = Waiting.Limit }).AddDEngine(options => options.Cluster = new()
        {
            NodeId = 1,
            ListenAddress = "127.0.0.1:0",
            InitialCluster = [new() { Id = 1, Address = "127.0.0.1:0" }],
            DbRootDir = _directory.FullName,
        })),
        usesAutofac);

    private Task<EmbeddedEngine> StartNodeAsync(string name) => EmbeddedEngine.StartInDirectoryAsync(Path.Combine(_directory.FullName, name));

    private class Counter(ILogger<Counter> log) : JsonStateMachine<int, int, int>(0)
    {
        public ILogger Log => log;

        protected override (int State, int Reply) Apply(int state, int command, ApplyContext context) => (state + command, state + command);
    }

    private sealed class CircularCounter(ILogger<Counter> log, EmbeddedEngine engine) : Counter(log)
    {
        public EmbeddedEngine Engine => engine;
    }

    private sealed class EngineUser(EmbeddedEngine engine) : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken) => engine.WaitReadyAsync(stoppingToken);
    }

    private sealed record Repository(IKeyValueClient Store);

    private sealed class Job(IKeyValueClient store, Repository repository, TaskCompletionSource<IKeyValueClient> running) : BackgroundService
    {
        protected override async Task ExecuteAsync(CancellationToken stoppingToken)
        {
            await repository.Store.PutAsync("key", "first", stoppingToken);
            running.TrySetResult(store);
            await Task.Delay(Timeout.Infinite, stoppingToken);
        }
    }
}
