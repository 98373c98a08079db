using DEngine.Simulation.Plans;
using DEngine.Simulation.World;

namespace DEngine.Simulation.Runs;

/// <summary>The time by which a cluster without faults must have done what it owes. Checkers say what is pending, and only this class waits for it.</summary>
/// <param name="world">A cluster whose faults have ended.</param>
/// <param name="plan">The plan of the run.</param>
/// <param name="limit">The time allowed, if it is not the usual one.</param>
internal sealed class RecoveryDeadline(SimulatedWorld world, RunPlan plan, TimeSpan? limit = null)
{
    private readonly TimeSpan _start = world.Queue.Now;

    public TimeSpan Limit { get; } = limit ?? ((plan.Node.Raft.ElectionTimeoutMax * 1000) + TimeSpan.FromMinutes(2) + plan.Faults.DurationMax);

    /// <summary>Runs the cluster until nothing is pending.</summary>
    /// <param name="findPending">Returns a checker's tag and what has yet to happen, or null.</param>
    /// <exception cref="StuckException">The deadline has passed.</exception>
    public void Await(Func<string?> findPending)
    {
        while (findPending() is { } pending)
        {
            if (world.Queue.Now - _start > Limit) throw new StuckException($"{pending}, after {Limit.TotalSeconds:F3} s: {Phases.Describe(world)}");

            // On slow disks, the cluster may be at rest only for an instant.
            TimeSpan next = world.Queue.Now + (plan.Node.Raft.ElectionTimeoutMin / 2);
            if (!world.RunUntil(next, IsAtRest() ? null : IsAtRest)) world.AdvanceTo(next);
        }
    }

    private bool IsAtRest() => world.LeaderOr(-1) >= 0 && Settlement.AtRest(world);
}
