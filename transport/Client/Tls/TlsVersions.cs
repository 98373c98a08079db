using System.Net.Security;
using System.Security.Authentication;

namespace DEngine.Tls;

/// <summary>Selects the TLS versions to use, which are those that the system allows, from a minimum version up.</summary>
/// <param name="RequiresTls13">Whether the minimum is TLS 1.3. Otherwise, it is TLS 1.2.</param>
internal readonly record struct TlsVersions(bool RequiresTls13)
{
#pragma warning disable CA5398 // These are minimums.
    /// <summary>
    /// The versions to enable. An explicit list would override the system's own minimum, so TLS 1.2 is never listed. <see cref="Check"/> rejects older
    /// versions.
    /// </summary>
    public SslProtocols Enabled => RequiresTls13 ? SslProtocols.Tls13 : SslProtocols.None;

    /// <summary>Checks the negotiated version. Call it after the handshake, before any data is exchanged.</summary>
    /// <exception cref="AuthenticationException">The system allows a version before 1.2, and the remote side supports no newer one.</exception>
    public static void Check(SslStream stream)
    {
        if (stream.SslProtocol < SslProtocols.Tls12) throw new AuthenticationException("the remote side uses a TLS version older than 1.2");
    }
#pragma warning restore CA5398
}
