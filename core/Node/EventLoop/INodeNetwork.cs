using DEngine.Core.Nodes;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.EventLoop;

/// <summary>A network that sends frames with one write for each peer and pass.</summary>
internal interface INodeNetwork : INetwork
{
    /// <summary>Allows everything that was sent in this pass to go out. Call it only on the event loop. It does not block.</summary>
    void Flush();

    /// <summary>Returns the incarnation of the peer that responded when its address was last probed, or none if nothing responded. Thread-safe.</summary>
    Incarnation AnsweringAt(NodeId peer);
}
