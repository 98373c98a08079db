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

    /// <summary>
    /// Lets the pending timers and calls run. Afterwards they are held back, so that the cluster becomes idle even if a timer reschedules itself forever.
    /// </summary>
    public static void FinishWork(SimulatedWorld world, RecoveryDeadline deadline)
    {
        if (world.Machine is not { } machineChecker) return;
        machineChecker.MayRunTimersAndCalls = true;
        BacklogDrainChecker.Drain(world, deadline);
        for (int turn = 0; turn < Turns; turn++)
        {
            FinishCalls(world, deadline);
            SkipToLastTimer(world, turn, deadline);
            FireDueTimers(world, deadline);
        }

        machineChecker.MayRunTimersAndCalls = false;

        // In a run with two services, the last events that they send each other cause further events in response.
        for (int turn = 0; turn < Turns; turn++) BacklogDrainChecker.Drain(world, deadline);
        deadline.Await(() => machineChecker.Deliveries.FindBehind(machineChecker.EventsOf(world.States)) is { } handler
            ? $"LIVE a handler does not get its events (U11): {handler}"
            : null);
    }

    /// <summary>Waits for the calls that are pending now.</summary>
    public static void FinishCalls(SimulatedWorld world, RecoveryDeadline deadline)
    {
        StateMachineChecker machineChecker = world.Machine!;
        List<PendingCall> calls = [.. machineChecker.Data.PendingCalls.All];
        deadline.Await(() =>
        {
            calls.RemoveAll(call => machineChecker.Data.PendingCalls.Find(call.Id) is null || AwaitsUpdate(world, call));
            return calls is [var call, ..] ? $"LIVE a call does not end (U12): {call.Message} {call.Id.Key} of entry {call.Id.Index}" : null;
        });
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

    /// <summary>Waits for the timers that are due now. If the date steps back, a timer waits again.</summary>
    private static void FireDueTimers(SimulatedWorld world, RecoveryDeadline deadline)
    {
        ServiceTime time = TimeOf(world);
        deadline.Await(() =>
        {
            time = time with { DateMs = Math.Min(time.DateMs, TimeOf(world).DateMs) };
            return world.Machine!.Data.Timers.NextAt(time) is { } timer && timer.IsDueAt(time)
                ? $"LIVE a timer does not fire (U10): {timer.Key} was due at {timer.Due}, and it is {time}"
                : null;
        });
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
    private static void SkipToLastTimer(SimulatedWorld world, int turn, RecoveryDeadline deadline)
    {
        StateMachineChecker machineChecker = world.Machine!;
        ServiceTime now = TimeOf(world);
        TimeSpan skip = machineChecker.Data.Timers.InOrderAt(now).Select(timer => timer.LeftAt(now))
            .LastOrDefault(left => left <= machineChecker.Own.TimeSkipMax);
        if (world.Clients is not [var client, ..] || skip <= TimeSpan.Zero) return;
        client.Begin(new OperationStep(client.Index, FirstOperation + turn, ClientFunction.Add, WorkloadPlan.CounterOf(0)) { TimeSkip = skip });
        deadline.Await(() => client.IsBusy ? "LIVE no progress" : null);
    }
}
