using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using DEngine.Server.Tests.CommandLine;
using static DEngine.Server.Tests.Tls.TlsCluster;

namespace DEngine.Server.Tests.Tls;

/// <summary>A bad set of certificates never replaces a good one, and never stops a node.</summary>
public sealed class RenewalTests
{
    private const string SubjectAlternativeNameOid = "2.5.29.17";

    private readonly TestCertificate _root = TestCertificate.Root("root");

    [Fact]
    public async Task A_node_keeps_its_certificate_and_names_the_file_while_the_new_one_is_bad()
    {
        await using TlsCluster cluster = new();
        await StartAsync(cluster, _root.Node("first"));
        SubjectAlternativeNameBuilder elsewhere = new();
        elsewhere.AddDnsName("other.test");
        (TestCertificate Bad, string Reason)[] cases =
        [
            (WithUmlaut(), "has a subject alternative name that cannot be read"),
            (WithShortKey(), "fails a TLS handshake"),
            (_root.Node("old", days: -1), "expired on"),
            (TestCertificate.Root("other").Node("foreign"),
                $"was issued by \"CN=other\", which is not among the trusted certificate authorities in {cluster.PathOf("ca.pem")}"),
            (_root.Client("a client"), "is not a member certificate"),
            (_root.Node("moved", names: elsewhere.Build()), "is valid for other.test, not for 127.0.0.1"),
        ];
        foreach ((TestCertificate bad, string reason) in cases)
        {
            cluster.Write("n1", bad.Alone);
            await cluster.UntilLoggedAsync(1, $"continues to use the previous ones: the certificate in {cluster.PathOf("n1.pem")} {reason}");
            await AssertServesAsync(cluster);
        }

        Assert.Equal(1, cluster.CountLines(1, "TLS uses the certificate"));
        cluster.Write("n1", _root.Node("second").Alone);
        await cluster.UntilLoggedAsync(1, "TLS uses the certificate \"CN=second\"");
    }

    [Fact]
    public async Task A_node_does_not_start_with_a_certificate_that_it_cannot_present_and_names_the_file()
    {
        X509Extension withMask = new(SubjectAlternativeNameOid, [0x30, 10, 0x87, 8, 127, 0, 0, 1, 255, 0, 0, 0], critical: false);
        foreach (TestCertificate bad in new[] { WithUmlaut(), WithShortKey(), _root.Node("mask", names: withMask) })
        {
            await using TlsCluster cluster = new();
            ConfigurationException rejection = await Assert.ThrowsAsync<ConfigurationException>(() => StartAsync(cluster, bad));
            Assert.Contains($"the certificate in {cluster.PathOf("n1.pem")}", rejection.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_node_that_runs_with_a_flawed_certificate_accepts_a_renewal_with_the_same_flaw()
    {
        await using TlsCluster cluster = new();
        TestCertificate other = TestCertificate.Root("for servers");
        await StartAsync(cluster, other.Node("first"));
        cluster.Write("n1", other.Node("second").Alone);
        await cluster.UntilLoggedAsync(1, "TLS uses the certificate \"CN=second\"");
    }

    [Fact]
    public async Task A_certificate_that_is_not_valid_yet_is_adopted_when_it_becomes_valid()
    {
        await using TlsCluster cluster = new();
        await cluster.StartAsync(1);
        DateTimeOffset from = DateTimeOffset.FromUnixTimeSeconds(DateTimeOffset.UtcNow.ToUnixTimeSeconds() + 3);
        cluster.Write("n1", cluster.Authority.Issue("early", Loopback, from, Now.AddDays(100)));
        await cluster.UntilLoggedAsync(1, "TLS uses the certificate \"CN=early\"");
        Assert.True(DateTimeOffset.UtcNow >= from);
    }

    [Fact]
    public async Task Certificates_given_in_code_are_checked_as_files_are()
    {
        TlsCertificates certificates = new(Loaded(_root.Node("first")), [_root.Certificate]);
        await using TlsCluster cluster = new() { Configure = (_, tls) => tls.Certificates = certificates };
        await StartAsync(cluster, _root.Node("unused"));

        Assert.Throws<ArgumentException>(() => certificates.Replace(Loaded(WithShortKey()), [_root.Certificate]));
        Assert.Throws<ArgumentException>(() => certificates.Replace(Loaded(WithUmlaut()), [_root.Certificate]));
        certificates.Replace(Loaded(_root.Node("old", days: -1)), [_root.Certificate]);
        await cluster.UntilLoggedAsync(1, "continues to use the previous ones: the certificate given in code expired on");
        await AssertServesAsync(cluster);

        certificates.Replace(Loaded(_root.Node("second")), [_root.Certificate]);
        await cluster.UntilLoggedAsync(1, "TLS uses the certificate \"CN=second\"");

        static X509Certificate2 Loaded(TestCertificate issued) =>
            X509CertificateLoader.LoadPkcs12(X509Certificate2.CreateFromPem(issued.Pem, issued.Alone.Key).Export(X509ContentType.Pkcs12), null);
    }

    [Fact]
    public async Task A_client_keeps_its_certificate_while_the_new_one_fails_a_handshake()
    {
        await using TlsCluster cluster = new();
        await StartAsync(cluster, _root.Node("first"));
        TlsCertificates certificates = TlsCertificates.FromPemFiles(cluster.PathOf("ca.pem"), cluster.PathOf("client.pem"), cluster.PathOf("client-key.pem"));
        cluster.Write("client", WithShortKey().Alone);

        await using DEngineClient client = new(new DEngineClientOptions
        {
            Endpoints = cluster.Nodes.Endpoints,
            Certificates = certificates,
            RequestTimeout = Processes.RealCluster.WaitLimit,
        });
        Assert.Null(await client.GetAsync("k"));
    }

    private static async Task AssertServesAsync(TlsCluster cluster)
    {
        Session put = await Session.Run(["put", "k", "v", .. cluster.ArgumentsFor(1)]);
        Assert.True(put.ExitCode == 0, put.Error);
    }

    /// <summary>Issues a certificate for 127.0.0.1 and "bü" in UTF-8, as openssl writes it.</summary>
    private TestCertificate WithUmlaut() =>
        _root.Node("umlaut", names: new X509Extension(SubjectAlternativeNameOid, [0x30, 11, 0x87, 4, 127, 0, 0, 1, 0x82, 3, .. "bü"u8], critical: false));

    private TestCertificate WithShortKey() => _root.Node("short", RSA.Create(768));

    private async Task StartAsync(TlsCluster cluster, TestCertificate node)
    {
        await File.WriteAllTextAsync(cluster.PathOf("ca.pem"), _root.Pem);
        cluster.Write("n1", node.Alone);
        cluster.Write("client", _root.Client("ada").Alone);
        await cluster.StartOnFilesAsync(1);
    }
}
