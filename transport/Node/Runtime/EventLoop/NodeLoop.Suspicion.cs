using DEngine.Protocol.Primitives;

namespace DEngine.Runtime.EventLoop;

internal sealed partial class NodeLoop
{
    /// <summary>
    /// Reports that a connection from a peer has ended, so the peer's process may be gone. Call it from any thread, after the connection's last frames have
    /// been posted.
    /// </summary>
    internal void PostSuspicion(NodeId peer) => _body.PostSuspicion(peer);
}
