using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace DEngine.Tls;

/// <summary>The dialling side of TLS, for peers, native clients and HTTP callers alike.</summary>
/// <param name="Certificates">Its own, and whom it trusts.</param>
internal sealed record TlsDialing(TlsCertificates Certificates)
{
    public TlsVersions Versions { get; init; }

    /// <summary>A node dials: the other side must have a member's certificate.</summary>
    public bool IsNode { get; init; }

    /// <summary>A node that does not speak TLS is dialled again in clear text. One with a bad certificate never is.</summary>
    public bool AllowsClearText { get; init; }

    /// <summary>Does the handshake. The stream owns the wire.</summary>
    /// <exception cref="TlsException">It has failed.</exception>
    public async Task<Stream> SecureAsync(Stream wire, string host, CancellationToken cancellationToken)
    {
        // A node looks at its files every second. A client has no timer, and dials seldom.
        if (!IsNode) Certificates.Refresh();
        CertificateSet set = Certificates.Current;
        string? problem = null;
        bool isAnswered = false;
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
                    isAnswered = true;
                    problem = set.CheckShown(shown, chain, errors, CertificateChecks.ServerUsage) ?? CheckIdentity((X509Certificate2)shown!, host);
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
                : error is IOException ? "it closed the connection during the TLS handshake; is TLS enabled on that node (tls.enable_tls)?"
                : $"the TLS handshake failed: {error.GetBaseException().Message.TrimEnd('.')}";
            throw new TlsException(reason, error) { IsUnanswered = !isAnswered, IsRefusal = problem is not null };
        }
    }

    /// <summary>The name is checked here, because a wildcard address stands for several.</summary>
    private string? CheckIdentity(X509Certificate2 certificate, string host) =>
        CertificateChecks.CheckHosts(certificate, host) ?? (IsNode ? CertificateChecks.CheckMark(certificate) : null);
}
