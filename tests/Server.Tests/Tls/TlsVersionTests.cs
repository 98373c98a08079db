using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using DEngine.Configuration;
using DEngine.Server.Tests.Etcd.Support;
using DEngine.Server.Tests.Processes;
using static DEngine.Server.Tests.Tls.TlsCluster;

namespace DEngine.Server.Tests.Tls;

#pragma warning disable CA5398 // These tests check specific TLS versions.
public sealed class TlsVersionTests
{
    [Theory]
    [InlineData(TlsVersion.Tls12, true)]
    [InlineData(TlsVersion.Tls13, false)]
    public async Task A_node_speaks_no_version_below_its_setting(TlsVersion minimum, bool supportsOlder)
    {
        await using TlsCluster cluster = new() { Configure = (_, tls) => tls.MinVersion = minimum };
        await cluster.StartAsync(2);

        Assert.True(await SupportsAsync(cluster, cluster.Nodes.Endpoints[0], SslProtocols.Tls13));
        Assert.Equal(supportsOlder, await SupportsAsync(cluster, cluster.Nodes.Endpoints[0], SslProtocols.Tls12));
    }

    [FactWith("openssl")]
    public async Task A_node_speaks_no_version_below_the_minimum_of_the_system()
    {
        await using TlsCluster files = new();
        files.Trust(files.Authority);
        files.Write("node", Issue(files.Authority, "node", Loopback));
        await File.WriteAllTextAsync(files.PathOf("openssl.cnf"), "openssl_conf = a\n[a]\nssl_conf = b\n[b]\nsystem_default = c\n[c]\nMinProtocol = TLSv1.3\n");
        using RealCluster cluster = new($"""
            [tls]
            enable_tls = true
            certificate_authority_root_path = "{files.PathOf("ca.pem")}"
            server_certificate_path = "{files.PathOf("node.pem")}"
            server_private_key_path = "{files.PathOf("node-key.pem")}"
            """, nodes: 1);
        cluster.Start(1, "env", $"OPENSSL_CONF={files.PathOf("openssl.cnf")}");

        await RealCluster.UntilAsync(() => SupportsAsync(files, cluster.Addresses[0], SslProtocols.Tls13));
        Assert.False(await SupportsAsync(files, cluster.Addresses[0], SslProtocols.Tls12));
    }

    private static async Task<bool> SupportsAsync(TlsCluster cluster, string address, SslProtocols version)
    {
        try
        {
            using TcpClient tcp = new();
            await tcp.ConnectAsync(IPEndPoint.Parse(address));
            await using SslStream stream = new(tcp.GetStream());
            await stream.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
            {
                TargetHost = Loopback[0],
                EnabledSslProtocols = version,
                CertificateChainPolicy = InCode(null, cluster.Authority).Current.CreatePolicy(),
            });
            return true;
        }
        catch (Exception error) when (error is AuthenticationException or IOException or SocketException)
        {
            return false;
        }
    }
}
