using DEngine.Simulation.Invariants;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Runs;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.LastingFaults;

/// <summary>
/// Checks progress while lasting faults are still in effect. As long as the members that they have not affected are a quorum, writes must succeed and each of
/// those members must apply them. Health is decided by what was injected, so a node cannot exempt itself by reporting a problem.
/// </summary>
/// <param name="world">The cluster.</param>
/// <param name="plan">The plan of the run.</param>
/// <param name="faults">The source of the lasting faults, which knows the affected members.</param>
/// <param name="limit">The longest time without progress.</param>
internal sealed class QuorumProgressChecker(SimulatedWorld world, RunPlan plan, MemberFaults faults, TimeSpan limit)
{
    private TimeSpan? _since;
    private long _requiredIndex;
    private bool _hasWritten;

    public bool IsQuorumHealthy => (plan.LastingFault & (LastingFault.FullDisks | LastingFault.MissingPages)) == 0
        && world.Members.IsQuorum(voter => IsHealthy(world.Nodes[(int)voter.Value - 1]));

    /// <summary>Checks progress. Call it after each write.</summary>
    /// <exception cref="ViolationException">The limit has passed without progress.</exception>
    public void OnWrite(bool isAcknowledged)
    {
        _hasWritten |= isAcknowledged;
        SimulatedNode? lagging = Array.Find(world.Nodes.ToArray(), node => IsHealthy(node) && !(node.Node?.AppliedIndex >= _requiredIndex));
        if (_since is null || !world.BackgroundFaults.AreOver || !IsQuorumHealthy || (_hasWritten && lagging is null))
        {
            (_since, _requiredIndex, _hasWritten) = (world.Queue.Now, world.States.LastIndex, false);
        }
        else if (world.Queue.Now - _since > limit)
        {
            string failure = _hasWritten ? $"{lagging!.Id} has not applied entry {_requiredIndex}" : "no write has succeeded";
            throw new ViolationException(
                $"OUT {failure} within {limit.TotalSeconds:F3} s, although a quorum is healthy during {plan.LastingFault}: {Phases.Describe(world)}");
        }
    }

    private bool IsHealthy(SimulatedNode node) => node.FinalState == FinalState.Whole && !faults.HasAffected(node);
}
