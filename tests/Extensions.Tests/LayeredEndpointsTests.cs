using System.Net;
using System.Net.Sockets;
using System.Text;
using DEngine.DependencyInjection;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;

namespace DEngine.Extensions.Tests;

/// <summary>Endpoints that several configuration sources list. Ports 1 to 3 stand for production, and 9 for a developer's node.</summary>
public sealed class LayeredEndpointsTests
{
    private const string Array = """{ "Endpoints": ["127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"] }""";
    private const string List = """{ "Endpoints": "127.0.0.1:1,127.0.0.1:2,127.0.0.1:3" }""";
    private const string ConnectionString = "\"127.0.0.1:1,127.0.0.1:2,127.0.0.1:3,user=shop,password=secret\"";
    private const string OwnArray = """{ "Endpoints": ["127.0.0.1:9"] }""";
    private const string OwnNodeOnly = "The client's endpoints are 127.0.0.1:9, from ";

    [Fact]
    public async Task A_developer_whose_own_node_is_down_does_not_write_to_production()
    {
        using var own = new Socket(SocketType.Stream, ProtocolType.Tcp);
        own.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        DirectoryInfo directory = Directory.CreateTempSubdirectory("dengine-layers-");
        await using (EmbeddedEngine production = await EmbeddedEngine.StartInDirectoryAsync(directory.FullName))
        {
            await production.WaitReadyAsync();
            string node = production.Options.Cluster.ListenAddress, down = $"127.0.0.1:{((IPEndPoint)own.LocalEndPoint!).Port}";
            IConfiguration root =
                Files($$"""{ "Endpoints": ["{{node}}", "{{node}}"] }""", $$"""{ "Endpoints": ["{{down}}"], "RequestTimeout": "1s" }""").Build();
            using var loggers = new RecordingLoggers();
            await using ServiceProvider provider =
                new ServiceCollection().AddSingleton<ILoggerFactory>(loggers).AddDEngineClient(root.GetSection("Store")).BuildServiceProvider();

            await Assert.ThrowsAnyAsync<DEngineException>(async () => await provider.GetRequiredService<IKeyValueClient>().PutAsync("key", "value"));
            Assert.Null(await production.Client.GetAsync("key"));
            Assert.Contains(loggers.LinesOf("DEngine.Client"), line => line.StartsWith($"The client's endpoints are {down}, from ", StringComparison.Ordinal));
        }

        directory.Delete(recursive: true);
    }

    [Theory]
    [InlineData(Array, OwnArray)]
    [InlineData(List, OwnArray)]
    [InlineData(ConnectionString, OwnArray)]
    [InlineData(Array, """{ "Endpoints": "127.0.0.1:9" }""")]
    [InlineData(ConnectionString, """{ "Endpoints": "127.0.0.1:9" }""")]
    [InlineData(Array, "\"127.0.0.1:9\"")]
    [InlineData(List, "\"127.0.0.1:9\"")]
    public void A_later_file_replaces_the_endpoints_in_whatever_form(string production, string own)
    {
        string line = Assert.Single(LogOf(Files(production, own).Build().GetSection("Store")));
        Assert.StartsWith(OwnNodeOnly, line, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", line, StringComparison.Ordinal);
    }

    [Fact]
    public void Files_are_distinguished_in_a_manager_and_in_a_chained_configuration()
    {
        using var manager = new ConfigurationManager();
        manager.AddConfiguration(Files(Array, OwnArray).Build());
        IConfiguration ofSection = new ConfigurationBuilder().AddConfiguration(manager.GetSection("Store")).Build();
        Assert.All([manager.GetSection("Store"), ofSection], store => Assert.StartsWith(OwnNodeOnly, Assert.Single(LogOf(store)), StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("1", "The client's endpoints are 127.0.0.1:1, 127.0.0.1:9, 127.0.0.1:3, from ")]
    [InlineData("0", "may belong to different clusters: 127.0.0.1:9, 127.0.0.1:2, 127.0.0.1:3, from ")]
    public void A_variable_or_an_argument_overrides_one_element(string index, string expected)
    {
        string prefix = $"Test{Guid.NewGuid():N}_", variable = $"{prefix}Store__Endpoints__{index}";
        Environment.SetEnvironmentVariable(variable, "127.0.0.1:9");
        IConfiguration withVariable = Files(Array).AddEnvironmentVariables(prefix).Build();
        Environment.SetEnvironmentVariable(variable, null);
        IConfiguration withArgument = Files(Array).AddCommandLine([$"--Store:Endpoints:{index}=127.0.0.1:9"]).Build();
        Assert.All([withVariable, withArgument], root => Assert.Contains(expected, Assert.Single(LogOf(root.GetSection("Store"))), StringComparison.Ordinal));
    }

    [Fact]
    public void Overriding_an_element_of_a_later_file_does_not_bring_back_the_earlier_list()
    {
        IConfiguration root = Files(Array, """{ "Endpoints": ["127.0.0.1:8"] }""").AddCommandLine(["--Store:Endpoints:0=127.0.0.1:9"]).Build();
        Assert.StartsWith(OwnNodeOnly, Assert.Single(LogOf(root.GetSection("Store"))), StringComparison.Ordinal);
    }

    [Fact]
    public void An_empty_list_is_reported_to_have_no_effect() => Assert.Contains(
        "does not remove earlier endpoints",
        Assert.Single(LogOf(Files(Array, """{ "Endpoints": [] }""").Build().GetSection("Store"))),
        StringComparison.Ordinal);

    [Theory]
    [InlineData("\"user=shop,password=secret\"")]
    [InlineData("""{ "RequestTimeout": "2s" }""")]
    public void A_later_file_with_only_options_leaves_the_endpoints_alone(string later) => Assert.Empty(LogOf(Files(Array, later).Build().GetSection("Store")));

    [Theory]
    [InlineData(OwnArray, true)]
    [InlineData("""{ "Endpoints": "127.0.0.1:9" }""", true)]
    [InlineData("""{ "Endpoints": "http://127.0.0.1:9" }""", false)]
    [InlineData("""{ "Endpoints": "127.0.0.1:9,tls=false" }""", false)]
    [InlineData("""{ "Endpoints": "127.0.0.1:9", "UseTls": false }""", false)]
    public void Replacing_https_endpoints_keeps_TLS_unless_a_later_file_turns_it_off(string later, bool usesTls)
    {
        using var loggers = new RecordingLoggers();
        string[] productions = ["\"https://127.0.0.1:1,password=secret\"", """{ "Endpoints": ["https://127.0.0.1:1", "https://127.0.0.1:2"] }"""];
        foreach (string production in productions)
            Assert.Equal(usesTls, ClientSource.Of(Files(production, later).Build().GetSection("Store")).Read(loggers.CreateLogger("test")).UseTls);
    }

    [Theory]
    [InlineData("""{ "Endpoints": "https://a:1" }""", """{ "Endpoints": "b:1" }""", true)]
    [InlineData("""{ "Endpoints": ["https://a:1"] }""", """{ "Endpoints": ["b:1"] }""", true)]
    [InlineData("""{ "Endpoints": "https://a:1" }""", """{ "Endpoints": "http://b:1" }""", false)]
    [InlineData("\"a:1,tls=true\"", "\"b:1\"", true)]
    [InlineData("\"a:1,cacert=ca.pem\"", "\"b:1\"", true)]
    [InlineData("\"a:1,secretFile=secret.txt\"", "\"b:1\"", true)]
    [InlineData("\"a:1,secretFile=secret.txt\"", "\"b:1,tls=false\"", false)]
    [InlineData("\"a:1\"", "\"b:1\"", false)]
    public void Overriding_the_only_setting_that_asks_for_TLS_keeps_TLS_unless_the_new_value_declines_it(string earlier, string later, bool usesTls)
    {
        using var loggers = new RecordingLoggers();
        Assert.Equal(usesTls, ClientSource.Of(Files(earlier, later).Build().GetSection("Store")).Read(loggers.CreateLogger("test")).UseTls);
    }

    private static ConfigurationBuilder Files(params string[] stores)
    {
        ConfigurationBuilder builder = new();
        foreach (string store in stores) builder.AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes($$"""{ "Store": {{store}} }""")));
        return builder;
    }

    /// <summary>Reads the options without creating a client, which would connect to the endpoints.</summary>
    private static string[] LogOf(IConfiguration store)
    {
        using var loggers = new RecordingLoggers();
        _ = ClientSource.Of(store).Read(loggers.CreateLogger("test"));
        return [.. loggers.LinesOf("test")];
    }
}
