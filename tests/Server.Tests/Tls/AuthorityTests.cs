using System.Security.Cryptography.X509Certificates;
using DEngine.Server.Tests.CommandLine;
using DEngine.Tls;

namespace DEngine.Server.Tests.Tls;

/// <summary>Each certificate in the CA file admits the certificates that chain to it, and no others.</summary>
public sealed class AuthorityTests
{
    private const string UntrustedCaMessage = "not among the trusted certificate authorities";

    private readonly TestCertificate _company = TestCertificate.Root("company");

    [Fact]
    public async Task Peers_clients_and_the_import_trust_an_intermediate_without_its_root()
    {
        TestCertificate ours = _company.Authority("cluster");
        await using TlsCluster cluster = new() { ServesEtcdApi = true };
        await StartAsync(cluster, [ours], ours.Node("one").WithChain, ours.Node("two").Alone);
        cluster.Write("client", ours.Client("ada").WithChain);

        await using DEngineClient client = cluster.Connect();
        await client.PutAsync("k", "v");
        Assert.Equal("v", (await Session.Run(["get", "k", .. cluster.ArgumentsFor(2)])).Out.TrimEnd());
        string[] import = ["import", cluster.PathOf("backup"), "--force", "--from-etcd", .. cluster.ArgumentsFor(1)[1..]];
        Assert.Contains("imported 1 keys", (await Session.Run(import)).Out, StringComparison.Ordinal);

        // A client that trusts only the sibling CA rejects the nodes.
        await File.WriteAllTextAsync(cluster.PathOf("sibling.pem"), _company.Authority("laptops").Pem);
        foreach (string[] command in new[] { import, ["get", "k", .. cluster.ArgumentsFor(1)] })
        {
            Session rejected = await Session.Run([.. command.Select(word => word == cluster.PathOf("ca.pem") ? cluster.PathOf("sibling.pem") : word)]);
            Assert.Contains(UntrustedCaMessage, rejected.Error, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_trusted_intermediate_admits_its_descendants_and_no_certificate_of_its_siblings_or_its_root()
    {
        TestCertificate ours = _company.Authority("cluster");
        await using TlsCluster cluster = new();
        await StartAsync(cluster, [ours], ours.Node("node").Alone);

        await AssertAdmittedAsync(cluster, ours.Client("alone").Alone);
        await AssertAdmittedAsync(cluster, ours.Authority("team").Client("deeper").WithChain);
        await AssertAdmittedAsync(cluster, ours.Reissued("cluster").Client("of a renewed authority").WithChain);
        await AssertRejectedAsync(cluster, _company.Authority("laptops").Client("sibling").WithChain, UntrustedCaMessage);
        await AssertRejectedAsync(cluster, _company.Client("above").WithChain, UntrustedCaMessage);
        await AssertRejectedAsync(cluster, _company.Authority("cluster").Client("of a namesake").WithChain, UntrustedCaMessage);
        await AssertRejectedAsync(cluster, TestCertificate.Root("cluster").Client("of a home-made namesake").WithChain, UntrustedCaMessage);
        await AssertRejectedAsync(cluster, _company.Authority("cluster").Authority("team").Client("below a namesake").WithChain, UntrustedCaMessage);
        await AssertRejectedAsync(cluster, ours.Client("no authority").Client("of a client").WithChain, "is not valid");
        await AssertRejectedAsync(cluster, ours.Node("old", days: -1).Alone, "expired on");
    }

    [Fact]
    public async Task The_dates_and_constraints_of_a_trusted_intermediate_are_enforced()
    {
        // Permitted: 10.0.0.0/8.
        X509Extension onlyNetTen = new("2.5.29.30", [0x30, 14, 0xA0, 12, 0x30, 10, 0x87, 8, 10, 0, 0, 0, 255, 0, 0, 0], critical: true);
        TestCertificate ended = _company.Authority("ended", days: -1);
        TestCertificate last = _company.Authority("last", levelsBelow: 0);
        TestCertificate narrow = _company.Authority("narrow", more: onlyNetTen);
        TestCertificate forServers = _company.Authority("servers", more: TestCertificate.Usages(CertificateChecks.ServerUsage));
        await using TlsCluster cluster = new();
        await StartAsync(cluster, [ended, last, narrow, forServers], last.Node("node").Alone);

        await AssertAdmittedAsync(cluster, narrow.Client("without an address").Alone);
        await AssertRejectedAsync(cluster, ended.Client("ada").Alone, "depends on the CA certificate \"CN=ended\", which expired on");
        await AssertRejectedAsync(cluster, last.Authority("too deep").Client("ada").WithChain, "is not valid");
        await AssertRejectedAsync(cluster, narrow.Node("outside").Alone, "is not valid");
        await AssertRejectedAsync(cluster, forServers.Client("ada").Alone, "has the wrong extended key usage");
    }

    [Fact]
    public async Task A_trusted_certificate_that_is_not_a_CA_admits_only_itself()
    {
        (TestCertificate node, TestCertificate ada) = (_company.Node("node"), _company.Client("ada"));
        await using TlsCluster cluster = new();
        await StartAsync(cluster, [node, ada], node.Alone);

        await AssertAdmittedAsync(cluster, ada.Alone);
        await AssertRejectedAsync(cluster, _company.Client("ada").WithChain, UntrustedCaMessage);
        await AssertRejectedAsync(cluster, ada.Client("root").WithChain, "is not valid");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Two_authorities_with_one_name_both_admit_their_certificates(bool areRoots)
    {
        (TestCertificate old, TestCertificate next) = (Namesake(), Namesake());
        await using TlsCluster cluster = new();
        await StartAsync(cluster, [old, next], next.Node("one").Alone, old.Node("two").Alone);

        await AssertAdmittedAsync(cluster, old.Client("ada").Alone);
        await AssertAdmittedAsync(cluster, next.Client("ada").Alone);
        await AssertRejectedAsync(cluster, Namesake().Client("eve").WithChain, UntrustedCaMessage);

        TestCertificate Namesake() => areRoots ? TestCertificate.Root("etcd-ca") : _company.Authority("etcd-ca");
    }

    private static async Task StartAsync(TlsCluster cluster, TestCertificate[] trusted, params IssuedCertificate[] nodes)
    {
        await File.WriteAllTextAsync(cluster.PathOf("ca.pem"), string.Concat(trusted.Select(anchor => anchor.Pem)));
        foreach ((int at, IssuedCertificate node) in nodes.Index()) cluster.Write($"n{at + 1}", node);
        await cluster.StartOnFilesAsync(nodes.Length);
    }

    private static async Task AssertAdmittedAsync(TlsCluster cluster, IssuedCertificate shown)
    {
        Session put = await PutAsync(cluster, shown);
        Assert.True(put.ExitCode == 0, put.Error);
    }

    private static async Task AssertRejectedAsync(TlsCluster cluster, IssuedCertificate shown, string reason)
    {
        Session put = await PutAsync(cluster, shown);
        Assert.Contains("rejected the connection", put.Error, StringComparison.Ordinal);
        Assert.Contains(reason, put.Error, StringComparison.Ordinal);
    }

    private static Task<Session> PutAsync(TlsCluster cluster, IssuedCertificate shown)
    {
        cluster.Write("client", shown);
        return Session.Run(["put", "k", "v", .. cluster.ArgumentsFor(1)]);
    }
}
