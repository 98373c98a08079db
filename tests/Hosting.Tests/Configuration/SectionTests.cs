using System.Text;
using System.Text.Json;
using DEngine.Configuration;
using DEngine.Configuration.Schema;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace DEngine.Hosting.Tests.Configuration;

/// <summary>Options from appsettings.json and environment variables.</summary>
public sealed class SectionTests : IDisposable
{
    private readonly ConfigurationDirectory _place = new();

    /// <summary>Replaces "DEngine", because environment variables are process-wide and other tests read those that begin with DENGINE__.</summary>
    private readonly string _section = $"Engine{Guid.NewGuid():N}";

    private readonly List<string> _variables = [];

    public void Dispose()
    {
        _variables.ForEach(name => Environment.SetEnvironmentVariable(name, null));
        _place.Dispose();
    }

    [Theory]
    [InlineData("""{ "persistence": { "strategy": 1, "FlushPolicy": { "Batch": { "IntervalMs": "0x10" } } }, "Storage": { "StateMachine": " NONE " } }""")]
    [InlineData(
        """{ "Snapshot": { "Enable": " False", "ChunkSizeBytes": "#800", "RetainedLogEntries": "+007" }, "ReadConsistency": { "DefaultPolicy": "2" } }""")]
    [InlineData(
        """{ "Cluster": { "InitialCluster": { "west": { "Id": 9, "Address": "w:1", "Role": 3, "Status": "ReadOnly" }, """
        + """ "10": { "Id": 8, "Address": "e:1" } } } }""")]
    [InlineData("""{ "Persistence": { "FlushPolicy": { "Immediate": {}, "Batch": {} } }, "Tls": {}, "Watch": null, "Cluster": { "ClusterId": "007" } }""")]
    [InlineData("""{ "Cluster": { "InitialCluster": [{ "Role": "Voter", "Status": 0, "Witness": false }] } }""")]
    public void Values_that_the_NET_binder_accepts_have_the_same_meaning(string json)
    {
        DEngineOptions expected = new();
        Build(json).GetSection(_section).Bind(expected, binder => binder.ErrorOnUnknownConfiguration = true);
        Assert.Equal(JsonSerializer.Serialize(expected), JsonSerializer.Serialize(Read(json)));
    }

    [Fact]
    public void Every_field_has_both_names()
    {
        foreach (ConfigurationField<DEngineOptions> field in ConfigurationSchema.Fields)
        {
            string found = field.Path == FieldPaths.Secret ? "a secret" : "\"\\u0000\"";
            foreach (string name in (string[])[field.Option.Replace('.', ':'), field.Path.Replace('.', ':')])
                Assert.StartsWith($"DEngine:{name}: found {found}", Assert.Single(Errors($$"""{ "{{name}}": "\u0000" }""")), StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("1", "2", MemberRole.Voter, MemberStatus.Active)]
    [InlineData("2", "\"ACTIVE\"", MemberRole.Voter, MemberStatus.Active)]
    [InlineData("\"follower\"", "2", MemberRole.Voter, MemberStatus.Active)]
    [InlineData("3", "0", MemberRole.Learner, MemberStatus.Promotable)]
    [InlineData("\"learner\"", "\"read_only\"", MemberRole.Learner, MemberStatus.ReadOnly)]
    public void Roles_have_the_numbers_and_words_of_the_file(string role, string status, MemberRole expectedRole, MemberStatus expectedStatus)
    {
        ClusterMember member = Read($$"""{ "Cluster:InitialCluster:1": { "Role": {{role}}, "Status": {{status}} } }""").Cluster.InitialCluster[1];
        Assert.Equal((expectedRole, expectedStatus), (member.Role, member.Status));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_variable_overrides_the_file_in_either_spelling(bool hasHost)
    {
        SetVariable("CLUSTER__NODE_ID", "2");
        SetVariable("CLUSTER__INITIAL_CLUSTER__1__ADDRESS", "b:2");
        SetVariable("Election__ElectionTimeoutMaxMs", "4000");
        SetVariable("RAFT__PERSISTENCE__FLUSH_POLICY", "Immediate");
        DEngineOptions options = Read(
            """{ "Raft": { "Election": { "ElectionTimeoutMax": 3000 } }, "Persistence:FlushPolicy:Batch:Threshold": 5 }""", hasHost: hasHost);
        Assert.Equal((2u, 4000), (options.Cluster.NodeId, options.Election.ElectionTimeoutMaxMs));
        Assert.Equal(["127.0.0.1:9081", "b:2"], options.Cluster.InitialCluster.Select(member => member.Address));
        Assert.Null(options.Persistence.FlushPolicy.Batch);
    }

    [Fact]
    public void A_variable_with_all_members_replaces_those_of_the_file()
    {
        SetVariable("CLUSTER__INITIAL_CLUSTER", """[{ id = 1, address = "a:1" }]""");
        Assert.Equal("a:1", Assert.Single(Read("{}").Cluster.InitialCluster).Address);
    }

    [Fact]
    public void Every_mistake_is_listed_as_it_was_spelled()
    {
        SetVariable("CLUSTER__DB_ROT_DIR", "x");
        SetVariable("RAFT__ELECTION__ELECTION_TIMEOUT_MAX", "900");
        Assert.Equal(
            [
                "DENGINE__CLUSTER__DB_ROT_DIR: found an unknown name, allowed: the nearest known name is DENGINE__CLUSTER__DB_ROOT_DIR",
                "DEngine:Batching:MaxBatchSize: found \"many\", allowed: an integer, 1 to 100000 requests",
                "DEngine:Cluster:InitialCluster:7:Address: found nothing, allowed: HOST:PORT or [IPv6]:PORT, port 1 to 65535",
                "DEngine:Cluster:InitialCluster:7:Adress: found an unknown name, allowed: the nearest known name is DEngine:Cluster:InitialCluster:7:Address",
                "DEngine:Cluster:InitialCluster:7:Id: found 1, allowed: a unique ID; DEngine:Cluster:InitialCluster:0 already has this ID",
                "DEngine:Election:ElectionTimeoutMinMs: found 1000, allowed: less than DENGINE__RAFT__ELECTION__ELECTION_TIMEOUT_MAX (900 ms)",
                "DEngine:Limits:max_key_bytes: found 0, allowed: 1 to 65536 bytes",
                "DEngine:Persistence:FlushPolicy: found \"Batch\", allowed: \"Immediate\" or { \"Batch\": { \"Threshold\": 100, \"IntervalMs\": 20 } }",
                "DEngine:Snapshots: found an unknown name, allowed: the nearest known name is DEngine:Snapshot",
                "DEngine:Storage:Log: found a section or a list, allowed: \"wal\", \"memory\", \"faster\"",
                "DEngine:Tls: found \"True\", allowed: a section with settings in it",
            ],
            Errors("""
                {
                  "Cluster": { "InitialCluster": { "7": { "Id": 1, "Adress": "c:3" } } },
                  "Batching": { "MaxBatchSize": "many" },
                  "Limits": { "max_key_bytes": 0 },
                  "Persistence": { "FlushPolicy": "Batch" },
                  "Snapshots": { "Enable": true },
                  "Storage": { "Log": ["wal"] },
                  "Tls": true
                }
                """).Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Two_spellings_in_one_source_must_agree() => Assert.Contains(
        "a duplicate setting", Assert.Single(Errors("""{ "Cluster": { "ClusterId": "a", "cluster_id": "b" } }""")), StringComparison.Ordinal);

    [Fact]
    public void Code_may_replace_a_placeholder_and_its_own_invalid_values_are_attributed_to_it()
    {
        const string Placeholder = """{ "Cluster": { "NodeId": 0 } }""";
        Assert.Equal(2u, Read(Placeholder, options => options.Cluster.NodeId = 2).Cluster.NodeId);
        OptionsValidationException error = Assert.Throws<OptionsValidationException>(() => Read(Placeholder, options => options.Cluster.NodeId = 9));
        Assert.StartsWith("options: Cluster.NodeId: found 9", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_missing_section_is_reported_by_its_required_keys()
    {
        using ServiceProvider provider = new ServiceCollection().AddDEngine(new ConfigurationBuilder().Build().GetSection("DEngine"))
            .Configure<DEngineOptions>(options => options.Cluster.DbRootDir = _place.PathOf("db")).BuildServiceProvider();
        Assert.Equal(
            [
                "DEngine:Cluster:NodeId: found nothing, allowed: 1 to 4294967295",
                "DEngine:Cluster:ListenAddress: found nothing, allowed: HOST:PORT or [IPv6]:PORT, port 1 to 65535",
                "DEngine:Cluster:InitialCluster: found nothing, allowed: 1 to 101 members such as { \"Id\": 1, \"Address\": \"127.0.0.1:9081\" }",
            ],
            Assert.Throws<OptionsValidationException>(() => provider.GetRequiredService<IOptions<DEngineOptions>>().Value).Failures);
    }

    private void SetVariable(string name, string value)
    {
        _variables.Add($"{(name.Any(char.IsLower) ? _section : _section.ToUpperInvariant())}__{name}");
        Environment.SetEnvironmentVariable(_variables[^1], value);
    }

    /// <summary>A file without mistakes, overridden by <paramref name="json"/>, overridden by the variables.</summary>
    private IConfigurationRoot Build(string json)
    {
        string good = $$"""
            { "Cluster": {
                "NodeId": 1, "ListenAddress": "127.0.0.1:9081", "DbRootDir": {{JsonSerializer.Serialize(_place.PathOf("db"))}},
                "InitialCluster": [{ "Id": 1, "Address": "127.0.0.1:9081" }, { "Id": 2, "Address": "127.0.0.1:9082" }] } }
            """;
        ConfigurationBuilder builder = new();
        foreach (string file in (string[])[good, json])
            builder.AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes($$"""{ "{{_section}}": {{file}} }""")));
        return builder.AddEnvironmentVariables().Build();
    }

    private DEngineOptions Read(string json, Action<DEngineOptions>? later = null, bool hasHost = true)
    {
        IConfigurationRoot configuration = Build(json);
        IServiceCollection services = new ServiceCollection().AddDEngine(configuration.GetSection(_section)).Configure(later ?? (_ => { }));
        if (hasHost) services.AddSingleton<IConfiguration>(configuration);
        using ServiceProvider provider = services.BuildServiceProvider();
        return provider.GetRequiredService<IOptions<DEngineOptions>>().Value;
    }

    private IEnumerable<string> Errors(string json) => Assert.Throws<OptionsValidationException>(() => Read(json)).Failures.Select(
        failure => failure.Replace(_section, "DEngine", StringComparison.Ordinal).Replace(_section.ToUpperInvariant(), "DENGINE", StringComparison.Ordinal));
}
