using System.Net.Sockets;
using System.Runtime.CompilerServices;

namespace DEngine.Network.Access;

/// <summary>
/// Whether a client's connection has ever shown a valid login. That decides only how much of the node it may use: each request is still judged by its own
/// caller. Any thread.
/// </summary>
internal sealed class ConnectionLogin
{
    /// <summary>The HTTP server is handed nothing but the socket.</summary>
    private static readonly ConditionalWeakTable<Socket, ConnectionLogin> OfSocket = [];

    private readonly AccessGate _access;
    private volatile bool _isProven;

    private ConnectionLogin(AccessGate access) => _access = access;

    /// <summary>Logins are required, and the connection has shown none.</summary>
    public bool IsStranger => !_isProven && _access.IsEnabled;

    /// <summary>For a connection that the node's port has accepted.</summary>
    public static void Begin(Socket socket, AccessGate access) => OfSocket.AddOrUpdate(socket, new ConnectionLogin(access));

    /// <summary>Null: the connection has come to another port.</summary>
    public static ConnectionLogin? Of(Socket socket) => OfSocket.TryGetValue(socket, out ConnectionLogin? login) ? login : null;

    /// <summary>The connection has shown a password or a verified certificate, or is a node's.</summary>
    public void Prove() => _isProven = true;

    /// <summary>Logins are required, and this caller has none. A proxy's connection carries such callers beside users.</summary>
    public bool LacksLogin(Caller caller) => _access.State is { IsEnabled: true } rights && caller.UserIn(rights) is null;

    /// <summary>A request has come with a token, which may be invalid.</summary>
    public void OnToken(Caller caller)
    {
        if (IsStranger && caller.UserIn(_access.State) is not null) Prove();
    }
}
