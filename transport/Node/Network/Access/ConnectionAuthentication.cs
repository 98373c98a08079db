using System.Net.Sockets;
using System.Runtime.CompilerServices;
using DEngine.Core.StateMachine.Access;
using DEngine.Network.Limits;
using DEngine.Network.Tls;

namespace DEngine.Network.Access;

/// <summary>
/// Tracks which credentials a client's connection has presented, and therefore who owns it. That decides whether the connection is served, and how much of
/// the node's capacity it may use. Each request is still authorized for its own caller. Thread-safe.
/// </summary>
internal sealed class ConnectionAuthentication(Socket socket, string origin, AccessGate access, PortConnectionSlots slots, DeletedUsers deletedUsers)
{
    /// <summary>Maps each socket to its state, because the HTTP server is given nothing but the socket.</summary>
    private static readonly ConditionalWeakTable<Socket, ConnectionAuthentication> BySocket = [];

    private volatile bool _isAuthenticated;
    private volatile bool _isProvisional;
    private volatile bool _isRejected;
    private volatile string? _user;
    private int _pendingLogins;

    /// <summary>Whether the connection has carried the requests of several users, as a proxy's connection does.</summary>
    private volatile bool _isShared;

    public string Origin => origin;

    public ConnectionUse Use { get; } = new();

    public Owner Owner => !_isShared && _user is { } user && access.IsEnabled ? new(user, null) : new(null, origin);

    /// <summary>Whether the connection needs credentials or a certificate, and has presented neither.</summary>
    public bool IsUnauthenticated => (!_isAuthenticated && access.IsEnabled) || WhyNotServed is not null;

    /// <summary>The certificate requirement that the connection does not meet, or null if there is none. It is set before the first request.</summary>
    public CertificateRequirement? UnmetRequirement { get; set; }

    /// <summary>
    /// The reason why only health checks are served on this connection, or null if all requests are. Check it for every request, because authentication can be
    /// disabled while the connection is open.
    /// </summary>
    public string? WhyNotServed => UnmetRequirement is { } unmet && !(unmet.AcceptsCredentials && access.IsEnabled) ? unmet.Reason : null;

    /// <summary>Whether the connection is served provisionally in a spare slot until it identifies its user, because all client slots were in use.</summary>
    public bool IsProvisional => _isProvisional;

    /// <summary>
    /// Whether the connection has identified its user, but no other connection could be evicted for it. The front end then reports that, and closes it.
    /// </summary>
    public bool IsRejected => _isRejected;

    /// <summary>Whether a password is being verified, which may require a slow hash.</summary>
    public bool IsLoggingIn => Volatile.Read(ref _pendingLogins) > 0;

    /// <summary>Returns the state of a socket, or null if the connection came in on another port.</summary>
    public static ConnectionAuthentication? Of(Socket socket) =>
        BySocket.TryGetValue(socket, out ConnectionAuthentication? authentication) ? authentication : null;

    /// <summary>Registers this state for a connection that the node's port has accepted.</summary>
    public void Begin() => BySocket.AddOrUpdate(socket, this);

    /// <summary>Marks the connection as authenticated, for example because it has presented a verified certificate, or belongs to a node.</summary>
    public void MarkAuthenticated() => _isAuthenticated = true;

    /// <summary>
    /// Tries to keep a connection in a spare slot that has turned out to be a client's. If authentication is off, its owner is already known, so it needs a
    /// client slot immediately. Returns false if the connection is rejected.
    /// </summary>
    public bool TryKeepConnection() => (_isProvisional = access.IsEnabled) || slots.TryAdmit(socket);

    /// <summary>Whether <see cref="TryKeepConnection"/> is likely to succeed.</summary>
    public bool MayKeepConnection() => access.IsEnabled || slots.HasLargerOwner(socket);

    /// <summary>
    /// Returns whether authentication is enabled, and this caller is not authenticated. A proxy's connection carries such callers in addition to users.
    /// </summary>
    public bool LacksAuthentication(Caller caller) => access.State is { IsEnabled: true } accessState && caller.UserIn(accessState) is null;

    /// <summary>Sets <see cref="IsLoggingIn"/> until <see cref="EndLogin"/>.</summary>
    public void BeginLogin() => Interlocked.Increment(ref _pendingLogins);

    public void EndLogin() => Interlocked.Decrement(ref _pendingLogins);

    /// <summary>Records that a native client has logged in. All its requests belong to this caller from now on.</summary>
    public void OnLogin(Caller caller)
    {
        _user = null;
        OnRequest(caller);
    }

    /// <summary>Records that a request has arrived with a token or a certificate, which may be invalid.</summary>
    /// <param name="caller">The request's caller.</param>
    /// <param name="mayLogIn">Whether a password may follow. If so, the connection stays provisional even if this caller gets no slot.</param>
    public void OnRequest(Caller caller, bool mayLogIn = false)
    {
        if (!_isProvisional && (_isShared || caller.ClaimedName == _user)) return;
        AccessState accessState = access.State;
        if (Owner.Of(caller, accessState).User is not { } user) return;
        if (Interlocked.Exchange(ref _user, user) is { } before && before != user) _isShared = true;
        MarkAuthenticated();
        deletedUsers.Start();
        if (!_isProvisional) return;
        bool hasPlace = TryFindSlot(caller, accessState);
        (_isRejected, _isProvisional) = (!hasPlace && !mayLogIn, !hasPlace);
    }

    private bool TryFindSlot(Caller caller, AccessState accessState)
    {
        if (slots.TryAdmit(socket)) return true;
        if (!caller.IsAdministratorIn(accessState)) return false;
        slots.OnAdministrator(socket);
        return true;
    }
}
