using System.Diagnostics;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using DEngine.Configuration;

namespace DEngine.Extensions.Tests;

/// <summary>A <see cref="BlockedApplication"/> reaches these nodes by host name, with TLS and authentication.</summary>
public sealed class BlockedPoolTests : IAsyncLifetime
{
    private static readonly TimeSpan WaitLimit = TimeSpan.FromMinutes(2);

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dengine-blocked-");
    private EmbeddedTestCluster? _cluster;
    private Process? _application;

    private string Certificate => Path.Combine(_directory.FullName, "node.pem");

    private string Key => Path.Combine(_directory.FullName, "node-key.pem");

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        _application?.Kill();
        _application?.Dispose();
        if (_cluster is not null) await _cluster.DisposeAsync();
        _directory.Delete(recursive: true);
    }

    [Fact]
    public async Task A_caller_can_block_on_each_call_of_a_client() =>
        await AssertExitsSuccessfullyAsync(Start(nameof(BlockedApplication.Call), await StartNodesAsync(1)));

    [Fact]
    public async Task The_synchronous_methods_of_the_extensions_complete() =>
        await AssertExitsSuccessfullyAsync(Start(nameof(BlockedApplication.UseExtensions), await StartNodesAsync(1)));

    [Fact]
    public async Task A_view_and_a_registration_report_the_blocked_thread_pool() =>
        await AssertExitsSuccessfullyAsync(Start(nameof(BlockedApplication.Follow), await StartNodesAsync(1)));

    [Fact]
    [Trait("Size", "Long")]
    public Task A_leader_service_keeps_running_and_is_cancelled_when_its_tenure_ends() =>
        AssertExitsSuccessfullyAsync(Start(nameof(BlockedApplication.Lead), ""));

    [Fact]
    [Trait("Size", "Long")]
    public async Task A_lock_is_kept_when_its_node_stops_and_its_holder_is_notified_when_all_nodes_stop()
    {
        Process application = Start(nameof(BlockedApplication.Hold), await StartNodesAsync(3));

        await _cluster!.StopNodeAsync(uint.Parse(await ReadLineAsync(application), null));
        await application.StandardInput.WriteLineAsync();
        Assert.Equal("kept", await ReadLineAsync(application));

        foreach (EmbeddedEngine engine in _cluster.Running) await _cluster.StopNodeAsync(engine.NodeId);
        await AssertExitsSuccessfullyAsync(application);
    }

    private static async Task<string> ReadLineAsync(Process application) =>
        await application.StandardOutput.ReadLineAsync().WaitAsync(WaitLimit)
            ?? throw new InvalidOperationException(await application.StandardError.ReadToEndAsync());

    private static async Task AssertExitsSuccessfullyAsync(Process application)
    {
        string errors = await application.StandardError.ReadToEndAsync().WaitAsync(WaitLimit);
        await application.WaitForExitAsync();
        Assert.True(application.ExitCode == 0, errors);
    }

    private Process Start(string part, string connectionString) => _application = Process.Start(
        new ProcessStartInfo("dotnet", [typeof(BlockedApplication).Assembly.Location, part, connectionString])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;

    /// <returns>The connection string.</returns>
    private async Task<string> StartNodesAsync(int nodes)
    {
        WriteCertificate();
        _cluster = await LoggedCluster.StartAsync(nodes, configure: options => options.Tls = new TlsOptions
        {
            EnableTls = true,
            CertificateAuthorityRootPath = Certificate,
            ServerCertificatePath = Certificate,
            ServerPrivateKeyPath = Key,
        });
        StoreAuth auth = _cluster[1].Client.Auth;
        await auth.AddUserAsync("root", "root-password");
        await auth.GrantRoleAsync("root", "root");
        await auth.EnableAsync();
        string endpoints = string.Join(',', _cluster.Endpoints).Replace("127.0.0.1", "localhost", StringComparison.Ordinal);
        return $"{endpoints},user=root,password=root-password,requestTimeout=60s,cacert={Certificate}";
    }

    private void WriteCertificate()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=node", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName("localhost");
        names.AddIpAddress(System.Net.IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(certificateAuthority: true, false, 0, critical: true));
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid("1.3.6.1.5.5.7.3.1"), new Oid("1.3.6.1.5.5.7.3.2")], critical: false));
        using X509Certificate2 certificate = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(100));
        File.WriteAllText(Certificate, certificate.ExportCertificatePem());
        File.WriteAllText(Key, key.ExportPkcs8PrivateKeyPem());
    }
}
