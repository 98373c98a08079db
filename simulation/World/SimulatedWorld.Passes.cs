using DEngine.Core.Nodes;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Checking.Histories;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.Reporting;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.World;

/// <summary>The events that happen while one node is in the middle of a pass.</summary>
internal sealed partial class SimulatedWorld
{
    private readonly List<SimulationEvent> _meanwhile = [];
    private SimulatedNode? _busy;
    private TimeSpan _end;

    public PassChecker Passes { get; }

    public RoundChecker Rounds { get; }

    /// <summary>
    /// Runs the rest of the world while a node is stalled in the middle of a pass. The other nodes receive what it has already sent, and clients may see the
    /// results before the pass resumes. Events for the stalled node wait for the end of the pass. The stall ends early when the simulator is due to choose
    /// or perform a fault or a client operation, because those happen only between passes.
    /// </summary>
    private void RunDuringPass(SimulatedNode busy, ThreadReadStep read)
    {
        // The checker must learn what this pass has committed before other nodes act on it.
        busy.Truth.Home.Checker.Check(busy.Position, busy.Node!);
        if (_busy is not null) return;
        _busy = busy;
        Watcher?.OnNode(Queue.Now, busy, EventKind.Pump);
        TimeSpan began = Queue.Now;
        TimeSpan end = began + read.Stall < _end ? began + read.Stall : _end;
        SimulationEvent next;
        while (Queue.TryPeek(end, out next) && (next.Node == busy.Position || MayHappenDuringPass(next)) && Queue.TryNext(end, out next))
        {
            if (next.Node == busy.Position) _meanwhile.Add(next);
            else Process(next);
        }

        if (next.IsDecision) Recording?.EndBeforeDecision(read, Queue.NextAt - began);
        foreach (SimulationEvent waiting in _meanwhile) Queue.At(Queue.Now, waiting);
        _meanwhile.Clear();
        _busy = null;
    }

    /// <summary>Reads from a node on a caller's thread, if the read gate admits the read. The gate is checked first, and the value is read afterward.</summary>
    public void ReadOnThread(SimulatedNode node, ThreadReadStep read)
    {
        node.ReachedReads.Add(read);
        if (read.Point != PassPoint.Rest) RunDuringPass(node, read);
        Node running = node.Node!;
        SimulatedWorld home = node.Truth.Home;
        home.Checker.Check(node.Position, running);
        if (!node.ReadThroughGate(read)) return;

        // If the node's state has diverged and that is not detected yet, the read is not checked, because its value is expected to be wrong.
        if (node.HasDiverged) return;
        DivergenceChecker.OnServed(node, running);
        KeyValueView view = node.View();
        home.Reads.OnShown(node.Branch, running, node.Position, promised: 0, view);
        ReadConsistencyChecker.CheckValue(node.Branch, node.Id, read.Key, view);
        if (read.Consistency == ReadConsistency.Eventual) return;
        Directories.OnServed(node);
        LogPosition source = node.Branch.PositionAt(view.AppliedIndex);
        Reads.CheckFreshness($"a lease read of {read.Key} on a thread of {node.Id}", Reads.Acknowledged, source);
        int process = OperationTrack.ThreadProcessMax - node.Position;
        History.InvokeRead(process, read.Key, Queue.Now);
        Histories.BeforeResponse(process, source);
        History.Ok(process, Queue.Now, HistoryValue.From(node.ValueOf(read.Key)));
    }

    private static bool MayHappenDuringPass(in SimulationEvent next) =>
        next is { IsDecision: false, Node: >= 0 } or { Kind: EventKind.ResponseArrives or EventKind.ClientWake };
}
