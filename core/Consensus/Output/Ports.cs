using System.ComponentModel;
using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes;

/// <summary>How frames leave a node. In production bounded queues in front of sockets; in the simulator the event queue.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface INetwork
{
    /// <summary>
    /// Sends one encoded frame, or drops it when the peer's queue is full or there is no connection: Raft repeats what matters. Never blocks.
    /// </summary>
    /// <param name="target">A peer.</param>
    /// <param name="frame">Copied before the call returns.</param>
    void Send(NodeId target, ReadOnlySpan<byte> frame);

    /// <summary>The same for a heartbeat or its answer, which overtakes what was sent before.</summary>
    void SendAhead(NodeId target, ReadOnlySpan<byte> frame) => Send(target, frame);

    /// <summary>False: there is no connection, so a frame for this peer would be dropped.</summary>
    bool IsConnected(NodeId peer) => true;

    /// <summary>
    /// What this node says of its directory with every frame from the next one on. No frame may arrive under what was said before or is said later (Z6): the
    /// receiver judges by it. Comes before the first frame, and then with each change.
    /// </summary>
    void SetDirectory(in DirectoryStamp stamp)
    {
    }

    /// <summary>The peers that frames can be sent to from now on, and where. Comes before the first frame, and then with each change.</summary>
    /// <param name="routes">Kept; never changed.</param>
    void SetRoutes(IReadOnlyList<PeerRoute> routes)
    {
    }

    /// <summary>The address of its route at which a peer has taken the present connection; null: there is none.</summary>
    string? ConnectedAt(NodeId peer) => null;
}

/// <summary>Where a node leaves answers. Called on the loop; must not block and must not call back into the node.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IReplySink
{
    /// <summary>What became of one attempt submitted with <see cref="Node.SubmitCommand"/>.</summary>
    /// <param name="token">The submitter's.</param>
    /// <param name="status">What became of it.</param>
    /// <param name="leader">The leader as now known.</param>
    /// <param name="reply">The state machine's reply; valid during the call only.</param>
    void OnCommandResult(ulong token, CommandStatus status, NodeId leader, ReadOnlySpan<byte> reply);

    /// <summary>What became of an operation submitted with <see cref="Node.SubmitOperation"/>.</summary>
    void OnOperationResult(ulong token, OperationOutcome outcome, ReadOnlySpan<byte> reply);

    /// <summary>
    /// A read submitted with <see cref="Node.SubmitRead"/> may be served from this node's state machine now, which has been published at
    /// <paramref name="appliedIndex"/> or later; or not at all.
    /// </summary>
    void OnReadResult(ulong token, ReadStatus status, long appliedIndex);
}

/// <summary>Told what happens at a node. Called on the loop; must not block.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface INodeObserver
{
    /// <summary>Something has happened. Most events are rare; none comes with every command.</summary>
    void OnEvent(NodeEvent happened);
}
