using DEngine.Configuration;
using DEngine.Configuration.Loading;
using DEngine.Engine;
using DEngine.Hosting.Tests.Configuration;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace DEngine.Hosting.Tests.Engine;

/// <summary>With one setting, an application's test gets its own empty node, whatever the application has configured.</summary>
public sealed class TemporaryNodeTests : IDisposable
{
    private readonly ConfigurationDirectory _real = new();

    public void Dispose() => _real.Dispose();

    [Theory]
    [InlineData("section")]
    [InlineData("file")]
    [InlineData("missing file")]
    [InlineData("code")]
    [InlineData("late code")]
    public async Task A_temporary_node_uses_nothing_of_the_configured_node_and_leaves_nothing_behind(string form)
    {
        using var loggers = new RecordingLoggers();
        EngineServices given = Machines.Durable.TallyCluster.Services with
        {
            LoggerFactory = loggers,
            LogStorage = _ => throw new InvalidOperationException("This is the real log."),
        };
        string directory;
        using (IHost host = HostWith(services => Register(services.AddSingleton(given), form)))
        {
            DEngineOptions options = OptionsOf(host);
            directory = options.Cluster.DbRootDir;
            Assert.True(options.Temporary);
            Assert.Equal("127.0.0.1:0", options.Cluster.ListenAddress);
            Assert.Single(options.Cluster.InitialCluster);
            Assert.False(options.UsesTls || options.Monitoring.PrometheusEnabled);
            Assert.Null(options.Backup.To);
            Assert.Equal(form == "missing file" ? new LimitsOptions().MaxKeyBytes : 99, options.Limits.MaxKeyBytes);

            await host.StartAsync();
            await host.Services.GetRequiredService<IKeyValueClient>().PutAsync("a", "1");
            Assert.NotEmpty(Directory.GetFileSystemEntries(directory));
            Assert.Contains(loggers.LinesOf(EngineLog.EngineCategory), line => line.Contains("this node is for tests", StringComparison.Ordinal));
        }

        Assert.False(Directory.Exists(directory));
        Assert.All(Directory.GetFileSystemEntries(_real.Root), path => Assert.EndsWith("n2.toml", path, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Hosts_that_run_at_the_same_time_have_their_own_data_until_they_stop()
    {
        using IHost first = HostWith(services => Register(services, "code")), second = HostWith(services => Register(services, "code"));
        await Task.WhenAll(first.StartAsync(), second.StartAsync());
        await first.Services.GetRequiredService<IKeyValueClient>().PutAsync("a", "1");
        await first.StopAsync();
        Assert.False(Directory.Exists(OptionsOf(first).Cluster.DbRootDir));
        Assert.Null(await second.Services.GetRequiredService<IKeyValueClient>().GetAsync("a"));
    }

    [Fact]
    public void A_host_that_never_starts_leaves_nothing_behind()
    {
        string directory;
        using (IHost host = HostWith(services => services.AddDEngine(options => options.Temporary = true), setting: null))
            directory = OptionsOf(host).Cluster.DbRootDir;
        Assert.False(Directory.Exists(directory));
    }

    [Theory]
    [InlineData("true", "Production", "DEngine:Temporary is not allowed in the Production environment")]
    [InlineData("yes", "Development", "DEngine:Temporary: found \"yes\"")]
    public async Task No_node_starts_in_production_or_with_a_misspelled_value(string setting, string environment, string message)
    {
        using IHost host = HostWith(services => Register(services, "code"), setting, environment);
        OptionsValidationException error = await Assert.ThrowsAsync<OptionsValidationException>(() => host.StartAsync());
        Assert.StartsWith(message, error.Message, StringComparison.Ordinal);
        Assert.Empty(Directory.GetFileSystemEntries(_real.Root));
    }

    [Fact]
    public async Task The_server_and_a_node_without_a_host_reject_the_setting()
    {
        string file = _real.Write("n1.toml", $"temporary = true\n{_real.Cluster()}");
        Assert.StartsWith("n1.toml:1: temporary: found true", Assert.Single(_real.Errors(ConfigurationDirectory.LoadPath(file))), StringComparison.Ordinal);
        await Assert.ThrowsAsync<ConfigurationException>(() => EmbeddedEngine.StartAsync(file));

        var options = new DEngineOptions { Temporary = true };
        ConfigureRealNode(options);
        Assert.Contains(ConfigurationLoader.Check(options).Mistakes, error => error.ToString().Contains("Temporary: found true", StringComparison.Ordinal));
        Assert.Equal([file], Directory.GetFileSystemEntries(_real.Root));
    }

    private static DEngineOptions OptionsOf(IHost host) => host.Services.GetRequiredService<IOptions<DEngineOptions>>().Value;

    private static IHost HostWith(Action<IServiceCollection> add, string? setting = "true", string environment = "Development")
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings { EnvironmentName = environment });
        builder.Configuration.AddInMemoryCollection([new("DEngine:Temporary", setting)]);
        add(builder.Services);
        return builder.Build();
    }

    private void Register(IServiceCollection services, string form) => _ = form switch
    {
        "section" => services.AddDEngine(new ConfigurationBuilder().AddInMemoryCollection(RealSettings()!).Build()),
        "file" => services.AddDEngine(_real.Write("n2.toml", string.Concat(RealSettings().Select(ToToml)))),
        "missing file" => services.AddDEngine(_real.PathOf("n2.toml")),
        "code" => services.AddDEngine(ConfigureRealNode),
        _ => services.AddDEngine(_ => { }).PostConfigure<DEngineOptions>(ConfigureRealNode).PostConfigure<DEngineOptions>(options => options.Temporary = false),
    };

    private static string ToToml(KeyValuePair<string, string> setting) =>
        $"{setting.Key.Replace(':', '.')} = {(setting.Value is "2" or "99" or "true" or "false" or ['[', ..] ? setting.Value : $"'{setting.Value}'")}\n";

    private void ConfigureRealNode(DEngineOptions options) =>
        DEngine.Configuration.Section.SectionReader.Read(new ConfigurationBuilder().AddInMemoryCollection(RealSettings()!).Build(), null, options);

    /// <summary>A node that cannot start here: its peer is down, and its certificate and key are missing.</summary>
    private Dictionary<string, string> RealSettings() => new()
    {
        ["cluster:node_id"] = "2",
        ["cluster:listen_address"] = "127.0.0.1:0",
        ["cluster:initial_cluster"] = """[{ id = 1, address = "127.0.0.1:0" }, { id = 2, address = "127.0.0.2:0" }]""",
        ["cluster:bootstrap"] = "false",
        ["cluster:db_root_dir"] = _real.PathOf("db"),
        ["backup:to"] = _real.Root,
        ["backup:encryption_key_path"] = _real.PathOf("key"),
        ["auth:audit_log_path"] = _real.PathOf("audit.log"),
        ["monitoring:prometheus_enabled"] = "true",
        ["tls:enable_tls"] = "true",
        ["tls:server_certificate_path"] = _real.PathOf("node.pem"),
        ["raft:limits:max_key_bytes"] = "99",
    };
}
