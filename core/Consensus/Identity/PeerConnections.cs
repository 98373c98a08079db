using System.ComponentModel;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Identity;

/// <summary>
/// Which connections of a peer stay open when it greets again. A peer has one connection to send on: when its directory dials again, in the same life or in the
/// next, the connection before is over, whether this side has noticed or not. Another directory, or a life that does not follow, is a second process with the
/// same number, or what is left of a machine that is gone. It closes nothing: frames are judged one by one, whichever connection they come by (Z4). Not for
/// two threads at once.
/// </summary>
/// <typeparam name="TConnection">What the caller calls a connection.</typeparam>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class PeerConnections<TConnection>
    where TConnection : class
{
    private readonly Dictionary<NodeId, List<Open>> _peers = [];

    /// <summary>A peer has greeted, and may send.</summary>
    /// <param name="peer">Its number.</param>
    /// <param name="said">What it says of its directory.</param>
    /// <param name="connection">The new connection.</param>
    /// <param name="over">Connections that are over by it are added here; they are forgotten already.</param>
    /// <returns>False when a connection of another directory, or of another life, stays open beside it.</returns>
    public bool Add(NodeId peer, in DirectoryStamp said, TConnection connection, ICollection<TConnection> over)
    {
        ArgumentNullException.ThrowIfNull(over);
        if (!_peers.TryGetValue(peer, out List<Open>? open)) _peers.Add(peer, open = []);
        for (int i = open.Count - 1; i >= 0; i--)
        {
            if (open[i].Said.Directory != said.Directory || !said.Continues(open[i].Said.Incarnation)) continue;
            over.Add(open[i].Connection);
            open.RemoveAt(i);
        }

        open.Add(new Open(said, connection));
        return open.Count == 1;
    }

    /// <summary>A connection has ended, by itself or because it was over.</summary>
    public void Remove(NodeId peer, TConnection connection)
    {
        if (!_peers.TryGetValue(peer, out List<Open>? open)) return;
        open.RemoveAll(other => other.Connection == connection);
        if (open.Count == 0) _peers.Remove(peer);
    }

    private readonly record struct Open(DirectoryStamp Said, TConnection Connection);
}
