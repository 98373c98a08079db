using System.Net.Sockets;
using System.Runtime.CompilerServices;
using DEngine.Core.StateMachine.Access;
using DEngine.Network.Limits;

namespace DEngine.Network.Access;

/// <summary>
/// Which logins a client's connection has shown, and so who owns it. That decides only how much of the node it may use: each request is still judged by its own
/// caller. Any thread.
/// </summary>
internal sealed class ConnectionLogin(Socket socket, string origin, AccessGate access, ConnectionPlaces places, DeletedUsers deletedUsers)
{
    /// <summary>The HTTP server is handed nothing but the socket.</summary>
    private static readonly ConditionalWeakTable<Socket, ConnectionLogin> OfSocket = [];

    private volatile bool _isProven;
    private volatile bool _isOnTrial;
    private volatile bool _isRefused;
    private volatile string? _user;
    private int _logins;

    /// <summary>It has carried the requests of several users, as a proxy's does.</summary>
    private volatile bool _isShared;

    public string Origin => origin;

    public ConnectionUse Use { get; } = new();

    public Owner Owner => !_isShared && _user is { } user && access.IsEnabled ? new(user, null) : new(null, origin);

    /// <summary>Logins are required, and the connection has shown none.</summary>
    public bool IsStranger => !_isProven && access.IsEnabled;

    /// <summary>The clients' places were taken, and the connection is served in a spare one until it names its user.</summary>
    public bool IsOnTrial => _isOnTrial;

    /// <summary>It has named its user, and no connection has given way. The face says so, and closes it.</summary>
    public bool IsRefused => _isRefused;

    /// <summary>A password is being verified, which may take a slow hash.</summary>
    public bool IsLoggingIn => Volatile.Read(ref _logins) > 0;

    /// <summary>Null: the connection has come to another port.</summary>
    public static ConnectionLogin? Of(Socket socket) => OfSocket.TryGetValue(socket, out ConnectionLogin? login) ? login : null;

    /// <summary>For a connection that the node's port has accepted.</summary>
    public void Begin() => OfSocket.AddOrUpdate(socket, this);

    /// <summary>The connection has shown a verified certificate, or is a node's.</summary>
    public void Prove() => _isProven = true;

    /// <summary>A connection in a spare place has turned out to be a client's. Without logins its owner is known already. False: it is refused.</summary>
    public bool TryStay() => (_isOnTrial = access.IsEnabled) || places.TryAdmit(socket);

    /// <summary>Whether <see cref="TryStay"/> is likely to succeed.</summary>
    public bool MayStay() => access.IsEnabled || places.HasLargerOwner(socket);

    /// <summary>Logins are required, and this caller has none. A proxy's connection carries such callers beside users.</summary>
    public bool LacksLogin(Caller caller) => access.State is { IsEnabled: true } rights && caller.UserIn(rights) is null;

    /// <summary>Sets <see cref="IsLoggingIn"/> until <see cref="EndLogin"/>.</summary>
    public void BeginLogin() => Interlocked.Increment(ref _logins);

    public void EndLogin() => Interlocked.Decrement(ref _logins);

    /// <summary>A native client has logged in, and all its requests are this caller's from now on.</summary>
    public void OnLogin(Caller caller)
    {
        _user = null;
        OnRequest(caller);
    }

    /// <summary>A request has come with a token or a certificate, which may be invalid.</summary>
    /// <param name="caller">Of the request.</param>
    /// <param name="mayLogIn">A password may follow, so the trial stays open if this caller gets no place.</param>
    public void OnRequest(Caller caller, bool mayLogIn = false)
    {
        if (!_isOnTrial && (_isShared || caller.ClaimedName == _user)) return;
        AccessState rights = access.State;
        if (Owner.Of(caller, rights).User is not { } user) return;
        if (Interlocked.Exchange(ref _user, user) is { } before && before != user) _isShared = true;
        Prove();
        deletedUsers.Start();
        if (!_isOnTrial) return;
        bool hasPlace = TryFindPlace(caller, rights);
        (_isRefused, _isOnTrial) = (!hasPlace && !mayLogIn, !hasPlace);
    }

    private bool TryFindPlace(Caller caller, AccessState rights)
    {
        if (places.TryAdmit(socket)) return true;
        if (!caller.IsAdministratorIn(rights)) return false;
        places.OnAdministrator(socket);
        return true;
    }
}
