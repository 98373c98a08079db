using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;

namespace DEngine.Simulation.Nemesis;

/// <summary>Decides which faults occur in a run, either at random (the swarm) or from a script. Every decision is keyed by its subject and ordinal.</summary>
internal interface INemesis
{
    /// <summary>Returns what happens to a frame that is not dropped by a cut link.</summary>
    FrameFate FateOf(in FrameName frame);

    /// <summary>Returns the crash to inject in the pass that makes a node the leader of a term, or null if there is none.</summary>
    CrashNewLeaderStep? OnNewLeader(int node, long term);

    /// <summary>Called when a node reaches a moment at which a fault may be injected.</summary>
    void OnMoment(Moment moment, int node);
}
