using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Greeting;

namespace DEngine.Network;

/// <summary>
/// Receives the connection events that are of interest to operators. It may be called on any thread, and must not block. It is never called per message.
/// </summary>
internal interface ITransportObserver
{
    /// <summary>Called when a connection to a peer has been established.</summary>
    void OnPeerConnected(NodeId peer, string address);

    /// <summary>
    /// Called when the connection to a peer is lost, or the peer cannot be reached. The peer is then redialed, and repeated failures are not reported again.
    /// </summary>
    void OnPeerLost(NodeId peer, string address, string reason);

    /// <summary>Called when an attempt to reach a peer has failed.</summary>
    void OnDialFailed(NodeId peer, string address, string reason)
    {
    }

    /// <summary>Called when a peer responds but rejects this node. It is called once for each response that differs from the previous one.</summary>
    void OnPeerRefuses(NodeId peer, string address, ServerHello answer);

    /// <summary>Called when a connection was closed because of what it sent. It is called at most once a minute for each source address.</summary>
    /// <param name="source">The source address.</param>
    /// <param name="reason">A description of what the connection sent.</param>
    /// <param name="more">The number of other connections from that address that were closed since the last call, for any reason.</param>
    void OnConnectionRefused(string source, string reason, int more);

    /// <summary>
    /// Called when a peer connects while a connection with the same node ID, but from another data directory or another incarnation of it, is still open.
    /// Either two processes are running with that ID, or the first one's machine went down without closing its connection. Both connections stay open. It is
    /// called at most once a minute for each peer.
    /// </summary>
    /// <param name="peer">The node ID.</param>
    /// <param name="source">Where the new connection comes from.</param>
    void OnPeerTwice(NodeId peer, string source);

    /// <summary>Called when a connection was closed by an unexpected exception on this side. The node and its other connections continue.</summary>
    void OnConnectionFailed(string source, Exception fault);

    /// <summary>
    /// Called when accepting a connection fails, the connection limit is reached, or client connections are closed to free memory. An accept failure is
    /// reported once until an accept succeeds. Each of the other causes is reported at most once a minute.
    /// </summary>
    void OnListenerTrouble(string reason);
}
