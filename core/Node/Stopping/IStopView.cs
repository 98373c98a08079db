using DEngine.Protocol.Primitives;

namespace DEngine.Core.Stopping;

/// <summary>Provides the information that a stop sequence needs from the node's host.</summary>
internal interface IStopView
{
    /// <summary>Whether every accepted request has received its response.</summary>
    bool IsIdle { get; }

    /// <summary>Returns true if the connection to a peer is up. The connection detects an unreachable peer long before the protocol does.</summary>
    bool IsConnected(NodeId peer);
}
