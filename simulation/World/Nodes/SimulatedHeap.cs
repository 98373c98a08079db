using DEngine.Core.Nodes.Machines;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;

namespace DEngine.Simulation.World.Nodes;

/// <summary>Reports to a node's state machines, as the host's heap monitor does, that the heap is nearly full in some periods while faults last.</summary>
internal sealed class SimulatedHeap(SimulatedWorld world, RunPlan plan, int position)
{
    private const double FullShare = 0.15;

    private readonly long _heapBytes = plan.Workload.Inputs.HeapBytes;
    private bool _isFull;

    private bool MayBeFull => !world.IsSettled && world.Nodes[position].FinalState == FinalState.Whole;

    public void BeforePass(MachineManager machines)
    {
        long period = world.Queue.Now.Ticks / (2 * plan.Node.Raft.ElectionTimeoutMax.Ticks);
        bool wasFull = _isFull;
        _isFull = MayBeFull && new RandomStreams(plan.Seed).Of(Concern.FullHeap, position, period).Chance(FullShare);
        if (_isFull && !wasFull) machines.MeasureSmallStates(_heapBytes);
        machines.FullHeapBytes = machines.MayHaveLargeState(_heapBytes) && _isFull ? _heapBytes : 0;
    }
}
