using System.Buffers;
using System.IO.Pipelines;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using DEngine.Connection;
using DEngine.Network;
using DEngine.Network.Limits;
using DEngine.Network.Tls;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace DEngine.Server.Http;

/// <summary>
/// Adapts a decrypted TLS connection to Kestrel. The stream is read continuously, as Kestrel reads a socket, because only then can a watch or a
/// waiting lock request notice that its client has disconnected. A "wide" connection is an HTTP/2 connection that has larger output buffers.
/// </summary>
internal sealed class TlsConnectionContext : DefaultConnectionContext, ITlsConnectionFeature, ITlsApplicationProtocolFeature
{
    /// <summary>The maximum payload of a TLS record.</summary>
    private const int RecordBytes = 16 << 10;

    /// <summary>For a wide connection, the size of the output buffer, and the number of bytes that TLS encrypts and sends in one write.</summary>
    private const int WidePipeBytes = 128 << 10, WideWriteBytes = 32 << 10;

    /// <summary>
    /// The most memory that a wide connection uses in addition to that of a normal one: its pipe, and one write both before and after encryption.
    /// </summary>
    private const int WideBytes = WidePipeBytes + (2 * WideWriteBytes);

    private static readonly PipeOptions WideBuffers = new(
        pauseWriterThreshold: WidePipeBytes, resumeWriterThreshold: WidePipeBytes / 2, minimumSegmentSize: WideWriteBytes, useSynchronizationContext: false);

    private static readonly PipeOptions Buffers = new(
        pauseWriterThreshold: ByteBudget.FreeBytes, resumeWriterThreshold: ByteBudget.FreeBytes / 2, useSynchronizationContext: false);

    private static readonly TimeSpan CloseTime = TimeSpan.FromSeconds(1);

    private readonly TlsConnection _connection;
    private readonly Pipe _input = new(Buffers);
    private readonly Pipe _output;
    private readonly ByteBudget? _wideMemory;
    private readonly CancellationTokenSource _closed = new();
    private readonly Task _running;
    private volatile ConnectionAbortedException? _abortReason;
    private long _wideReservedBytes;

    /// <param name="connection">A connection whose handshake is complete.</param>
    /// <param name="wideMemory">
    /// The budget for wide connections, or null for none. While it has capacity, an HTTP/2 connection is made wide: it gets larger buffers, and so sends large
    /// responses with fewer system calls and thread switches.
    /// </param>
    public TlsConnectionContext(TlsConnection connection, ByteBudget? wideMemory)
    {
        (_connection, _wideMemory) = (connection, wideMemory);
        _output = new Pipe(connection.IsHttp2 && wideMemory?.TryHold(ref _wideReservedBytes, WideBytes) == true ? WideBuffers : Buffers);
        (LocalEndPoint, RemoteEndPoint) = (connection.Socket.LocalEndPoint, connection.Socket.RemoteEndPoint);
        Transport = new DuplexPipe(_input.Reader, _output.Writer);
        ConnectionClosed = _closed.Token;
        ClientCertificate = connection.Certificate;
        Features.Set(connection);
        Features.Set<ITlsConnectionFeature>(this);
        Features.Set<ITlsApplicationProtocolFeature>(this);
        _running = Task.WhenAll(Task.Run(ReceiveAsync), SendAsync());
    }

    public X509Certificate2? ClientCertificate { get; set; }

    public ReadOnlyMemory<byte> ApplicationProtocol => (_connection.IsHttp2 ? SslApplicationProtocol.Http2 : SslApplicationProtocol.Http11).Protocol;

    public Task<X509Certificate2?> GetClientCertificateAsync(CancellationToken cancellationToken) => Task.FromResult(ClientCertificate);

    public override void Abort(ConnectionAbortedException abortReason)
    {
        _abortReason ??= abortReason;
        _connection.Socket.Dispose();
        _output.Reader.CancelPendingRead();
    }

    public override async ValueTask DisposeAsync()
    {
        await _input.Reader.CompleteAsync().ConfigureAwait(false);
        await _output.Writer.CompleteAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
        _wideMemory?.Release(ref _wideReservedBytes);
        await _connection.Stream.DisposeAsync().ConfigureAwait(false);
        _closed.Dispose();
        await base.DisposeAsync().ConfigureAwait(false);
    }

    private async Task ReceiveAsync()
    {
        Exception? failure = null;
        try
        {
            PipeWriter input = _input.Writer;
            input.Write(_connection.Received.Span);
            while (await input.FlushAsync().ConfigureAwait(false) is { IsCompleted: false, IsCanceled: false })
            {
                // An idle connection holds no buffer.
                _ = await _connection.Stream.ReadAsync(Memory<byte>.Empty).ConfigureAwait(false);
                int count = await _connection.Stream.ReadAsync(input.GetMemory(2048)).ConfigureAwait(false);
                if (count == 0) break;
                input.Advance(count);
            }
        }
        catch (Exception error) when (TcpSockets.IsConnectionGone(error))
        {
            failure = new ConnectionResetException(error.Message, error);
        }
        finally
        {
            await _input.Writer.CompleteAsync(_abortReason ?? failure).ConfigureAwait(false);
            await _closed.CancelAsync().ConfigureAwait(false);
        }
    }

    private async Task SendAsync()
    {
        try
        {
            for (ReadResult read = default; !read.IsCompleted;)
            {
                read = await _output.Reader.ReadAsync().ConfigureAwait(false);
                if (read.IsCanceled) return;
                await WriteAsync(read.Buffer).ConfigureAwait(false);
                _output.Reader.AdvanceTo(read.Buffer.End);
            }

            // Without a TLS close_notify, clients treat the last response as truncated.
            await TcpSockets.EndSendingAsync(_connection.Stream).WaitAsync(CloseTime).ConfigureAwait(false);
        }
        catch (Exception error) when (TcpSockets.IsConnectionGone(error) || error is TimeoutException)
        {
            // The receive loop also notices that the connection has ended.
        }
        finally
        {
            FirstBytes.End(_connection.Socket);
            _connection.Socket.Dispose();
            await _output.Reader.CompleteAsync().ConfigureAwait(false);
            _input.Writer.CancelPendingFlush();
        }
    }

    /// <summary>Coalesces the pipe's segments, because each write costs a TLS record and a system call.</summary>
    private async ValueTask WriteAsync(ReadOnlySequence<byte> bytes)
    {
        if (bytes.IsEmpty) return;
        int bytesMax = _wideReservedBytes > 0 ? WideWriteBytes : RecordBytes;
        byte[] record = ArrayPool<byte>.Shared.Rent(bytesMax);
        while (!bytes.IsEmpty)
        {
            int count = (int)Math.Min(bytes.Length, bytesMax);
            bytes.Slice(0, count).CopyTo(record);
            await _connection.Stream.WriteAsync(record.AsMemory(0, count)).ConfigureAwait(false);
            bytes = bytes.Slice(count);
        }

        ArrayPool<byte>.Shared.Return(record);
    }
}
