using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using DEngine.Server.Tests.Etcd.Admin;
using DEngine.Server.Tests.Tls;
using DEngine.Tls;

namespace DEngine.Server.Tests.Kubernetes.Support;

/// <summary>Certificates from one CA for a store and its API servers, and the token of the Kubernetes administrator.</summary>
internal sealed class Credentials : IDisposable
{
    private readonly ScratchDirectory _directory = new();

    public Credentials()
    {
        using CertificateAuthority authority = TlsCluster.NewAuthority();
        Authority = Write("ca.crt", authority.Root.Certificate);
        Member = Issue("member", TlsCluster.Loopback);
        Client = Issue("apiserver-etcd-client");
        ApiServer = Issue("apiserver", TlsCluster.Loopback);
        Tokens = Write("tokens.csv", $"{Token},admin,admin,system:masters\n");

        (string, string) Issue(string name, params string[] hosts)
        {
            IssuedCertificate issued = TlsCluster.Issue(authority, name, hosts);
            return (Write($"{name}.crt", issued.Certificate), Write($"{name}.key", issued.Key));
        }
    }

    public string Authority { get; }

    /// <summary>The certificate of every member of the store, whether etcd or DEngine.</summary>
    public (string Certificate, string Key) Member { get; }

    /// <summary>The certificate that an API server presents to the store.</summary>
    public (string Certificate, string Key) Client { get; }

    /// <summary>The certificate that an API server presents to its own clients.</summary>
    public (string Certificate, string Key) ApiServer { get; }

    public string Token { get; } = RandomNumberGenerator.GetHexString(32);

    public string Tokens { get; }

    /// <summary>The TLS flags, which are the same for dengine and etcdctl.</summary>
    public string[] ClientArguments => ["--cacert", Authority, "--cert", Client.Certificate, "--key", Client.Key];

    /// <returns>The file's path.</returns>
    public string Write(string name, string text)
    {
        string path = Path.Combine(_directory.Path, name);
        File.WriteAllText(path, text);
        return path;
    }

    /// <returns>The path of a new file, with which Kubernetes' programs act as the administrator.</returns>
    public string WriteKubeconfig(string url) => Write($"kubeconfig-{Guid.NewGuid():N}", $$"""
        apiVersion: v1
        kind: Config
        clusters: [{ name: test, cluster: { server: '{{url}}', certificate-authority: '{{Authority}}' } }]
        users: [{ name: admin, user: { token: '{{Token}}' } }]
        contexts: [{ name: test, context: { cluster: test, user: admin } }]
        current-context: test
        """);

    /// <summary>Creates a client that trusts only this CA.</summary>
    public HttpClient Connect(string url) => new(new SocketsHttpHandler
    {
        UseProxy = false,
        AllowAutoRedirect = false,
        SslOptions =
        {
            CertificateChainPolicy = new X509ChainPolicy
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                CustomTrustStore = { X509CertificateLoader.LoadCertificateFromFile(Authority) },
                RevocationMode = X509RevocationMode.NoCheck,
            },
        },
    })
    { BaseAddress = new Uri(url) };

    public void Dispose() => _directory.Dispose();
}
