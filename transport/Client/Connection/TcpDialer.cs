using System.Net;
using System.Net.Sockets;
using DEngine.Threads;
using DEngine.Tls;

namespace DEngine.Connection;

/// <summary>
/// Connects to a host, for peers, native clients and HTTP callers. The name lookup and each address have their own timeout, and while an address is slow, the
/// next one is tried in parallel (RFC 8305).
/// </summary>
internal static class TcpDialer
{
    private static readonly TimeSpan Stagger = TimeSpan.FromMilliseconds(250);

    /// <summary>Returns the URL of a path on a node. The host <c>[::]</c> is replaced, because Kestrel rejects it in a request.</summary>
    public static Uri UrlOf(NodeAddress node, string path) => new($"http://{(node.Host == "::" ? node with { Host = "localhost" } : node)}{path}");

    /// <summary>
    /// Opens a stream for the <c>ConnectCallback</c> of an HTTP handler. TLS is set up here, so the handler's URLs keep the <c>http</c> scheme.
    /// </summary>
    public static async ValueTask<Stream> OpenStreamAsync(DnsEndPoint target, ConnectionOptions options, CancellationToken cancellationToken) =>
        (await DialStreamAsync(target.Host.Trim('[', ']'), target.Port, options, static (stream, _) => Task.FromResult(stream), cancellationToken)
            .ConfigureAwait(false)).Answer;

    /// <summary>
    /// Works like <see cref="DialAsync"/>, but performs the TLS handshake before the protocol handshake if the options require TLS. The stream owns its socket.
    /// </summary>
    /// <inheritdoc cref="DialAsync" path="/exception"/>
    public static async Task<(Socket Socket, T Answer)> DialStreamAsync<T>(
        string host, int port, ConnectionOptions options, Func<Stream, CancellationToken, Task<T>> handshake, CancellationToken cancellationToken)
    {
        try
        {
            return await DialAsync(host, port, options, OpenAndHandshakeAsync, cancellationToken).ConfigureAwait(false);
        }
        catch (TlsException error) when (error.HasNoCertificate && options.Tls is { AllowsClearText: true })
        {
            return await DialStreamAsync(host, port, options with { Tls = null }, handshake, cancellationToken).ConfigureAwait(false);
        }

        async Task<T> OpenAndHandshakeAsync(Socket socket, CancellationToken lost)
        {
            Stream stream = options.Tls is { } tls
                ? await WithinTimeoutAsync(options, TimeProvider.System, deadline => tls.SecureAsync(new MovableStream(socket), host, deadline), lost)
                    .ConfigureAwait(false)
                : new NetworkStream(socket, ownsSocket: true);
            try
            {
                return await handshake(stream, lost).ConfigureAwait(false);
            }
            catch
            {
                await stream.DisposeAsync().ConfigureAwait(false);
                throw;
            }
        }
    }

    /// <summary>Returns the first connection over which <paramref name="handshake"/> succeeds, and its result. All other connections are closed.</summary>
    /// <exception cref="SocketException">The name cannot be resolved, or no address accepts the connection.</exception>
    /// <exception cref="IOException">The name lookup or the remote side is too slow, or the handshake failed.</exception>
    public static async Task<(Socket Socket, T Answer)> DialAsync<T>(
        string host, int port, ConnectionOptions options, Func<Socket, CancellationToken, Task<T>> handshake, CancellationToken cancellationToken) =>
        await RaceAsync(host, port, options, TimeProvider.System, (target, lost) => AttemptAsync(target, options, handshake, lost), cancellationToken);

    /// <summary>
    /// Returns the result of the first <paramref name="attempt"/> that succeeds. It needs the thread pool only if the attempts or <paramref name="time"/> do.
    /// </summary>
    /// <inheritdoc cref="DialAsync" path="/exception"/>
    public static async Call<(Socket Socket, T Answer)> RaceAsync<T>(
        string host, int port, ConnectionOptions options, TimeProvider time, Func<IPEndPoint, CancellationToken, Task<(Socket Socket, T Answer)>> attempt,
        CancellationToken cancellationToken)
    {
        var untried = new Queue<IPAddress>(await FindTargetsAsync(host, options, time, cancellationToken));
        using var race = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        List<Task<(Socket Socket, T Answer)>> running = [];
        Exception? failure = null;
        try
        {
            while (untried.Count + running.Count > 0)
            {
                if (untried.TryDequeue(out IPAddress? address)) running.Add(attempt(new IPEndPoint(address, port), race.Token));
                await Call.After(Task.WhenAny(running).WaitAsync(untried.Count > 0 ? Stagger : Timeout.InfiniteTimeSpan, time, CancellationToken.None));
                if (running.Find(static one => one.IsCompleted) is not { } ended) continue;
                running.Remove(ended);
                try
                {
                    return await ended.ConfigureAwait(false);
                }
                catch (Exception error) when (error is SocketException or IOException)
                {
                    if (failure is null || IsWithoutRoute(failure)) failure = error;
                }
            }

            throw failure ?? new SocketException((int)SocketError.NoData);
        }
        finally
        {
            race.Cancel();
            foreach (Task<(Socket Socket, T Answer)> loser in running)
            {
                if (await Call.After(loser)) loser.Result.Socket.Dispose();
            }
        }
    }

    /// <exception cref="SocketException">This machine has no addresses of the target's family.</exception>
    public static Socket SocketFor(IPEndPoint target) => target.AddressFamily == AddressFamily.InterNetworkV6 && !Socket.OSSupportsIPv6
        ? throw new SocketException((int)SocketError.AddressFamilyNotSupported)
        : new Socket(SocketType.Stream, ProtocolType.Tcp);

    public static void OnConnected(Socket socket, ConnectionOptions options)
    {
        TcpSockets.Prepare(socket, options);

        // If no process listens on a port of the machine's own dynamic range, a socket that dials it can be connected to itself.
        if (Equals(socket.LocalEndPoint, socket.RemoteEndPoint)) throw new IOException("no process is listening at this address");
    }

    /// <summary>Runs a step of an attempt within the connect timeout.</summary>
    /// <exception cref="IOException">The timeout expired.</exception>
    public static async Task<T> WithinTimeoutAsync<T>(
        ConnectionOptions options, TimeProvider time, Func<CancellationToken, Task<T>> step, CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(options.ConnectTimeout, time);
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, timeout.Token);
        try
        {
            return await step(deadline.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new IOException($"no response within {options.ConnectTimeout.TotalSeconds:0.###} s");
        }
    }

    /// <summary>
    /// Returns whether the failure means that this machine cannot reach the address's family. Such a failure says less about the host than any other.
    /// </summary>
    private static bool IsWithoutRoute(Exception failure) => failure is SocketException
    {
        SocketErrorCode: SocketError.NetworkUnreachable or SocketError.AddressNotAvailable or SocketError.AddressFamilyNotSupported,
    };

    /// <summary>Resolves a host to the addresses to try. A wildcard address means this machine, as it does for curl.</summary>
    private static async Call<IPAddress[]> FindTargetsAsync(string host, ConnectionOptions options, TimeProvider time, CancellationToken cancellationToken)
    {
        try
        {
            IPAddress[] found = await Call.Of(options.Names.ResolveAsync(host).WaitAsync(options.ConnectTimeout, time, cancellationToken));
            return found is [var only] && only.Equals(IPAddress.Any) ? [IPAddress.Loopback]
                : found is [var any] && any.Equals(IPAddress.IPv6Any) ? [IPAddress.IPv6Loopback, IPAddress.Loopback]
                : found;
        }
        catch (TimeoutException)
        {
            throw new SlowLookupException(options.ConnectTimeout);
        }
    }

    private static async Task<(Socket Socket, T Answer)> AttemptAsync<T>(
        IPEndPoint target, ConnectionOptions options, Func<Socket, CancellationToken, Task<T>> handshake, CancellationToken cancellationToken)
    {
        Socket socket = SocketFor(target);
        try
        {
            await WithinTimeoutAsync(options, TimeProvider.System, ConnectAsync, cancellationToken).ConfigureAwait(false);
            OnConnected(socket, options);
            return (socket, await handshake(socket, cancellationToken).ConfigureAwait(false));
        }
        catch
        {
            socket.Dispose();
            throw;
        }

        async Task<Socket> ConnectAsync(CancellationToken deadline)
        {
            await socket.ConnectAsync(target, deadline).ConfigureAwait(false);
            return socket;
        }
    }
}
