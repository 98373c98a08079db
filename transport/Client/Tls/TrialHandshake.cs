using System.Collections.Concurrent;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace DEngine.Tls;

/// <summary>
/// Tests a certificate with an in-memory handshake, in which it serves as both server and client. Only a handshake shows whether the system's TLS library
/// accepts its key, its curve and the signatures in its chain.
/// </summary>
internal static class TrialHandshake
{
    /// <summary>
    /// Returns the reason why the handshake fails, or null if it succeeds. It blocks for a few milliseconds, and does not use the thread pool, which may be
    /// exhausted.
    /// </summary>
    public static string? Run(SslStreamCertificateContext own)
    {
        // The certificate's issuer is validated elsewhere.
        X509ChainPolicy policy = TrustAnchors.CreatePolicy([]);
        SslServerAuthenticationOptions asServer = new()
        {
            ServerCertificateContext = own,
            ClientCertificateRequired = true,
            AllowTlsResume = false,
            CertificateChainPolicy = policy,
            RemoteCertificateValidationCallback = HasCertificate,
        };
        SslClientAuthenticationOptions asClient = new()
        {
            ClientCertificateContext = own,
            TargetHost = "",
            AllowTlsResume = false,
            CertificateChainPolicy = policy.Clone(),
            RemoteCertificateValidationCallback = HasCertificate,
        };
        using BlockingCollection<byte> toServer = [], toClient = [];
        ConcurrentQueue<Exception> failures = new();
        Thread server = new(() => RunOneSide(new Wire(toServer, toClient), stream => stream.AuthenticateAsServer(asServer), failures))
        {
            IsBackground = true,
            Name = "dengine TLS trial",
        };
        server.Start();
        RunOneSide(new Wire(toClient, toServer), stream => stream.AuthenticateAsClient(asClient), failures);
        server.Join();

        // The side that fails first knows the reason. The other side only sees the connection close.
        return failures.TryPeek(out Exception? first) ? first.GetBaseException().Message.TrimEnd('.') : null;

        static bool HasCertificate(object sender, X509Certificate? shown, X509Chain? chain, SslPolicyErrors errors) => shown is not null;
    }

    private static void RunOneSide(Wire wire, Action<SslStream> authenticate, ConcurrentQueue<Exception> failures)
    {
        using SslStream stream = new(wire);
        try
        {
            authenticate(stream);
        }
#pragma warning disable CA1031 // Each platform has its own exceptions for a certificate that it rejects, and none of them may crash the process.
        catch (Exception error)
#pragma warning restore CA1031
        {
            failures.Enqueue(error);
        }
    }

    /// <summary>One end of an in-memory connection. Disposing of it ends the stream that the other end reads.</summary>
    private sealed class Wire(BlockingCollection<byte> incoming, BlockingCollection<byte> outgoing) : Stream
    {
        public override bool CanRead => true;

        public override bool CanWrite => true;

        public override bool CanSeek => false;

        public override long Length => throw new NotSupportedException();

        public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

        public override int Read(byte[] buffer, int offset, int count)
        {
            int read = 0;
            while (read < count && incoming.TryTake(out buffer[offset + read], read == 0 ? Timeout.Infinite : 0)) read++;
            return read;
        }

        public override void Write(byte[] buffer, int offset, int count)
        {
            foreach (byte next in buffer.AsSpan(offset, count)) outgoing.Add(next);
        }

        public override void Flush()
        {
        }

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

        public override void SetLength(long value) => throw new NotSupportedException();

        protected override void Dispose(bool disposing)
        {
            if (disposing) outgoing.CompleteAdding();
            base.Dispose(disposing);
        }
    }
}
