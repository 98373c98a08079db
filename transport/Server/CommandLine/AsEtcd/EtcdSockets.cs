using System.Net;
using System.Net.Sockets;
using DEngine.Connection;
using DEngine.Network;

namespace DEngine.Server.CommandLine.AsEtcd;

/// <summary>The listening sockets for etcd's URLs. Unlike <c>listen_address</c>, the URLs may have several ports, and Unix domain sockets.</summary>
internal sealed class EtcdSockets : IDisposable
{
    private readonly List<Socket> _clients = [], _monitoring = [];
    private readonly List<EtcdUrl> _clientUrls = [];

    private EtcdSockets() => (Clients, MonitoringListeners) = (new Listeners(_clients), new Listeners(_monitoring));

    public Listeners Clients { get; }

    /// <summary>The listeners for metrics, or null if there is no metrics URL.</summary>
    public Listeners? Monitoring => _monitoring.Count > 0 ? MonitoringListeners : null;

    /// <summary>The client URLs, with the ports that the system has chosen for port 0.</summary>
    public IReadOnlyList<EtcdUrl> ClientUrls => _clientUrls;

    private Listeners MonitoringListeners { get; }

    /// <exception cref="CommandFailedException">A URL cannot be listened on.</exception>
    public static async Task<EtcdSockets> OpenAsync(IReadOnlyList<EtcdUrl> clients, IReadOnlyList<EtcdUrl> monitoring)
    {
        EtcdUrl[] all = [.. clients, .. monitoring];
        EtcdSockets sockets = new();
        try
        {
            foreach (EtcdUrl url in clients) sockets._clientUrls.Add(await ListenAsync(url, all, sockets._clients).ConfigureAwait(false));
            foreach (EtcdUrl url in monitoring) _ = await ListenAsync(url, all, sockets._monitoring).ConfigureAwait(false);
            return sockets;
        }
        catch
        {
            sockets.Dispose();
            throw;
        }
    }

    /// <summary>Closes the sockets, and deletes the files of Unix domain sockets.</summary>
    public void Dispose()
    {
        Clients.Dispose();
        MonitoringListeners.Dispose();
    }

    /// <summary>
    /// Returns the addresses to listen on for a URL. As in etcd, 0.0.0.0 means all IPv4 and IPv6 addresses. It means only IPv4 if another URL has the same
    /// port.
    /// </summary>
    public static async Task<IPAddress[]> AddressesOfAsync(EtcdUrl url, IEnumerable<EtcdUrl> all)
    {
        IPAddress[] addresses = await NameResolver.Default.ResolveAsync(url.Host.Host).ConfigureAwait(false);
        bool sharesPort = url.Port != 0 && all.Count(other => !other.IsUnix && other.Port == url.Port) > 1;
        return addresses is [var only] && only.Equals(IPAddress.Any) && !sharesPort ? [IPAddress.IPv6Any] : addresses;
    }

    private static async Task<EtcdUrl> ListenAsync(EtcdUrl url, EtcdUrl[] all, List<Socket> sockets)
    {
        try
        {
            if (url.IsUnix)
            {
                sockets.Add(ListenAt(url.Address));
                return url;
            }

            Listeners opened = Listeners.Open(await AddressesOfAsync(url, all).ConfigureAwait(false), url.Port);
            sockets.AddRange(opened.Sockets);
            return url with { Address = $"{url.WrittenHost}:{opened.Port}" };
        }
        catch (Exception error) when (error is SocketException or IOException or UnauthorizedAccessException or ArgumentException)
        {
            string reason = error switch
            {
                SocketException { SocketErrorCode: SocketError.AddressAlreadyInUse } =>
                    "the address is already in use. Stop the process that uses it, or choose another address",
                SocketException { SocketErrorCode: SocketError.AddressNotAvailable } =>
                    url.IsUnix ? "its directory does not exist" : "the address does not belong to this machine",
                ArgumentException when url.IsUnix => "the path is too long for a socket. Choose a shorter one",
                _ => TcpSockets.ReasonOf(error),
            };
            throw new CommandFailedException(ExitCode.UsageError, $"cannot listen on {url}: {reason}");
        }
    }

    private static Socket ListenAt(string path)
    {
        UnixDomainSocketEndPoint endPoint = new(path);
        if (IsStaleSocketFile(path, endPoint)) File.Delete(path);
        Socket listener = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            listener.Bind(endPoint);
            listener.Listen();
            return listener;
        }
        catch
        {
            listener.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Returns whether the path is a stale socket file, which a killed process leaves behind. A file with content, or a socket that is still listening, does
    /// not count.
    /// </summary>
    private static bool IsStaleSocketFile(string path, UnixDomainSocketEndPoint endPoint)
    {
        if (new FileInfo(path) is not { Exists: true, Length: 0 }) return false;
        using Socket probe = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified) { Blocking = false };
        try
        {
            probe.Connect(endPoint);
            return false;
        }
        catch (SocketException error)
        {
            return error.SocketErrorCode == SocketError.ConnectionRefused;
        }
    }
}
