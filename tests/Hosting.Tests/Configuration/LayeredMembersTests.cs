using System.Text;
using DEngine.Configuration;
using DEngine.Engine;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace DEngine.Hosting.Tests.Configuration;

/// <summary>What a node logs when several configuration sources list members.</summary>
public sealed class LayeredMembersTests : IDisposable
{
    private const string Array = """[{ "Id": 1, "Address": "127.0.0.1:1" }, { "Id": 2, "Address": "127.0.0.1:2" }]""";
    private const string Text = "\"[{ id = 1, address = '127.0.0.1:1' }, { id = 2, address = '127.0.0.1:2' }]\"";
    private const string Own = """[{ "Id": 1, "Address": "127.0.0.1:9" }]""";

    private readonly ConfigurationDirectory _place = new();

    public void Dispose() => _place.Dispose();

    [Theory]
    [InlineData(Array, Own)]
    [InlineData(Text, Own)]
    [InlineData(Array, """[{ "Address": "127.0.0.1:9" }]""")]
    public async Task A_shorter_list_in_a_later_file_is_reported_with_the_members_that_it_inherits(string production, string own) =>
        Assert.Contains("still adds node 2 at 127.0.0.1:2.", Assert.Single(await LogOfAsync(Files(production, own))), StringComparison.Ordinal);

    [Fact]
    public async Task An_argument_changes_one_member_without_a_warning() => Assert.StartsWith(
        "[Node 1] InitialCluster is node 1 at 127.0.0.1:9, node 2 at 127.0.0.1:2, from ",
        Assert.Single(await LogOfAsync(Files(Array).AddCommandLine(["--Cluster:InitialCluster:0:Address=127.0.0.1:9"]))),
        StringComparison.Ordinal);

    [Fact]
    public async Task A_list_that_is_replaced_entirely_is_not_reported()
    {
        Assert.Empty(await LogOfAsync(Files(Array, "\"[{ id = 1, address = '127.0.0.1:9' }]\"")));
        Assert.Empty(await LogOfAsync(Files(Array, Own), options => options.Cluster.InitialCluster = [new() { Id = 1, Address = "127.0.0.1:9" }]));
    }

    private static ConfigurationBuilder Files(params string[] lists)
    {
        ConfigurationBuilder builder = new();
        foreach (string list in lists) builder.AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes($$"""{ "Cluster": { "InitialCluster": {{list}} } }""")));
        return builder;
    }

    /// <summary>The startup is canceled before the node opens a port.</summary>
    private async Task<string[]> LogOfAsync(IConfigurationBuilder files, Action<DEngineOptions>? later = null)
    {
        using ServiceProvider provider = new ServiceCollection().AddDEngine(new ConfigurationBuilder().AddConfiguration(files.Build()).Build())
            .Configure<DEngineOptions>(options =>
            {
                (options.Cluster.NodeId, options.Cluster.ListenAddress, options.Cluster.DbRootDir) = (1, "127.0.0.1:9", _place.PathOf("db"));
                later?.Invoke(options);
            }).BuildServiceProvider();
        using var loggers = new RecordingLoggers();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => EmbeddedEngine.StartAsync(
            provider.GetRequiredService<IOptions<DEngineOptions>>().Value, new EngineServices { LoggerFactory = loggers }, new CancellationToken(true)));
        SafeLoggerFactory.Flush(loggers);
        return [.. loggers.LinesOf(EngineLog.EngineCategory)];
    }
}
