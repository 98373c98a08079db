using DEngine.Configuration;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace DEngine.Hosting.Tests.Engine;

/// <summary>An application sets DEngine's options like any others: in its own configuration, in code, in a file, or in all of them.</summary>
public sealed class ConfiguredHostTests
{
    [Fact]
    public async Task A_section_of_the_applications_configuration_is_enough()
    {
        await using var cluster = new EngineCluster(1);
        using IHost host = HostWith(services => services.AddDEngine(SectionOf(cluster)));
        await host.StartAsync();
        IKeyValueClient client = host.Services.GetRequiredService<IKeyValueClient>();
        await client.PutAsync("a", "1");
        Assert.Equal("1", (await client.GetAsync("a"))?.ValueText);
        DEngineOptions options = host.Services.GetRequiredService<IOptions<DEngineOptions>>().Value;
        Assert.Equal(PersistenceStrategy.MemFirst, options.Persistence.Strategy);
        Assert.Equal(7, options.Persistence.FlushPolicy.Batch?.Threshold);
        Assert.Null(new DEngineOptions().Persistence.FlushPolicy.Batch);
        await host.StopAsync();
    }

    [Fact]
    public async Task A_later_source_overrides_an_earlier_one()
    {
        await using var cluster = new EngineCluster(1);
        using IHost host = HostWith(services =>
            services.AddDEngine(SectionOf(cluster)).Configure<DEngineOptions>(options => options.Cluster.ClusterId = "mine"));
        await host.StartAsync();
        Assert.Equal("mine", host.Services.GetRequiredService<IOptions<DEngineOptions>>().Value.Cluster.ClusterId);
        await host.StopAsync();
    }

    [Fact]
    public async Task Mistakes_fail_the_startup_and_name_the_options()
    {
        await using var cluster = new EngineCluster(1);
        using IHost host = HostWith(services => services.AddDEngine(SectionOf(cluster, ("Cluster:NodeId", "0"), ("Batching:MaxBatchSiz", "1"))));
        OptionsValidationException errors = await Assert.ThrowsAsync<OptionsValidationException>(() => host.StartAsync());
        Assert.Contains(errors.Failures, failure => failure.StartsWith("DEngine:Cluster:NodeId: found 0", StringComparison.Ordinal));
        Assert.Contains(errors.Failures, failure => failure.StartsWith("DEngine:Batching:MaxBatchSiz: found an unknown name", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("string")]
    [InlineData("options")]
    [InlineData("section")]
    [InlineData("string in a section")]
    public async Task A_client_of_another_process_can_be_injected(string form)
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        string connectionString = $"{cluster.EndpointOf(1)},requestTimeout=60s";
        IConfiguration configuration = new ConfigurationBuilder().AddInMemoryCollection(new Dictionary<string, string?>
        {
            ["Store:Endpoints:0"] = cluster.EndpointOf(1),
            ["Store:RequestTimeout"] = "00:01:00",
            ["ConnectionStrings:Store"] = connectionString,
        }).Build();
        IServiceCollection services = form switch
        {
            "string" => new ServiceCollection().AddDEngineClient(connectionString),
            "options" => new ServiceCollection().AddDEngineClient(ConnectionString.Parse(connectionString)),
            _ => new ServiceCollection().AddDEngineClient(configuration.GetSection(form == "section" ? "Store" : "ConnectionStrings:Store")),
        };

        IKeyValueClient client;
        using (ServiceProvider provider = services.BuildServiceProvider())
        {
            client = provider.GetRequiredService<IKeyValueClient>();
            await client.PutAsync("a", form);
        }

        Assert.Equal(form, (await cluster.Any.Client.GetAsync("a"))?.ValueText);
        await Assert.ThrowsAsync<ObjectDisposedException>(async () => await client.GetAsync("a"));
    }

    [Fact]
    public async Task Mistakes_in_the_section_of_a_client_fail_the_startup()
    {
        IConfiguration configuration = new ConfigurationBuilder()
            .AddInMemoryCollection(new Dictionary<string, string?> { ["Store:Endpoint"] = "a:1", ["Store:RequestTimeout"] = "soon" }).Build();
        using IHost host = HostWith(services => services.AddDEngineClient(configuration.GetSection("Store")));
        OptionsValidationException errors = await Assert.ThrowsAsync<OptionsValidationException>(() => host.StartAsync());
        Assert.Equal(["Store:Endpoint", "Store:RequestTimeout", "Store"], errors.Failures.Select(failure => failure.Split(": ")[0]));
    }

    [Fact]
    public async Task A_mistake_in_a_file_fails_the_startup_and_names_its_line()
    {
        using var place = new Configuration.ConfigurationDirectory();
        string file = place.PathOf("n1.toml");
        await File.WriteAllTextAsync(file, "[cluster]\nnode_id = 0\n");
        using IHost host = HostWith(services => services.AddDEngine(file));
        ConfigurationException errors = await Assert.ThrowsAsync<ConfigurationException>(() => host.StartAsync());
        Assert.Contains("n1.toml:2: cluster.node_id: found 0", errors.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_host_that_is_given_a_file_gets_every_section_of_it()
    {
        DEngineOptions file = new() { Temporary = true }, host = new();
        host.Take(file);
        Assert.All(typeof(DEngineOptions).GetProperties(), section => Assert.Equal(section.GetValue(file), section.GetValue(host)));
    }

    private static IHost HostWith(Action<IServiceCollection> add)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings());
        add(builder.Services);
        return builder.Build();
    }

    private static IConfigurationSection SectionOf(EngineCluster cluster, params (string Name, string Value)[] others)
    {
        ClusterOptions wanted = cluster.OptionsOf(1).Cluster;
        var values = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase)
        {
            ["DEngine:Cluster:NodeId"] = "1",
            ["DEngine:Cluster:ListenAddress"] = wanted.ListenAddress,
            ["DEngine:Cluster:InitialCluster:0:Id"] = "1",
            ["DEngine:Cluster:InitialCluster:0:Address"] = wanted.InitialCluster[0].Address,
            ["DEngine:Cluster:DbRootDir"] = wanted.DbRootDir,
            ["DEngine:Cluster:LogDir"] = wanted.LogDir,
            ["DEngine:Persistence:Strategy"] = "MemFirst",
            ["DEngine:Persistence:FlushPolicy:Batch:Threshold"] = "7",
        };
        foreach ((string name, string value) in others) values[$"DEngine:{name}"] = value;
        return new ConfigurationBuilder().AddInMemoryCollection(values).Build().GetSection("DEngine");
    }
}
