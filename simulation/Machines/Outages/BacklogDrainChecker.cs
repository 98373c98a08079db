using DEngine.Simulation.Runs;
using DEngine.Simulation.World;

namespace DEngine.Simulation.Machines.Outages;

/// <summary>
/// Checks that once the external system is available again, two services clear their backlog without an operator, while timers and callers stay active (U14).
/// </summary>
internal static class BacklogDrainChecker
{
    /// <summary>Waits until each service has applied the parcels (numbered events) that the other has emitted so far.</summary>
    public static void Drain(SimulatedWorld world, RecoveryDeadline deadline)
    {
        if (world.Machine!.Own.CreatePartner is null) return;
        RelayService.Tally[]? first = null;
        deadline.Await(() =>
        {
            if (world.LeaderOr(-1) is not (>= 0 and var leader) || RelayHost.PairOf(world.Nodes[leader]) is not { } pair) return "LIVE no node leads";
            RelayService.Tally[] now = Array.ConvertAll(pair, RelayHost.TallyOf);
            first ??= now;
            return first[0].Sent > now[1].Taken || first[1].Sent > now[0].Taken
                ? $"LIVE two services do not drain their backlog (U14): [{string.Join<RelayService.Tally>(", ", first)}]"
                : null;
        });
    }
}
