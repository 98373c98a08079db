using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;

namespace DEngine.Simulation.Nemesis;

/// <summary>
/// Decides which faults occur in a run, either at random or from a script. Every decision is identified by what it concerns, such as a link or a node,
/// and by its sequence number there.
/// </summary>
internal interface INemesis
{
    /// <summary>Returns what happens to a frame that is not dropped by a cut link.</summary>
    FrameFate FateOf(in FrameName frame);

    /// <summary>Returns the crash to inject in the pass that makes a node the leader of a term, or null if there is none.</summary>
    CrashNewLeaderStep? OnNewLeader(int node, long term);

    /// <summary>Called when a node reaches a critical event, such as its election or a commit, at which a fault may be injected.</summary>
    void OnMoment(Moment moment, int node);
}
