using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes;

/// <summary>Sends a node's frames. In production it uses bounded queues in front of sockets, and in the simulator it uses the event queue.</summary>
internal interface INetwork
{
    /// <summary>
    /// Sends one encoded frame, or drops it if the peer's queue is full or there is no connection. Raft retries the messages that matter. Never blocks.
    /// </summary>
    /// <param name="target">A peer.</param>
    /// <param name="frame">Copied before the call returns.</param>
    void Send(NodeId target, ReadOnlySpan<byte> frame);

    /// <summary>Sends a heartbeat or a heartbeat response, which may overtake frames that were sent earlier.</summary>
    void SendAhead(NodeId target, ReadOnlySpan<byte> frame) => Send(target, frame);

    /// <summary>Returns false if there is no connection to the peer, so that a frame for it would be dropped.</summary>
    bool IsConnected(NodeId peer) => true;

    /// <summary>
    /// Sets the directory stamp that applies to all frames sent from now on. A frame must never arrive under an earlier or a later stamp (Z6), because the
    /// receiver validates the frame by its stamp. It is called before the first frame, and then on each change.
    /// </summary>
    void SetDirectory(in DirectoryStamp stamp)
    {
    }

    /// <summary>
    /// Sets the peers that frames can be sent to from now on, and their addresses. It is called before the first frame, and then on each change.
    /// </summary>
    /// <param name="routes">The routes. The list may be kept, and is never modified.</param>
    void SetRoutes(IReadOnlyList<PeerRoute> routes)
    {
    }

    /// <summary>Returns the address in a peer's route at which it accepted the current connection, or null if there is no connection.</summary>
    string? ConnectedAt(NodeId peer) => null;
}

/// <summary>
/// Receives the results of the requests that were submitted to a node. It is called on the event loop, and must neither block nor call back into the node.
/// </summary>
internal interface IReplySink
{
    /// <summary>Reports the result of one attempt that was submitted with <see cref="Node.SubmitCommand"/>.</summary>
    /// <param name="token">The token that the submitter supplied.</param>
    /// <param name="status">The outcome of the attempt.</param>
    /// <param name="leader">The currently known leader.</param>
    /// <param name="reply">The state machine's reply; valid during the call only.</param>
    void OnCommandResult(ulong token, CommandStatus status, NodeId leader, ReadOnlySpan<byte> reply);

    /// <summary>Reports the result of an operation that was submitted with <see cref="Node.SubmitOperation"/>.</summary>
    void OnOperationResult(ulong token, OperationOutcome outcome, ReadOnlySpan<byte> reply);

    /// <summary>
    /// Reports whether a read that was submitted with <see cref="Node.SubmitRead"/> may now be served from this node's state machine. If it may, the state has
    /// been published at <paramref name="appliedIndex"/> or later.
    /// </summary>
    void OnReadResult(ulong token, ReadStatus status, long appliedIndex);
}

/// <summary>Receives a node's events. It is called on the event loop, and must not block.</summary>
internal interface INodeObserver
{
    /// <summary>Handles an event. Most events are rare, and none is raised for every command.</summary>
    void OnEvent(NodeEvent happened);
}
