using System.Net;
using System.Net.Sockets;
using DEngine.Connection;
using DEngine.Network.Access;
using DEngine.Network.Tls;
using DEngine.Protocol.Wire.Greeting;
using DEngine.Tls;

namespace DEngine.Network;

/// <content>Handles connections that begin with TLS, and those that should have.</content>
internal sealed partial class TcpPort
{
    private const string NeedsTls = "the node requires TLS; set cluster.secret or tls.enable_tls on a peer, "
        + "and give a client the secret (DENGINE_SECRET or secret=), or https:// and the CA certificate (cacert)";

    /// <summary>
    /// Throttles the log messages by source and also by kind of fault, so that a misconfigured client does not hide a misconfigured node on the same machine.
    /// </summary>
    private readonly Throttle<(IPAddress, TlsFault)> _tlsRejected = new(RejectionInterval);

    private enum TlsFault
    {
        ClearNative,
        ClearHttp,
        Handshake,
        Certificate,
        NoMember,
    }

    /// <summary>Serves a TLS connection. Returns true if the HTTP server has taken it over.</summary>
    private async Task<bool> ServeTlsAsync(
        TlsAcceptor acceptor, Socket socket, IPAddress source, bool isForClient, byte[] buffer, CancellationTokenSource deadline)
    {
        TlsConnection? tls = null;
        bool handedOn = false;
        try
        {
            // The buffer must fit all headers of a health check. Only a connection without a client slot is checked for being one.
            if (!isForClient) buffer = new byte[Math.Max(buffer.Length, PlainHttp.HeadBytesMax)];

            // A connection that cannot stay open uses HTTP/1.1, in which it can be recognized as a health check, or rejected.
            bool prefersHttp2 = _services.ServesHttp2 && (isForClient || ConnectionAuthentication.Of(socket)?.MayKeepConnection() == true);
            tls = await acceptor.AcceptAsync(socket, buffer, prefersHttp2, deadline.Token).ConfigureAwait(false);
            if (tls is { Certificate: not null, Rejection: null }) ConnectionAuthentication.Of(socket)?.MarkAuthenticated();
            else if (tls.Rejection is null) tls = tls with { Rejection = RejectWithoutCertificate(tls, acceptor.RequirementFor(source)) };
            bool isNative = !tls.IsHttp2 && tls.Received.Span is [Handshake.FirstByte, ..];
            if (tls.Rejection is { } rejection)
            {
                _ = Handshake.Parse(tls.Received.Span, out ClientHello? hello, out _);
                bool isPeer = hello is { IsFromNode: true };
                RejectTls(source, isPeer ? TlsFault.NoMember : TlsFault.Certificate, isPeer ? $"{Sender(hello)}: {rejection}" : rejection);
                if (tls is { IsHttp2: true, OffersHttp1: true })
                {
                    await Http2Rejection.RespondUnauthorizedAsync(tls.Stream, tls.Received,
                        PlainHttp.BadCertificateBody(rejection), deadline.Token).ConfigureAwait(false);
                }
                else
                {
                    byte[] serverHello = isNative ? TlsRejection.Write(rejection)
                        : tls.IsHttp2 ? Http2Rejection.GoAway(rejection) : PlainHttp.BadCertificate(rejection);
                    await RespondAsync(tls, serverHello, buffer, deadline.Token).ConfigureAwait(false);
                }
            }
            else if (isNative)
            {
                await HandshakeAsync(socket, tls, source, isForClient, buffer, deadline).ConfigureAwait(false);
            }
            else
            {
                handedOn = await ServeHttpsAsync(tls, source, isForClient, buffer, deadline.Token).ConfigureAwait(false);
            }
        }
        catch (TlsException error)
        {
            if (!_isStopping) RejectTls(source, TlsFault.Handshake, error.Message);
        }
        finally
        {
            if (tls is not null && !handedOn) await tls.Stream.DisposeAsync().ConfigureAwait(false);
        }

        return handedOn;
    }

    /// <summary>
    /// Returns why a connection without a certificate is rejected, or null if it is accepted. A connection that may carry a health check is accepted, and the
    /// HTTP server rejects its other requests. In HTTP/2, only that server can decode the path.
    /// </summary>
    private string? RejectWithoutCertificate(TlsConnection tls, CertificateRequirement? requirement)
    {
        if (ConnectionAuthentication.Of(tls.Socket) is not { } authentication) return requirement?.Reason;
        authentication.UnmetRequirement = requirement;
        bool mayBeProbe = _services.HttpsConnections is not null && (tls.IsHttp2 ? tls.OffersHttp1 : PlainHttp.BeginsWithProbe(tls.Received.Span));
        return mayBeProbe ? null : authentication.WhyNotServed;
    }

    private async Task<bool> ServeHttpsAsync(TlsConnection tls, IPAddress source, bool isForClient, byte[] buffer, CancellationToken deadline)
    {
        Func<TlsConnection, bool>? http = _services.HttpsConnections;
        tls = tls with { MayBeMember = _services.AdmitsPeers };
        if (http is not null && isForClient) return http(tls);
        if (http is not null && PlainHttp.IsHealthCheck(tls.Received.Span))
            return await _slots.OnHealthCheckAsync(tls.Socket).ConfigureAwait(false) && http(tls);
        if (http is not null && TryKeepConnection(tls.Socket)) return http(tls);
        if (http is null) Reject(source, "it sent an HTTP request, but this embedded node has no HTTP API");
        ReadOnlyMemory<byte> serverHello = tls.IsHttp2
            ? Http2Rejection.GoAway(http is null ? "the node has no HTTP API" : "the node has reached its connection limit")
            : http is null ? PlainHttp.NoApi
            : PlainHttp.NoConnectionSlot;
        await RespondAsync(tls, serverHello, buffer, deadline).ConfigureAwait(false);
        return false;
    }

    /// <summary>Rejects an unencrypted connection, and explains why in the protocol that the other side uses.</summary>
    private async Task RejectClearTextAsync(Socket socket, IPAddress source, byte[] buffer, CancellationToken deadline)
    {
        int count = await FirstBytes.ReceiveAsync(socket, buffer, SocketFlags.None, deadline).ConfigureAwait(false);
        _ = Handshake.Parse(buffer.AsSpan(0, count), out ClientHello? hello, out _);
        RejectTls(source, hello is null ? TlsFault.ClearHttp : TlsFault.ClearNative,
            $"{Sender(hello)} does not use TLS; enable TLS there, or set tls.allow_clear_text on this node while the cluster migrates to TLS");
        ReadOnlyMemory<byte> serverHello = buffer[0] == Handshake.FirstByte ? TlsRejection.Write(NeedsTls)
            : buffer.AsSpan().StartsWith("PRI "u8) ? Http2Rejection.GoAway(NeedsTls)
            : PlainHttp.NeedsTls;
        await PlainHttp.RespondAsync(socket, serverHello, buffer, deadline).ConfigureAwait(false);
    }

    /// <inheritdoc cref="PlainHttp.RespondAsync"/>
    private static async Task RespondAsync(TlsConnection tls, ReadOnlyMemory<byte> serverHello, byte[] buffer, CancellationToken deadline)
    {
        await tls.Stream.WriteAsync(serverHello, deadline).ConfigureAwait(false);
        await TcpSockets.EndSendingAsync(tls.Stream).WaitAsync(deadline).ConfigureAwait(false);
        await PlainHttp.RespondAsync(tls.Socket, ReadOnlyMemory<byte>.Empty, buffer, deadline).ConfigureAwait(false);
    }

    private void RejectTls(IPAddress source, TlsFault fault, string reason)
    {
        if (_tlsRejected.IsDue((source, fault), _clock.Now, out int more)) _services.Observer.OnConnectionRefused(source.ToString(), reason, more);
    }
}
