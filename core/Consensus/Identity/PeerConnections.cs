using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Identity;

/// <summary>
/// Decides which of a peer's connections stay open after a new handshake. A peer sends on one connection. When the same data directory connects again, in the
/// same incarnation or the next, the previous connection is obsolete, whether or not this side has noticed. A connection from another directory, or from an
/// incarnation that is not a successor, indicates a second process with the same node id, or is left over from a machine that is gone. Such a connection closes
/// no other, because each frame is validated individually, whichever connection it arrives on (Z4). Not thread-safe.
/// </summary>
/// <typeparam name="TConnection">The type with which the caller represents a connection.</typeparam>
internal sealed class PeerConnections<TConnection>
    where TConnection : class
{
    private readonly Dictionary<NodeId, List<Open>> _peers = [];

    /// <summary>Registers a connection on which a peer has completed the handshake and may now send.</summary>
    /// <param name="peer">The peer's node id.</param>
    /// <param name="said">The directory stamp that the peer has reported.</param>
    /// <param name="connection">The new connection.</param>
    /// <param name="over">Receives the connections that the new one makes obsolete. They are no longer tracked.</param>
    /// <returns>False if a connection from another data directory or another incarnation stays open in addition to the new one.</returns>
    public bool Add(NodeId peer, in DirectoryStamp said, TConnection connection, ICollection<TConnection> over)
    {
        ArgumentNullException.ThrowIfNull(over);
        if (!_peers.TryGetValue(peer, out List<Open>? open)) _peers.Add(peer, open = []);
        for (int i = open.Count - 1; i >= 0; i--)
        {
            if (open[i].Stamp.Directory != said.Directory || !said.Continues(open[i].Stamp.Incarnation)) continue;
            over.Add(open[i].Connection);
            open.RemoveAt(i);
        }

        open.Add(new Open(said, connection));
        return open.Count == 1;
    }

    /// <summary>Stops tracking a connection that has ended, either by itself or because it was obsolete.</summary>
    public void Remove(NodeId peer, TConnection connection)
    {
        if (!_peers.TryGetValue(peer, out List<Open>? open)) return;
        open.RemoveAll(other => other.Connection == connection);
        if (open.Count == 0) _peers.Remove(peer);
    }

    private readonly record struct Open(DirectoryStamp Stamp, TConnection Connection);
}
