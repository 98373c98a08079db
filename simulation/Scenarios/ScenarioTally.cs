using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Scenarios;

/// <summary>
/// Collects the counts that conditions use: frames by link and kind, and new leaders. It also records evidence that a line has had an effect.
/// </summary>
/// <param name="next">An optional watcher to which all notifications are forwarded.</param>
internal sealed class ScenarioTally(IWorldWatcher? next) : IWorldWatcher
{
    private readonly Dictionary<(Link Link, MessageKind Kind), long> _sent = [];
    private long _latestTerm;

    /// <summary>Leaders elected since counting began.</summary>
    public long NewLeaders { get; private set; }

    /// <summary>The id of the frame that was sent last.</summary>
    public long LastFrame { get; private set; }

    /// <summary>The time at which each frame, or a duplicate of it, last reached a running node. Keyed by frame id.</summary>
    public Dictionary<long, TimeSpan> ArrivedAt { get; } = [];

    /// <summary>The time at which each operation began.</summary>
    public Dictionary<OperationStep, TimeSpan> BegunAt { get; } = new(ReferenceEqualityComparer.Instance);

    /// <summary>Returns the number of frames of a kind that were sent on a link since counting began.</summary>
    public long SentOn(Link link, MessageKind kind) => _sent.GetValueOrDefault((link, kind));

    /// <summary>Resets the counts of frames and new leaders.</summary>
    public void Reset()
    {
        _sent.Clear();
        NewLeaders = 0;
    }

    public void OnStep(TimeSpan now, Step step) => next?.OnStep(now, step);

    public void OnSent(in SentFrame frame, ReadOnlySpan<byte> bytes)
    {
        var name = (new Link(frame.Name.From, frame.Name.To), (MessageKind)bytes[FrameFormat.HeaderBytes]);
        _sent[name] = _sent.GetValueOrDefault(name) + 1;
        LastFrame = frame.Id;
        next?.OnSent(frame, bytes);
    }

    public void OnArrived(TimeSpan now, long frame)
    {
        ArrivedAt[frame] = now;
        next?.OnArrived(now, frame);
    }

    public void OnLost(TimeSpan now, long frame) => next?.OnLost(now, frame);

    public void OnNode(TimeSpan now, SimulatedNode node, EventKind happened)
    {
        // Do not count a leader that late votes elected for an older term, because it has no followers.
        if (node.IsLeader && node.Node!.Raft.Term > _latestTerm)
        {
            _latestTerm = node.Node.Raft.Term;
            NewLeaders++;
        }

        next?.OnNode(now, node, happened);
    }

    public void OnBegun(TimeSpan now, OperationStep operation)
    {
        BegunAt[operation] = now;
        next?.OnBegun(now, operation);
    }

    public void OnEnded(TimeSpan now, OperationStep operation, string outcome) => next?.OnEnded(now, operation, outcome);

    public void OnSettled(TimeSpan now) => next?.OnSettled(now);
}
