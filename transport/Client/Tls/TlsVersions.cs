using System.Net.Security;
using System.Security.Authentication;

namespace DEngine.Tls;

/// <summary>Which versions of TLS are spoken: those that the system allows, from a minimum on.</summary>
/// <param name="RequiresTls13">False: the minimum is 1.2.</param>
internal readonly record struct TlsVersions(bool RequiresTls13)
{
#pragma warning disable CA5398 // These are minimums.
    /// <summary>A list of versions would override the system's own minimum, so 1.2 is never named. <see cref="Check"/> keeps older versions out.</summary>
    public SslProtocols Enabled => RequiresTls13 ? SslProtocols.Tls13 : SslProtocols.None;

    /// <summary>After the handshake, before any data.</summary>
    /// <exception cref="AuthenticationException">The system allows a version before 1.2, and the other side has no newer one.</exception>
    public static void Check(SslStream stream)
    {
        if (stream.SslProtocol < SslProtocols.Tls12) throw new AuthenticationException("the remote side uses a TLS version older than 1.2");
    }
#pragma warning restore CA5398
}
