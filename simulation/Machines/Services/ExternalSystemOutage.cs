using DEngine.Protocol.Primitives;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.World;

namespace DEngine.Simulation.Machines.Services;

/// <summary>
/// The period of a run in which the external system is unavailable. It ends at the latest when the faults end, and a restored cluster has no outage.
/// </summary>
internal readonly record struct ExternalSystemOutage(TimeSpan From, TimeSpan Until)
{
    /// <param name="plan">The plan of the run.</param>
    /// <param name="chance">The probability that the run has an outage at all.</param>
    public static ExternalSystemOutage Generate(RunPlan plan, double chance)
    {
        DeterministicRandom random = new RandomStreams(plan.Seed).Of(Concern.Outside);

        // Faults last 30 to 120 election timeouts. A scenario does not specify that duration, and must still have the same outage.
        TimeSpan timeout = plan.Node.Raft.ElectionTimeoutMin, from = timeout * random.Between(5, 20);
        return random.Chance(chance) ? new(from, from + (timeout * random.Between(20, 70))) : default;
    }

    public bool IsOn(SimulatedWorld world) => !world.IsSettled && !world.Machine!.IsRestored && From <= world.Queue.Now && world.Queue.Now < Until;
}
