using System.Net;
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

/// <summary>The server side of TLS. It decides which connections are accepted, and whether a certificate belongs to a member. Thread-safe.</summary>
/// <param name="certificates">The node's certificates.</param>
/// <param name="hostsOf">Returns the known hosts of a node, or none for an unknown node, which may be about to join.</param>
internal sealed class TlsAcceptor(TlsCertificates certificates, Func<NodeId, IReadOnlyCollection<string>> hostsOf)
{
    /// <summary>The size limit of a handshake, which is enough for a hello message and a long certificate chain.</summary>
    public const int HandshakeBytesMax = 64 << 10;

    /// <summary>The maximum number of handshakes that wait for the remote side. A further handshake closes the oldest one.</summary>
    private const int HandshakesMax = 1024;

    private readonly ConnectionSlots _handshakes = new(HandshakesMax);

    /// <summary>Returns why a client at the given address must present a certificate, or null if it need not. Peers always must.</summary>
    public required Func<IPAddress, CertificateRequirement?> RequirementFor { get; init; }

    /// <summary>Whether connections without TLS are served too.</summary>
    public bool AllowsClearText { get; init; }

    public TlsVersions Versions { get; init; }

    /// <summary>
    /// Performs the handshake, and reads the first bytes into the buffer. A bad certificate does not fail the handshake. Instead, the result has a
    /// <see cref="TlsConnection.Rejection"/>, so that the reason can be sent to the remote side.
    /// </summary>
    /// <param name="socket">The accepted socket, from which nothing has been read yet.</param>
    /// <param name="first">The buffer that receives the first bytes.</param>
    /// <param name="prefersHttp2">
    /// Whether to choose HTTP/2 if the client offers both HTTP versions. A proxy offers both, and can forward gRPC only over HTTP/2.
    /// </param>
    /// <param name="deadline">Limits the time for the handshake and the first bytes.</param>
    /// <exception cref="TlsException">The handshake failed, or no data followed it.</exception>
    public async Task<TlsConnection> AcceptAsync(Socket socket, Memory<byte> first, bool prefersHttp2, CancellationToken deadline)
    {
        MeteredStream wire = new(socket) { BytesLeft = HandshakeBytesMax };
        TlsStream stream = new(wire);
        try
        {
            TlsConnection connection = await HandshakeAsync(socket, stream, prefersHttp2, deadline).ConfigureAwait(false);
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

    /// <summary>Returns the reason why a connection with this certificate cannot belong to the given peer, or null if it can.</summary>
    public string? CheckPeer(NodeId peer, X509Certificate2? certificate) =>
        certificate is null ? $"node {peer.Value} did not present a certificate"
        : (CertificateChecks.CheckMemberUsages(certificate) ?? certificates.Current.CheckHosts(certificate, hostsOf(peer))) is { } problem
            ? $"the certificate of node {peer.Value} {problem}"
            : null;

    private async Task<TlsConnection> HandshakeAsync(Socket socket, SslStream stream, bool prefersHttp2, CancellationToken deadline)
    {
        CertificateSet set = certificates.Current;
        bool isVerified = false;
        string? rejection = null;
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

                // A resumed session would outlive its certificate and its certificate authority.
                AllowTlsResume = false,

                // This only requests a certificate, because peers and clients cannot be distinguished yet.
                ClientCertificateRequired = true,
                CertificateChainPolicy = set.CreatePolicy(),
                RemoteCertificateValidationCallback = ValidateCertificate,
            }, deadline).ConfigureAwait(false);
            TlsVersions.Check(stream);
        }
        finally
        {
            _handshakes.Release(socket);
        }

        return new TlsConnection(socket, stream, isVerified ? stream.RemoteCertificate as X509Certificate2 : null) { Rejection = rejection };

        bool ValidateCertificate(object sender, X509Certificate? shown, X509Chain? chain, SslPolicyErrors errors)
        {
            if (shown is not X509Certificate2 certificate) return shown is null;
            string? problem = set.CheckRemoteCertificate(certificate, chain, errors, CertificateChecks.ClientUsage);
            isVerified = problem is null;
            rejection = isVerified ? null : $"the certificate \"{CertificateChecks.Show(certificate.Subject)}\" {problem}";
            return true;
        }
    }

    /// <summary>
    /// A stream that aborts a handshake which exceeds the size limit. It also detects whether the client offers HTTP/1.1, which <see cref="SslStream"/> does
    /// not report.
    /// </summary>
    private sealed class MeteredStream(Socket socket) : MovableStream(socket)
    {
        private int _matchedBytes;

        /// <summary>Whether the client's hello, which is not encrypted, offered HTTP/1.1. A wrong guess would change only the format of a rejection.</summary>
        public bool HasSeenHttp1 => _matchedBytes == Http1Offer.Length;

        /// <summary>The number of bytes that may still be read, or <see cref="long.MaxValue"/> if bytes are no longer counted.</summary>
        public long BytesLeft { get; set; }

        /// <summary>The protocol name with its length prefix, as ALPN lists it (RFC 7301).</summary>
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
