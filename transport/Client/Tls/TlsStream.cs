using System.Net.Security;
using System.Security.Authentication;
using DEngine.Connection;

namespace DEngine.Tls;

/// <summary>
/// A TLS stream that any thread may close at any time, like a socket. A call that races with closing fails with an <see cref="IOException"/>. The base class
/// would throw an <see cref="InvalidOperationException"/>, which callers treat as a bug that stops the node.
/// </summary>
internal sealed class TlsStream(Stream wire) : SslStream(wire)
{
    /// <summary>The underlying stream. It is valid only for a node's connection.</summary>
    public MovableStream Wire => (MovableStream)InnerStream;

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        try
        {
            ValueTask<int> read = base.ReadAsync(buffer, cancellationToken);
            return read.IsFaulted ? new ValueTask<int>(read.Result) : read;
        }
        catch (InvalidOperationException error)
        {
            return ValueTask.FromException<int>(Closed(error));
        }
    }

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        try
        {
            ValueTask write = base.WriteAsync(buffer, cancellationToken);
            if (write.IsFaulted) write.GetAwaiter().GetResult();
            return write;
        }
        catch (InvalidOperationException error)
        {
            return ValueTask.FromException(Closed(error));
        }
    }

    public override async Task ShutdownAsync()
    {
        try
        {
            await base.ShutdownAsync().ConfigureAwait(false);
        }
        catch (Exception error) when (error is InvalidOperationException or AuthenticationException)
        {
            throw Closed(error);
        }
    }

    private static IOException Closed(Exception cause) => new("the connection has been closed", cause);
}
