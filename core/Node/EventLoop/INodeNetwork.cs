using System.ComponentModel;
using DEngine.Core.Nodes;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.EventLoop;

/// <summary>Frames leave in one write per peer and pass.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface INodeNetwork : INetwork
{
    /// <summary>Ends a pass: whatever was sent in it may leave now. Loop thread; does not block.</summary>
    void Flush();

    /// <summary>The life of its directory in which a peer has answered when its address was last asked; none: nothing did. Any thread.</summary>
    Incarnation AnsweringAt(NodeId peer);
}
