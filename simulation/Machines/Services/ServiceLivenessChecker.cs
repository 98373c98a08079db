using DEngine.Core.StateMachine.Services;
using DEngine.Simulation.Machines.Outages;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Runs;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Machines.Services;

/// <summary>
/// Checks that once the faults have ended, every timer that is due fires (U10), every external call ends (U12), and every event handler gets all its events
/// (U11).
/// </summary>
internal static class ServiceLivenessChecker
{
    /// <summary>The number of times that time is skipped. A timer or a call result may cause another, so once is not enough.</summary>
    private const int Turns = 3;

    /// <summary>The first operation number to use, which lies between the numbers of the operations that a client generates.</summary>
    private const long FirstOperation = 1_900_000;

    /// <summary>The longest pause of a <see cref="SimulatedHost"/>'s handler after a failure.</summary>
    private static readonly TimeSpan HandlerPause = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Lets the pending timers and calls run. Afterwards they are held back, so that the cluster becomes idle even if a timer reschedules itself forever.
    /// </summary>
    /// <param name="world">The simulated world, whose faults have ended.</param>
    /// <param name="timeout">The time allowed for each step of progress.</param>
    /// <returns>A description of what was left undone, or an empty string if there is nothing.</returns>
    public static string FindUndone(SimulatedWorld world, TimeSpan timeout)
    {
        if (world.Machine is not { } machineChecker) return "";
        machineChecker.MayRunTimersAndCalls = true;
        if (BacklogDrainChecker.FindBacklog(world, timeout) is { Length: > 0 } backlog) return backlog;
        for (int turn = 0; turn < Turns; turn++)
        {
            if (FindEndlessCall(world, timeout) is { Length: > 0 } endless) return endless;
            SkipToLastTimer(world, turn, timeout);
            if (FindLateTimer(world, timeout) is { Length: > 0 } late) return late;
        }

        machineChecker.MayRunTimersAndCalls = false;

        // In a run with two services, the last events that they send each other cause further events in response.
        for (int turn = 0; turn < Turns; turn++)
        {
            if (BacklogDrainChecker.FindBacklog(world, timeout) is { Length: > 0 } rest) return rest;
        }

        while (machineChecker.Deliveries.FindBehind(machineChecker.EventsOf(world.States)) is { } handler)
        {
            int handled = machineChecker.Deliveries.HandledCount;
            if (!world.RunUntil(world.Queue.Now + timeout + HandlerPause, () => machineChecker.Deliveries.HandledCount > handled))
                return $"LIVE a handler does not get its events (U11): {handler}: {Phases.Describe(world)}";
        }

        return "";
    }

    /// <summary>Waits for the calls that are pending now.</summary>
    /// <returns>A description of a call that does not end, or an empty string if all have ended.</returns>
    public static string FindEndlessCall(SimulatedWorld world, TimeSpan timeout)
    {
        StateMachineChecker machineChecker = world.Machine!;
        List<PendingCall> calls = [.. machineChecker.Data.PendingCalls.All];
        while (calls.Count > 0)
        {
            bool HasEnded(PendingCall call) => machineChecker.Data.PendingCalls.Find(call.Id) is null || AwaitsUpdate(world, call);
            if (!world.RunUntil(world.Queue.Now + timeout + HandlerPause, () => calls.RemoveAll(HasEnded) > 0))
                return $"LIVE a call does not end (U12): {calls[0].Message} {calls[0].Id.Key} of entry {calls[0].Id.Index}: {Phases.Describe(world)}";
        }

        return "";
    }

    /// <summary>
    /// Returns true if a call is legitimately waiting for an upgrade. A response with a new field must wait for as long as an unreachable cluster member runs
    /// the previous release.
    /// </summary>
    private static bool AwaitsUpdate(SimulatedWorld world, PendingCall call)
    {
        if (world.LeaderOr(-1) is not (>= 0 and var position) || world.Nodes[position] is not { Node: { } leader, OwnReplica.Code: { } code }) return false;
        if ((code.Service?.Messages.Find(call.Message) as CallType)?.Queue?.Find(call.Id) is not { IsRejected: true }) return false;
        return world.Nodes.ToArray().Any(node => !node.IsWitness && leader.Raft.Membership.IsMember(node.Id)
            && (leader.Machines!.Set.Registry.CodeOf(node.Id, MachineDefinition.Name)?.Version ?? 0) < code.Version);
    }

    /// <summary>
    /// Waits for the due timers to fire, and describes one that does not. Timers wait for handlers that are far behind (U14), so a handled event counts as
    /// progress. If the date steps back, a timer waits again.
    /// </summary>
    private static string FindLateTimer(SimulatedWorld world, TimeSpan timeout)
    {
        StateMachineChecker machineChecker = world.Machine!;
        ServiceTime time = TimeOf(world);
        while (machineChecker.Data.Timers.NextAt(time) is { } timer && timer.IsDueAt(time))
        {
            int handled = machineChecker.Deliveries.HandledCount;
            bool HasMoved() => !ReferenceEquals(machineChecker.Data.Timers.Find(timer.Key), timer)
                || machineChecker.Deliveries.HandledCount > handled || !timer.IsDueAt(TimeOf(world));
            if (!world.RunUntil(world.Queue.Now + timeout + HandlerPause, HasMoved))
                return $"LIVE a timer does not fire (U10): {timer.Key} was due at {timer.Due}, and it is {time}: {Phases.Describe(world)}";
            time = time with { DateMs = Math.Min(time.DateMs, TimeOf(world).DateMs) };
        }

        return "";
    }

    /// <summary>
    /// Returns the service's current time. The date is the one that the leader would give its next entry, and there is none without a leader.
    /// </summary>
    private static ServiceTime TimeOf(SimulatedWorld world)
    {
        StateMachineChecker machineChecker = world.Machine!;
        if (machineChecker.Data.Timers.Dated.Count == 0 || world.LeaderOr(-1) is not (>= 0 and var position)) return new(machineChecker.Time, DateMs: 0);
        SimulatedNode leader = world.Nodes[position];
        return leader.Node!.ServiceTimeAt(leader.Now).Add(machineChecker.Clock.SkippedBefore(leader.Node.AppliedIndex + 1)) with
        {
            Elapsed = machineChecker.Time,
        };
    }

    /// <summary>
    /// Advances the service's clock to the last timer that the longest allowed skip can reach. The skip is attached to a client's counter operation, so
    /// that the shrinker can write it into a scenario.
    /// </summary>
    private static void SkipToLastTimer(SimulatedWorld world, int turn, TimeSpan timeout)
    {
        StateMachineChecker machineChecker = world.Machine!;
        ServiceTime now = TimeOf(world);
        TimeSpan skip = machineChecker.Data.Timers.InOrderAt(now).Select(timer => timer.LeftAt(now))
            .LastOrDefault(left => left <= machineChecker.Own.TimeSkipMax);
        if (world.Clients is not [var client, ..] || skip <= TimeSpan.Zero) return;
        client.Begin(new OperationStep(client.Index, FirstOperation + turn, ClientFunction.Add, WorkloadPlan.CounterOf(0)) { TimeSkip = skip });
        world.RunUntil(world.Queue.Now + timeout, () => !client.IsBusy);
    }
}
