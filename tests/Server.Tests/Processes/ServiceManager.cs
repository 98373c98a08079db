using System.Net.Sockets;
using System.Text;

namespace DEngine.Server.Tests.Processes;

/// <summary>Stands in for systemd's notification socket, to which a service of <c>Type=notify</c> reports.</summary>
internal sealed class ServiceManager : IDisposable
{
    private readonly Socket _socket = new(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);

    /// <param name="isAbstract">Whether the socket has a name and no file, as under some container engines.</param>
    public ServiceManager(bool isAbstract = false)
    {
        string name = $"dengine-notify-{Guid.NewGuid():N}";
        Address = isAbstract ? $"@{name}" : Path.Combine(Path.GetTempPath(), name);
        _socket.Bind(new UnixDomainSocketEndPoint(isAbstract ? $"\0{name}" : Address));
    }

    /// <summary>The value of NOTIFY_SOCKET.</summary>
    public string Address { get; }

    public async Task<string> NextAsync()
    {
        byte[] message = new byte[4096];
        return Encoding.UTF8.GetString(message, 0, await _socket.ReceiveAsync(message).WaitAsync(Waiting.Limit));
    }

    public void Dispose() => _socket.Dispose();
}
