using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Etcd.Admin;
using DEngine.Tls;

namespace DEngine.Server.Tests.Tls;

public sealed class IssueCertificateTests : IDisposable
{
    private readonly ScratchDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task A_CA_whose_key_was_kept_issues_client_certificates_and_member_certificates_only_on_request()
    {
        await InitAsync("--keep-ca-key", "--days", "30");

        Assert.Contains("when the CA certificate expires", await IssueAsync(0, "shop"), StringComparison.Ordinal);
        await IssueAsync(0, "node", "--node-hosts", "node4,10.0.0.4", "--out", PathOf("new"));

        using X509Certificate2 client = LoadTrusted("shop"), node = LoadTrusted("new/node");
        Assert.Equal(("CN=shop", false, true), (client.Subject, CertificateChecks.IsMember(client), CertificateChecks.IsMember(node)));
        Assert.True(node.MatchesHostname("node4") && node.MatchesHostname("10.0.0.4"));
        if (!OperatingSystem.IsWindows()) Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(PathOf("shop-key.pem")));
    }

    [Fact]
    public async Task A_CA_from_another_program_issues_certificates_even_if_it_follows_an_older_CA_in_its_file()
    {
        await InitAsync();
        await AppendAuthorityAsync(DateTimeOffset.UtcNow.AddDays(10));

        await IssueAsync(0, "shop");

        using X509Certificate2 client = LoadTrusted("shop");
        Assert.Equal("CN=other", client.Issuer);
    }

    [Fact]
    public async Task A_rejected_request_reports_why_and_writes_nothing()
    {
        await AssertRejectedAsync("cannot be read", "shop");
        await InitAsync();
        await AssertRejectedAsync("--keep-ca-key", "shop");
        File.Copy(PathOf("node-key.pem"), PathOf("ca-key.pem"));
        await AssertRejectedAsync("is not the private key of a CA certificate", "shop");
        await AppendAuthorityAsync(DateTimeOffset.UtcNow.AddDays(-1));
        await AssertRejectedAsync("the CA certificate expired on", "shop");
        await AppendAuthorityAsync(DateTimeOffset.UtcNow.AddDays(1));
        await AssertRejectedAsync("already exists", "ca");
        await AssertRejectedAsync("a valid file name", "a/b");
        await AssertRejectedAsync("--node-hosts: found", "node4", "--node-hosts", "no host");

        async Task AssertRejectedAsync(string reason, params string[] arguments)
        {
            string[] before = Directory.GetFileSystemEntries(_directory.Path);
            Assert.Contains(reason, await IssueAsync(2, arguments), StringComparison.Ordinal);
            Assert.Equal(before, Directory.GetFileSystemEntries(_directory.Path));
        }
    }

    private string PathOf(string name) => Path.Combine(_directory.Path, name);

    private async Task InitAsync(params string[] arguments) => Assert.Equal(0, (await Session.Run(["certs", "init", _directory.Path, .. arguments])).ExitCode);

    private async Task<string> IssueAsync(int exitCode, params string[] arguments)
    {
        Session issued = await Session.Run(["certs", "issue", _directory.Path, .. arguments]);
        Assert.True(issued.ExitCode == exitCode, $"{issued}");
        return issued.Out + issued.Error;
    }

    /// <summary>Appends a CA that has an RSA key and no key identifier.</summary>
    private async Task AppendAuthorityAsync(DateTimeOffset until)
    {
        using var key = RSA.Create(2048);
        CertificateRequest request = new("CN=other", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority());
        using X509Certificate2 root = request.CreateSelfSigned(until.AddDays(-100), until);
        await File.AppendAllTextAsync(PathOf("ca.pem"), root.ExportCertificatePem() + "\n");
        await File.WriteAllTextAsync(PathOf("ca-key.pem"), key.ExportRSAPrivateKeyPem());
    }

    private X509Certificate2 LoadTrusted(string name)
    {
        var certificate = X509Certificate2.CreateFromPemFile(PathOf($"{name}.pem"), PathOf($"{name}-key.pem"));
        using X509Chain chain = new() { ChainPolicy = { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck } };
        chain.ChainPolicy.CustomTrustStore.ImportFromPemFile(PathOf("ca.pem"));
        Assert.True(chain.Build(certificate));
        return certificate;
    }
}
