using DEngine.Core.Nodes;
using DEngine.Core.Persistence;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Stopping;

/// <summary>
/// Stops a node in the order that affects clients least: it finishes the requests in progress, transfers leadership, and waits for the disk. Each stage has a
/// time limit, so a stop always ends. The caller rejects new work from the beginning, and stops the log's work (<see cref="LogWork.BeginStop"/>) when the
/// sequence is complete. Call it between the node's passes.
/// </summary>
/// <param name="node">The node to stop.</param>
/// <param name="limits">How long each part may take.</param>
/// <param name="view">The information from the node's host.</param>
internal sealed class StopSequence(Node node, StopLimits limits, IStopView view)
{
    private Stage _stage;
    private TimeSpan _deadline;
    private NodeId _successor;

    private enum Stage
    {
        New,
        Draining,
        HandingOver,
        WaitingForDisk,
        Over,
    }

    /// <summary>Advances the sequence as far as possible. Call it repeatedly, every few milliseconds.</summary>
    /// <returns>True if the sequence is complete, so that only the log's work is still needed.</returns>
    public bool Step(TimeSpan now)
    {
        while (_stage != Stage.Over && IsDone(now)) Advance(now);
        return _stage == Stage.Over;
    }

    /// <summary>Returns the best successor among the connected voters, or none if there is no such voter or this node does not lead.</summary>
    public static NodeId BestSuccessor(Node node, IStopView view) => node.Raft.FindSuccessor(view.IsConnected);

    private bool IsDone(TimeSpan now) => _stage == Stage.New || now >= _deadline || _stage switch
    {
        Stage.Draining => view.IsIdle,
        // Wait until a successor is known, not only until this node has stepped down, because the successor may need this node's vote. Do not wait for a
        // successor that is stopping too.
        Stage.HandingOver => (!node.Raft.IsLeader && !node.Raft.Leader.IsNone) || !view.IsConnected(_successor),
        _ => node.Raft.DurableTicket == node.Raft.LastTicket,
    };

    private void Advance(TimeSpan now)
    {
        _stage++;
        switch (_stage)
        {
            case Stage.Draining:
                _deadline = now + limits.Drain;
                break;
            case Stage.HandingOver:
                node.BeginStopping(now);
                _deadline = BeginHandOver(now) ? now + limits.HandOver : now;
                break;
            case Stage.WaitingForDisk:
                _deadline = now + limits.Disk;
                break;
            default:
                break;
        }
    }

    private bool BeginHandOver(TimeSpan now)
    {
        _successor = BestSuccessor(node, view);
        return !_successor.IsNone && node.TransferLeadership(_successor, now);
    }
}
