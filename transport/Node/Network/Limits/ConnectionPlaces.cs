using System.Collections.Concurrent;
using System.Net.Sockets;
using DEngine.Protocol.Primitives;

namespace DEngine.Network.Limits;

/// <summary>
/// Every connection to a node's port has a place, for each takes a descriptor, and the log needs some too (S3). When the clients' places are taken, a new
/// connection has a moment to show that it is a node's or a health check. Any thread.
/// </summary>
/// <param name="clientsMax">For clients, HTTP included.</param>
/// <param name="spare">For health checks, and as many for nodes that are no members; twice as many for connections that have not said what they are.</param>
internal sealed class ConnectionPlaces(int clientsMax, int spare)
{
    /// <summary>Two connections each of a member, of its life before, and of a copy of it.</summary>
    private const int OfMember = 6;

    private readonly Places _clients = new(clientsMax);
    private readonly Places _undecided = new(2 * spare);
    private readonly Places _checks = new(spare);
    private readonly Places _guests = new(spare);
    private readonly ConcurrentDictionary<NodeId, Places> _members = new();

    /// <summary>Whether a connection lacks a login that is required. It keeps a client's place only until another connection needs that.</summary>
    public Func<Socket, bool> IsStranger { get; init; } = static _ => false;

    /// <summary>How long a connection is left alone to log in.</summary>
    public TimeSpan LoginTime { get; init; } = TimeSpan.FromSeconds(3);

    public int Clients => _clients.Count;

    /// <summary>A connection has been accepted. False: it may not stay as a client.</summary>
    public bool Take(Socket socket)
    {
        if (_clients.TryTake(socket) || _clients.TryReplace(socket, LoginTime, IsStranger)) return true;
        _undecided.Take(socket);
        return false;
    }

    /// <summary>False: it was closed meanwhile.</summary>
    public Task<bool> OnHealthCheckAsync(Socket socket) => _checks.TakeFromAsync(_undecided, socket);

    /// <summary>A node that is no member may be about to join. It keeps a client's place if it has one.</summary>
    public void OnGuest(Socket socket)
    {
        if (_undecided.GiveBack(socket)) _guests.Take(socket);
    }

    public void OnMember(Socket socket, NodeId member)
    {
        if (_clients.GiveBack(socket) || _undecided.GiveBack(socket)) _members.GetOrAdd(member, static _ => new Places(OfMember)).Take(socket);
    }
}
