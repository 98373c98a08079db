using DEngine.Configuration;
using DEngine.Configuration.Loading;

namespace DEngine.Hosting.Tests.Configuration;

public sealed class CheckTests : IDisposable
{
    private readonly ConfigurationDirectory _place = new();

    public void Dispose() => _place.Dispose();

    private DEngineOptions ValidOptions() => new()
    {
        Cluster =
        {
            NodeId = 1,
            ListenAddress = "127.0.0.1:9081",
            InitialCluster = [new ClusterMember { Id = 1, Address = "127.0.0.1:9081" }],
            DbRootDir = _place.PathOf("db"),
            LogDir = _place.PathOf("logs"),
        },
    };

    [Fact]
    public void Valid_options_built_in_code_pass_the_check()
    {
        DEngineOptions options = ValidOptions();
        ConfigurationResult result = ConfigurationLoader.Check(options);
        Assert.Empty(result.Mistakes);
        Assert.Same(options, result.Options);
    }

    [Fact]
    public void Options_built_in_code_are_validated_like_a_file()
    {
        DEngineOptions options = ValidOptions();
        options.Cluster.NodeId = 7;
        options.Cluster.InitialCluster = [.. options.Cluster.InitialCluster, new ClusterMember { Id = 1, Address = "x" }];
        options.Cluster.ClusterId = "no spaces please";
        options.Cluster.LogDir = "";
        options.Election.ElectionTimeoutMinMs = 150;
        options.Batching.MaxBatchSize = -1;
        options.ReadConsistency.DefaultPolicy = (ReadPolicy)9;
        options.Persistence.FlushPolicy = new FlushPolicy { Batch = new BatchFlush { Threshold = 0 } };
        options.Tls.EnableTls = true;

        ConfigurationResult result = ConfigurationLoader.Check(options);
        Assert.Null(result.Options);
        Assert.Equal(
        [
            "options: Cluster.InitialCluster[1].Address: found \"x\", allowed: HOST:PORT or [IPv6]:PORT, port 1 to 65535",
            "options: Cluster.LogDir: found \"\", allowed: a path",
            "options: Cluster.ClusterId: found \"no spaces please\", allowed: 1 to 64 letters, digits, '_', '-' and '.'",
            "options: Batching.MaxBatchSize: found -1, allowed: 1 to 100000 requests",
            "options: ReadConsistency.DefaultPolicy: found 9, allowed: \"LinearizableRead\", \"LeaseRead\", \"EventualConsistency\"",
            "options: Persistence.FlushPolicy.Batch.Threshold: found 0, allowed: 1 to 1000000 entries",
            "options: Replication.HeartbeatIntervalMs: found 100, allowed: less than half of Election.ElectionTimeoutMinMs (150 ms): at most 74 ms",
            "options: ReadConsistency.LeaseDurationMs: found 500, allowed: "
                + "less than Election.ElectionTimeoutMinMs (150 ms), allowing for 5% clock drift on each node: at most 135 ms",
            "options: Cluster.InitialCluster[1].Id: found 1, allowed: a unique ID; Cluster.InitialCluster[0] already has this ID",
            "options: Tls.EnableTls: found true, allowed: true only with Tls.ServerCertificatePath and Tls.CertificateAuthorityRootPath; "
                + "run `dengine certs init DIRECTORY HOST…` to create the files",
        ], result.Mistakes.Select(m => m.ToString()));
    }

    [Theory]
    [InlineData("127.0.0.1:0", "127.0.0.1:0", "")]
    [InlineData("127.0.0.1:9081", "127.0.0.1:0", "Cluster.InitialCluster[0].Address")]
    [InlineData("127.0.0.1:0", "127.0.0.1:0 127.0.0.1:9082", "Cluster.ListenAddress Cluster.InitialCluster[0].Address")]
    public void Port_0_is_for_a_cluster_of_one(string listening, string members, string mistaken)
    {
        DEngineOptions options = ValidOptions();
        options.Cluster.ListenAddress = listening;
        options.Cluster.InitialCluster = [.. members.Split(' ').Select((address, i) => new ClusterMember { Id = (uint)i + 1, Address = address })];
        Assert.Equal(mistaken, string.Join(' ', ConfigurationLoader.Check(options).Mistakes.Select(m => m.Field)));
    }

    [Fact]
    public void New_options_lack_only_the_node_id_the_listen_address_and_the_members()
    {
        IEnumerable<string> fields = ConfigurationLoader.Check(
            new DEngineOptions { Cluster = { DbRootDir = _place.PathOf("db"), LogDir = _place.PathOf("logs") } })
            .Mistakes.Select(m => m.Field);
        Assert.Equal(["Cluster.NodeId", "Cluster.ListenAddress", "Cluster.InitialCluster"], fields);
    }
}
