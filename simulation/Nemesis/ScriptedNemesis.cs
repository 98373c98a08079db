using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios;
using DEngine.Simulation.Scenarios.Steps;

namespace DEngine.Simulation.Nemesis;

/// <summary>Injects only the faults that a script specifies. The script's timed steps are performed by the caller that drives the simulation.</summary>
internal sealed class ScriptedNemesis(RunScript script) : INemesis
{
    public FrameFate FateOf(in FrameName frame) => script.Fates.GetValueOrDefault(frame);

    public CrashNewLeaderStep? OnNewLeader(int node, long term)
    {
        foreach (CrashNewLeaderStep step in script.NewLeaders)
        {
            if (step.Node == node && step.Term == term) return step;
        }

        return null;
    }

    public void OnMoment(Moment moment, int node)
    {
        // Nothing to do: a fault that a random run injected in response to such an event is an ordinary timed step of the script.
    }
}
