using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace DEngine.Tls;

/// <summary>The client side of TLS, for peers, native clients and HTTP callers.</summary>
/// <param name="Certificates">This side's certificate and the CAs that it trusts.</param>
internal sealed record TlsDialing(TlsCertificates Certificates)
{
    public TlsVersions Versions { get; init; }

    /// <summary>Whether the connecting side is a node, in which case the remote side must have a member certificate.</summary>
    public bool IsNode { get; init; }

    /// <summary>Whether to reconnect in clear text to a node that does not support TLS. This never applies to a node with a bad certificate.</summary>
    public bool AllowsClearText { get; init; }

    /// <summary>Performs the handshake. The returned stream owns the underlying stream.</summary>
    /// <exception cref="TlsException">The handshake failed.</exception>
    public async Task<Stream> SecureAsync(Stream wire, string host, CancellationToken cancellationToken)
    {
        // A node checks its files every second. A client has no such timer, and seldom connects, so it checks them here.
        if (!IsNode) Certificates.Refresh();
        CertificateSet set = Certificates.Current;
        string? problem = null;
        bool hasResponse = false;
        TlsStream stream = new(wire);
        try
        {
            await stream.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
            {
                TargetHost = host,
                EnabledSslProtocols = Versions.Enabled,
                AllowRenegotiation = false,
                AllowTlsResume = false,
                ClientCertificateContext = set.Own,
                CertificateChainPolicy = set.CreatePolicy(),
                RemoteCertificateValidationCallback = (_, shown, chain, errors) =>
                {
                    hasResponse = true;
                    problem = set.CheckRemoteCertificate(shown, chain, errors, CertificateChecks.ServerUsage) ?? CheckIdentity(set, shown!, host);
                    return problem is null;
                },
            }, cancellationToken).ConfigureAwait(false);
            TlsVersions.Check(stream);
            return stream;
        }
        catch (Exception error)
        {
            await stream.DisposeAsync().ConfigureAwait(false);
            if (error is not (AuthenticationException or IOException or CryptographicException)) throw;
            string reason = problem is not null ? $"its certificate {problem}"
                : error is IOException ? "it closed the connection during the TLS handshake; "
                    + (set.IsFromSecret ? "does that node have a secret (cluster.secret)?" : "is TLS enabled on that node (tls.enable_tls)?")
                : $"the TLS handshake failed: {error.GetBaseException().Message.TrimEnd('.')}";
            throw new TlsException(reason, error) { HasNoCertificate = !hasResponse, IsRejection = problem is not null };
        }
    }

    /// <summary>Checks the remote certificate's identity. The host name is checked here, because a wildcard address stands for several names.</summary>
    private string? CheckIdentity(CertificateSet set, X509Certificate shown, string host) =>
        set.CheckHosts((X509Certificate2)shown, host) ?? (IsNode ? CertificateChecks.CheckMemberUsages((X509Certificate2)shown) : null);
}
