using DEngine.Simulation.Runs;
using DEngine.Simulation.World;

namespace DEngine.Simulation.Machines.Outages;

/// <summary>
/// Checks that once the external system is available again, two services clear their backlog without an operator, while timers and callers stay active (U14).
/// </summary>
internal static class BacklogDrainChecker
{
    /// <summary>Waits until each service has applied the parcels (numbered events) that the other has emitted so far.</summary>
    /// <param name="world">The simulated world, whose faults have ended.</param>
    /// <param name="timeout">The time allowed for each parcel.</param>
    /// <returns>A description of the remaining backlog, or an empty string if it was cleared or the run does not have two services.</returns>
    public static string FindBacklog(SimulatedWorld world, TimeSpan timeout)
    {
        if (world.Machine!.Own.CreatePartner is null) return "";
        RelayService.Tally[]? initialTallies = null;
        long missing = long.MaxValue;
        bool HasMoved()
        {
            if (world.LeaderOr(-1) is not (>= 0 and var leader) || RelayHost.PairOf(world.Nodes[leader]) is not { } pair) return false;
            RelayService.Tally[] now = Array.ConvertAll(pair, RelayHost.TallyOf);
            initialTallies ??= now;
            long before = missing;
            missing = Math.Min(missing, Math.Max(0, initialTallies[0].Sent - now[1].Taken) + Math.Max(0, initialTallies[1].Sent - now[0].Taken));
            return missing < before;
        }

        while (missing > 0)
        {
            if (!world.RunUntil(world.Queue.Now + timeout, HasMoved))
                return $"LIVE two services do not drain their backlog (U14): [{string.Join<RelayService.Tally>(", ", initialTallies ?? [])}]: "
                    + $"{Phases.Describe(world)}";
        }

        return "";
    }
}
