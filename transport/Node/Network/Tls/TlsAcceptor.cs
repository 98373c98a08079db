using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using DEngine.Connection;
using DEngine.Network.Limits;
using DEngine.Protocol.Primitives;
using DEngine.Tls;

namespace DEngine.Network.Tls;

/// <summary>The accepting side of TLS: who gets in, and who is a member. Any thread.</summary>
/// <param name="certificates">The node's.</param>
/// <param name="hostsOf">Where a node is known to be; none for one that may be about to join.</param>
internal sealed class TlsAcceptor(TlsCertificates certificates, Func<NodeId, IReadOnlyCollection<string>> hostsOf)
{
    /// <summary>A hello and a long chain of certificates fit.</summary>
    public const int HandshakeBytesMax = 64 << 10;

    /// <summary>Handshakes that wait for the other side; one more closes the oldest.</summary>
    private const int HandshakesMax = 1024;

    private readonly Places _handshakes = new(HandshakesMax);

    /// <summary>Whether clients must show a certificate. Peers always must.</summary>
    public bool RequiresCertificate { get; init; }

    /// <summary>Whether connections without TLS are served too.</summary>
    public bool AllowsClearText { get; init; }

    public TlsVersions Versions { get; init; }

    /// <summary>
    /// Does the handshake, and reads the first bytes into the buffer. A bad certificate does not fail the handshake: the result has a <see cref="TlsConnection.Refusal"/>
    /// then, so that the other side can be told why.
    /// </summary>
    /// <param name="socket">Nothing of it has been read.</param>
    /// <param name="first">The buffer.</param>
    /// <param name="prefersHttp2">For a client that offers both versions of HTTP. A proxy does, and can pass gRPC only over HTTP/2.</param>
    /// <param name="deadline">For the handshake and the first bytes.</param>
    /// <exception cref="TlsException">The handshake has failed, or nothing has followed it.</exception>
    public async Task<TlsConnection> AcceptAsync(Socket socket, Memory<byte> first, bool prefersHttp2, CancellationToken deadline)
    {
        MeteredStream wire = new(socket) { BytesLeft = HandshakeBytesMax };
        TlsStream stream = new(wire);
        try
        {
            TlsConnection connection = await ShakeHandsAsync(socket, stream, prefersHttp2, deadline).ConfigureAwait(false);
            int count = await stream.ReadAsync(first, deadline).ConfigureAwait(false);
            if (count == 0) throw new EndOfStreamException();
            wire.BytesLeft = long.MaxValue;
            bool isHttp2 = stream.NegotiatedApplicationProtocol == SslApplicationProtocol.Http2 || first.Span[..count].StartsWith("PRI "u8);
            return connection with { Received = first[..count], IsHttp2 = isHttp2, OffersHttp1 = wire.HasSeenHttp1 };
        }
        catch (Exception error)
        {
            await stream.DisposeAsync().ConfigureAwait(false);
            if (error is TlsException or not (AuthenticationException or IOException or CryptographicException)) throw;
            string cause = error.GetBaseException() is IOException or SocketException
                ? "the remote side closed the connection"
                : error.GetBaseException().Message.TrimEnd('.');
            throw new TlsException(
                $"TLS handshake failed ({cause}); the remote side may have timed out, or may not trust this node's certificate: "
                + "check its certificate authority (CA) and the address that it connects to", error);
        }
    }

    /// <summary>Why a connection cannot be that of this peer; null: it can.</summary>
    public string? CheckPeer(NodeId peer, X509Certificate2? certificate) =>
        certificate is null ? $"node {peer.Value} did not present a certificate"
        : (CertificateChecks.CheckMark(certificate) ?? CertificateChecks.CheckHosts(certificate, hostsOf(peer))) is { } problem
            ? $"the certificate of node {peer.Value} {problem}"
            : null;

    private async Task<TlsConnection> ShakeHandsAsync(Socket socket, SslStream stream, bool prefersHttp2, CancellationToken deadline)
    {
        CertificateSet set = certificates.Current;
        bool isVerified = false;
        string? refusal = RequiresCertificate
            ? "no client certificate was presented, but the node requires one (tls.enable_mtls); pass --cert and --key, "
                + "or cert= and key= in a connection string"
            : null;
        _handshakes.Take(socket);
        try
        {
            await stream.AuthenticateAsServerAsync(new SslServerAuthenticationOptions
            {
                ServerCertificateContext = set.Own,
                EnabledSslProtocols = Versions.Enabled,
                ApplicationProtocols = prefersHttp2
                    ? [SslApplicationProtocol.Http2, SslApplicationProtocol.Http11]
                    : [SslApplicationProtocol.Http11, SslApplicationProtocol.Http2],

                // A resumed session would outlive its certificate and its authority.
                AllowTlsResume = false,

                // This only asks for one: peers and clients cannot be told apart yet.
                ClientCertificateRequired = true,
                CertificateChainPolicy = set.CreatePolicy(),
                RemoteCertificateValidationCallback = Judge,
            }, deadline).ConfigureAwait(false);
            TlsVersions.Check(stream);
        }
        finally
        {
            _handshakes.GiveBack(socket);
        }

        return new TlsConnection(socket, stream, isVerified ? stream.RemoteCertificate as X509Certificate2 : null) { Refusal = refusal };

        bool Judge(object sender, X509Certificate? shown, X509Chain? chain, SslPolicyErrors errors)
        {
            if (shown is not X509Certificate2 certificate) return shown is null;
            string? problem = set.CheckShown(certificate, chain, errors, CertificateChecks.ClientUsage);
            isVerified = problem is null;
            refusal = isVerified ? null : $"the certificate \"{CertificateChecks.Show(certificate.Subject)}\" {problem}";
            return true;
        }
    }

    /// <summary>Ends a handshake that never stops sending, and notes the offer of HTTP/1.1, which <see cref="SslStream"/> does not tell.</summary>
    private sealed class MeteredStream(Socket socket) : MovableStream(socket)
    {
        private int _matchedBytes;

        /// <summary>The client's hello is in clear text. A wrong guess would only change the form of a refusal.</summary>
        public bool HasSeenHttp1 => _matchedBytes == Http1Offer.Length;

        /// <summary><see cref="long.MaxValue"/>: not counted any more.</summary>
        public long BytesLeft { get; set; }

        /// <summary>With its length, as ALPN lists it (RFC 7301).</summary>
        private static ReadOnlySpan<byte> Http1Offer => "\bhttp/1.1"u8;

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            BytesLeft == long.MaxValue ? base.ReadAsync(buffer, cancellationToken) : CountAsync(buffer, cancellationToken);

        private async ValueTask<int> CountAsync(Memory<byte> buffer, CancellationToken cancellationToken)
        {
            if (BytesLeft <= 0) throw new TlsException($"its TLS handshake is larger than {HandshakeBytesMax >> 10} KiB");
            int count = await base.ReadAsync(buffer, cancellationToken).ConfigureAwait(false);
            BytesLeft -= count;
            foreach (byte next in buffer.Span[..count])
            {
                if (!HasSeenHttp1) _matchedBytes = next == Http1Offer[_matchedBytes] ? _matchedBytes + 1 : next == Http1Offer[0] ? 1 : 0;
            }

            return count;
        }
    }
}
