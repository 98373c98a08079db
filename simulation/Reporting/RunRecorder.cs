using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Reporting;

/// <summary>
/// Observes a run without affecting it, and records the data for its report: a row for every event, every frame, and the changes of each node.
/// </summary>
internal sealed class RunRecorder : IWorldWatcher
{
    private readonly List<ReportRow> _rows = [];
    private readonly List<TrackedStep> _steps = [];
    private readonly NodeTrack[] _nodes;
    private int _arriving = -1;

    public RunRecorder(RunPlan plan)
    {
        Plan = plan;
        _nodes = new NodeTrack[plan.NodeCount];
        for (int i = 0; i < _nodes.Length; i++) _nodes[i] = new NodeTrack();
    }

    public RunPlan Plan { get; }

    public IReadOnlyList<ReportRow> Rows => _rows;

    public IReadOnlyList<TrackedStep> Steps => _steps;

    public IReadOnlyList<NodeTrack> Nodes => _nodes;

    public FrameTrack Frames { get; } = new();

    public OperationTrack Operations { get; } = new();

    public void OnStep(TimeSpan now, Step step)
    {
        // A client operation is recorded when it actually begins.
        if (step is OperationStep) return;
        _steps.Add(new TrackedStep(_rows.Count, step));
        Add(now, RowKind.Step, step is NodeStep ? step.Subject : -1, _steps.Count - 1);
    }

    public void OnSent(in SentFrame frame, ReadOnlySpan<byte> bytes) => Frames.Add(frame, bytes);

    public void OnArrived(TimeSpan now, long frame) => _arriving = (int)frame - 1;

    public void OnLost(TimeSpan now, long frame) => Add(now, RowKind.Lost, Frames.Frames[(int)frame - 1].Name.To, (int)frame - 1);

    public void OnNode(TimeSpan now, SimulatedNode node, EventKind happened)
    {
        switch (happened)
        {
            case EventKind.Fault:
                // This event belongs to the row that was just added for a step, or for the end of the safety phase.
                break;
            case EventKind.DeliverCorrupted:
                _rows[^1] = _rows[^1] with { Kind = RowKind.Damaged };
                break;
            default:
                Add(now, KindOf(happened), node.Position, happened == EventKind.Deliver ? _arriving : -1);
                break;
        }

        _arriving = -1;
        Frames.SetRow(_rows.Count - 1);
        _nodes[node.Position].Observe(_rows.Count - 1, now, node);
    }

    public void OnBegun(TimeSpan now, OperationStep operation) => Add(now, RowKind.Begun, -1, Operations.Begin(_rows.Count, operation));

    public void OnEnded(TimeSpan now, OperationStep operation, string outcome) =>
        Add(now, RowKind.Ended, -1, Operations.End(_rows.Count, operation, outcome));

    public void OnSettled(TimeSpan now) => Add(now, RowKind.Settled, -1, -1);

    /// <summary>Records the end of the run. A violation interrupts the last event, so the nodes' current states are attributed to the result row.</summary>
    public void Finish(TimeSpan now)
    {
        if (_arriving >= 0) Add(now, RowKind.Arrived, Frames.Frames[_arriving].Name.To, _arriving);
        _arriving = -1;
        Add(now, RowKind.Verdict, -1, -1);
        Frames.SetRow(_rows.Count - 1);
        foreach (NodeTrack track in _nodes)
        {
            if (track.Node is { } node) track.Observe(_rows.Count - 1, now, node);
        }
    }

    private void Add(TimeSpan now, RowKind kind, int node, int subject) => _rows.Add(new ReportRow(now, kind, node, subject));

    private static RowKind KindOf(EventKind happened) => happened switch
    {
        EventKind.Deliver => RowKind.Arrived,
        EventKind.DiskDone or EventKind.FlushDue or EventKind.LogScrub => RowKind.DiskDone,
        EventKind.Wake or EventKind.StopPoll or EventKind.Checked or EventKind.PeerResets or EventKind.ApplicationWakes
            or EventKind.DatabaseWorks => RowKind.Wake,
        EventKind.Pump => RowKind.Pass,
        EventKind.RequestArrives or EventKind.WireHandshake => RowKind.Request,
        EventKind.Restart => RowKind.Start,
        EventKind.SnapshotStep or EventKind.SnapshotResult or EventKind.SnapshotScrub or EventKind.ArchiveResponds => RowKind.Snapshot,
        EventKind.ClockHeals or EventKind.DiskSpaceRestored => RowKind.Mended,
        _ => throw new InvalidOperationException($"{happened} does not happen to a node"),
    };
}

/// <summary>An external step, and its row.</summary>
internal sealed record TrackedStep(int Row, Step Step);
