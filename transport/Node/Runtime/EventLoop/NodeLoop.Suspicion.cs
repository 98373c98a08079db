using DEngine.Protocol.Primitives;

namespace DEngine.Runtime.EventLoop;

public sealed partial class NodeLoop
{
    /// <summary>A connection from a peer has ended, so its process may be gone. Any thread, after the last frames of that connection were posted.</summary>
    internal void PostSuspicion(NodeId peer) => _body.PostSuspicion(peer);
}
