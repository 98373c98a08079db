using System.ComponentModel;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Greeting;

namespace DEngine.Network;

/// <summary>Told what people want to know about connections. Any thread; must not block. Never called per message.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface ITransportObserver
{
    /// <summary>The way to a peer is open.</summary>
    void OnPeerConnected(NodeId peer, string address);

    /// <summary>The way to a peer is closed; it is dialled again. Once, however often that fails.</summary>
    void OnPeerLost(NodeId peer, string address, string reason);

    /// <summary>One attempt to reach a peer has failed.</summary>
    void OnDialFailed(NodeId peer, string address, string reason)
    {
    }

    /// <summary>A peer answers and does not want this node. Once for each answer that differs from the one before.</summary>
    void OnPeerRefuses(NodeId peer, string address, ServerHello answer);

    /// <summary>A connection was closed for what came over it. Once a minute for each source address.</summary>
    /// <param name="source">The address.</param>
    /// <param name="reason">What came.</param>
    /// <param name="more">How many from there were closed since the last call, whatever for.</param>
    void OnConnectionRefused(string source, string reason, int more);

    /// <summary>
    /// A peer has connected, and a connection of the same number, from another data directory or another life of it, is still open: two processes run with that
    /// number, or the machine of the first is gone without a word. Both stay open. Once a minute for each peer.
    /// </summary>
    /// <param name="peer">The number.</param>
    /// <param name="source">Where the new connection comes from.</param>
    void OnPeerTwice(NodeId peer, string source);

    /// <summary>A connection was closed by an unexpected exception on this side. The other connections, and the node, go on.</summary>
    void OnConnectionFailed(string source, Exception fault);

    /// <summary>New connections cannot be taken at the moment. Once a minute, or until they can again.</summary>
    void OnListenerTrouble(string reason);
}
