using System.ComponentModel;
using DEngine.Core.Nodes;
using DEngine.Core.Persistence;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Stopping;

/// <summary>
/// Stops a node in the order that costs clients least: what is under way is finished, leadership is handed over, the disk is waited for. Each part has a limit,
/// so that a stop always ends. The caller refuses new work from the beginning, and ends the log's work (<see cref="LogWork.BeginStop"/>) when this is over.
/// Called between passes of the node.
/// </summary>
/// <param name="node">Which.</param>
/// <param name="limits">How long each part may take.</param>
/// <param name="view">The world around it.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class StopSequence(Node node, StopLimits limits, IStopView view)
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

    /// <summary>Does what is due. Call it again and again, every few milliseconds.</summary>
    /// <returns>It is over: nothing of the node is needed any more but its log's work.</returns>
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
        // Until the successor has been heard of, not only until this node no longer leads: its vote may be the one that is needed. A successor that stops as
        // well is not waited for.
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
