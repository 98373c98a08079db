using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using DEngine.Server.Tests.CommandLine;
using DEngine.Tls;
using static DEngine.Server.Tests.Tls.TlsCluster;

namespace DEngine.Server.Tests.Tls;

public sealed class CertificateFileTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dengine-certs-");
    private readonly CertificateAuthority _authority = NewAuthority();

    public void Dispose()
    {
        _authority.Dispose();
        _directory.Delete(recursive: true);
    }

    [Fact]
    public void PEM_is_read_in_the_forms_that_editors_terminals_and_other_programs_save()
    {
        Func<string, byte[]>[] forms =
        [
            text => Utf8(text.ReplaceLineEndings("\r\n")),
            text => Utf8(text.ReplaceLineEndings("\r")),
            text => Utf8(text.ReplaceLineEndings(" ")),
            text => Utf8(text.ReplaceLineEndings(" \n    ")),
            text => Utf8($"\uFEFF{text.TrimEnd()}"),
            text => Encoding.Latin1.GetBytes($"Bag Attributes\n    friendlyName: café\n{text}\n# the end"),
            text => [.. Encoding.Unicode.GetPreamble(), .. Encoding.Unicode.GetBytes(text)],
        ];
        IssuedCertificate node = Issue(_authority, "node", Loopback);
        foreach (Func<string, byte[]> form in forms)
            AssertLoads(form(_authority.Root.Certificate), form(node.Certificate), form(node.Key));

        byte[] root = Utf8(_authority.Root.Certificate);
        using var key = ECDsa.Create();
        key.ImportFromPem(node.Key);
        AssertLoads(root, Utf8(node.Certificate), Utf8($"{PemEncoding.WriteString("EC PARAMETERS", [6, 0])}\n{key.ExportECPrivateKeyPem()}"));
        AssertLoads(root, Utf8(node.Key + _authority.Root.Certificate.TrimEnd() + node.Certificate), key: null);
        AssertLoads(root, Utf8($"\uFEFF{node.Certificate.TrimEnd()}\uFEFF{node.Key}"), key: null);
        AssertLoads(X509Certificate2.CreateFromPem(_authority.Root.Certificate).RawData, Utf8(node.Certificate), Utf8(node.Key));

        void AssertLoads(byte[] authority, byte[] certificate, byte[]? key)
        {
            CertificateSet set = Load(authority, certificate, key).Current;
            Assert.Equal(node.Certificate.TrimEnd(), set.Own!.TargetCertificate.ExportCertificatePem());
            Assert.Equal(_authority.Root.Certificate.TrimEnd(), Assert.Single(set.Authorities!).ExportCertificatePem());
        }
    }

    [Fact]
    public void An_unusable_file_is_reported_with_the_cause()
    {
        (string root, IssuedCertificate node) = (_authority.Root.Certificate, Issue(_authority, "node", Loopback));
        using var key = ECDsa.Create();
        string encrypted = key.ExportEncryptedPkcs8PrivateKeyPem("secret", new PbeParameters(PbeEncryptionAlgorithm.Aes128Cbc, HashAlgorithmName.SHA256, 1));
        (string Authority, string Certificate, string Key, string Expected)[] cases =
        [
            ("", node.Certificate, node.Key, "ca is empty"),
            (root + root[..200], node.Certificate, node.Key, "ca is truncated"),
            (root + root[200..], node.Certificate, node.Key, "ca is truncated"),
            (root, node.Certificate, node.Key.ReplaceLineEndings("\\n"), "key is truncated or corrupted"),
            (root.Remove(100, 8), node.Certificate, node.Key, "ca contains a corrupted certificate"),
            (root, node.Key, node.Certificate, "cert has no certificate, only PRIVATE KEY"),
            (root, node.Certificate, node.Certificate, "key has no private key, only CERTIFICATE"),
            (root, node.Certificate, _authority.Root.Key, "key has no RSA or ECDSA key that matches the certificate"),
            (root, node.Certificate, encrypted, "key requires a password"),
        ];
        Assert.All(cases, given => Assert.Contains(
            given.Expected, Assert.ThrowsAny<IOException>(() => Load(Utf8(given.Authority), Utf8(given.Certificate), Utf8(given.Key))).Message,
            StringComparison.Ordinal));
    }

    [Fact]
    public async Task Certs_init_writes_a_members_certificate_and_a_clients_and_overwrites_nothing()
    {
        Assert.Equal(2, (await Session.Run("certs", "init", _directory.FullName, "no host")).ExitCode);
        Assert.Equal(0, (await Session.Run("certs", "init", _directory.FullName, "Node1", "10.0.0.1:9081", "::1", "*.example.test")).ExitCode);
        Assert.Equal(["ca.pem", "client-key.pem", "client.pem", "node-key.pem", "node.pem"],
            _directory.GetFiles().Select(file => file.Name).Order(StringComparer.Ordinal));
        using X509Certificate2 node = X509Certificate2.CreateFromPemFile(PathOf("node.pem"), PathOf("node-key.pem"));
        using X509Certificate2 client = X509Certificate2.CreateFromPemFile(PathOf("client.pem"), PathOf("client-key.pem"));
        Assert.Equal((true, false), (CertificateChecks.IsMember(node), CertificateChecks.IsMember(client)));
        foreach (string host in "node1 10.0.0.1 ::1 a.example.test".Split(' ')) Assert.True(node.MatchesHostname(host), host);
        Assert.False(node.MatchesHostname("localhost"));
        if (!OperatingSystem.IsWindows()) Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(PathOf("node-key.pem")));

        string before = await File.ReadAllTextAsync(PathOf("ca.pem"));
        Assert.Equal(2, (await Session.Run("certs", "init", _directory.FullName)).ExitCode);
        Assert.Equal(before, await File.ReadAllTextAsync(PathOf("ca.pem")));
    }

    [Fact]
    public void One_https_endpoint_turns_TLS_on()
    {
        Assert.Null(DEngineClientOptions.Parse("http://a:1,b:2").LoadTls());
        Assert.NotNull(DEngineClientOptions.Parse("https://a:1,b:2").LoadTls());
        Assert.NotNull(DEngineClientOptions.Parse("a:1,ssl=true").LoadTls());
        Assert.NotNull(new DEngineClientOptions { Endpoints = ["a:1", "HTTPS://b:2/"] }.LoadTls());
    }

    private static byte[] Utf8(string text) => Encoding.UTF8.GetBytes(text);

    private string PathOf(string name) => Path.Combine(_directory.FullName, name);

    private TlsCertificates Load(byte[] authority, byte[] certificate, byte[]? key)
    {
        File.WriteAllBytes(PathOf("ca"), authority);
        File.WriteAllBytes(PathOf("cert"), certificate);
        File.WriteAllBytes(PathOf("key"), key ?? []);
        return TlsCertificates.FromPemFiles(PathOf("ca"), PathOf("cert"), key is null ? null : PathOf("key"));
    }
}
