using System.Collections.Concurrent;
using System.Net.Sockets;
using DEngine.Protocol.Primitives;

namespace DEngine.Network.Limits;

/// <summary>
/// Assigns a slot to every connection to a node's port, because each uses a file descriptor, and the log needs some too (S3). When all client slots are in use,
/// a new connection waits in a spare slot until it shows that it is from a node, is a health check, or belongs to an owner for which another owner's connection
/// is evicted. Thread-safe.
/// </summary>
/// <param name="clientsMax">The number of slots for clients, including HTTP.</param>
/// <param name="spare">
/// The number of slots for health checks, and also for non-member nodes. Administrators and connections that have not identified themselves together get twice
/// as many.
/// </param>
/// <param name="ownerOf">Returns a connection's owner, which changes when the connection authenticates.</param>
/// <param name="isLoggingIn">Returns whether a connection is waiting while its password is verified.</param>
/// <param name="useOf">Returns a connection's activity, which decides which of an owner's connections is evicted.</param>
/// <param name="hasMemoryFor">Returns whether the heap has enough memory for this many client connections. If it is null, the heap always has enough.</param>
internal sealed class PortConnectionSlots(
    int clientsMax, int spare, Func<Socket, Owner> ownerOf, Func<Socket, bool>? isLoggingIn = null, Func<Socket, ConnectionUse?>? useOf = null,
    Func<int, bool>? hasMemoryFor = null)
{
    /// <summary>The message for a client that gets no slot.</summary>
    public const string RejectionMessage = "This node has reached its connection limit (raft.limits.max_connections, the memory budget, ulimit -n), "
        + "and no other client has significantly more connections than this one. Close unused connections, or use another node.";

    /// <summary>The number of slots for each member: two each for the member, its previous incarnation, and a copy of it.</summary>
    private const int SlotsPerMember = 6;

    private readonly ConnectionSlots _clients = new(clientsMax, ownerOf, socket => useOf?.Invoke(socket)?.Rank ?? default) { HasMemoryFor = hasMemoryFor };
    private readonly ConnectionSlots _undecided = new(
        (2 * spare) - (spare / 2), ownerOf, socket => (isLoggingIn?.Invoke(socket) == true ? ConnectionWork.Request : ConnectionWork.None, 0));

    private readonly ConnectionSlots _administrators = new(Math.Max(1, spare / 2), ownerOf, socket => useOf?.Invoke(socket)?.Rank ?? default);
    private readonly ConnectionSlots _checks = new(spare);
    private readonly ConnectionSlots _nonMembers = new(spare);
    private readonly ConcurrentDictionary<NodeId, ConnectionSlots> _members = new();

    /// <summary>
    /// Returns whether a connection is unauthenticated although authentication is required. Such a connection keeps a client slot only until another connection
    /// needs it.
    /// </summary>
    public Func<Socket, bool> IsUnauthenticated { get; init; } = static _ => false;

    /// <summary>How long a connection has to authenticate before it may be evicted for being unauthenticated.</summary>
    public TimeSpan AuthenticationGracePeriod { get; init; } = TimeSpan.FromSeconds(3);

    public int Clients => _clients.Count;

    public Socket[] ClientSockets => _clients.Sockets;

    /// <summary>Assigns a slot to a connection that has been accepted. Returns false if it got only a spare slot.</summary>
    public bool Take(Socket socket)
    {
        if (_clients.TryTake(socket) || _clients.TryReplace(socket, AuthenticationGracePeriod, IsUnauthenticated)) return true;
        _undecided.Take(socket);
        return false;
    }

    /// <summary>
    /// Moves a connection whose owner is now known from a spare slot to a client slot. Returns false if no connection can be evicted for it, in which case it
    /// stays where it is.
    /// </summary>
    public bool TryAdmit(Socket socket)
    {
        if (socket.SafeHandle.IsClosed) return false;
        if (!_clients.TryTake(socket) && !_clients.TryReplace(socket, AuthenticationGracePeriod, IsUnauthenticated) && !_clients.TryTakeFromLargest(socket))
            return false;
        _undecided.Release(socket);
        return true;
    }

    /// <summary>
    /// Moves an administrator's connection from a spare slot to a reserved one, from which only another administrator's connection can evict it.
    /// </summary>
    public void OnAdministrator(Socket socket)
    {
        if (_undecided.Release(socket)) _administrators.Take(socket);
    }

    /// <inheritdoc cref="ConnectionSlots.HasLargerOwner"/>
    public bool HasLargerOwner(Socket socket) => _clients.HasLargerOwner(socket);

    /// <inheritdoc cref="ConnectionSlots.TryEvict"/>
    public bool TryEvictClient() => _clients.TryEvict();

    /// <summary>Closes the client connections of the owners that match a predicate.</summary>
    public void Close(Func<Owner, bool> isClosed)
    {
        foreach (Socket socket in _undecided.Sockets.Concat(_administrators.Sockets).Concat(_clients.Sockets).Where(socket => isClosed(ownerOf(socket))))
            Eviction.Close(socket);
    }

    /// <summary>Moves a connection to a health check slot. Returns false if it has been closed in the meantime.</summary>
    public Task<bool> OnHealthCheckAsync(Socket socket) => _checks.TakeFromAsync(_undecided, socket);

    /// <summary>Gives a slot to a non-member node, which may be about to join. If it already has a client slot, it keeps that one.</summary>
    public void OnNonMember(Socket socket)
    {
        if (_undecided.Release(socket)) _nonMembers.Take(socket);
    }

    public void OnMember(Socket socket, NodeId member)
    {
        if (_clients.Release(socket) || _undecided.Release(socket)) _members.GetOrAdd(member, static _ => new ConnectionSlots(SlotsPerMember)).Take(socket);
    }
}
