using DEngine.Core.StateMachine.Services;
using DEngine.Simulation.Machines.Outages;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Runs;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Machines.Services;

/// <summary>Once the cluster is calm, every timer that is due fires (U10), every call ends (U12), and every handler gets all its events (U11).</summary>
internal static class ServiceJudge
{
    /// <summary>A timer or a result may bring about another, so time is skipped more than once.</summary>
    private const int Turns = 3;

    /// <summary>Between the numbers of the operations that a client draws.</summary>
    private const long FirstOperation = 1_900_000;

    /// <summary>The longest pause of a <see cref="SimulatedHost"/>'s handler that has failed.</summary>
    private static readonly TimeSpan HandlerPause = TimeSpan.FromSeconds(1);

    /// <summary>Gives the pending timers and calls their turn. Afterwards they wait, so that the cluster comes to rest even if a timer sets itself again for ever.</summary>
    /// <param name="world">Its faults are over.</param>
    /// <param name="patience">For each step of progress.</param>
    /// <returns>What is left undone; empty: nothing.</returns>
    public static string FindUndone(SimulatedWorld world, TimeSpan patience)
    {
        if (world.Machine is not { } books) return "";
        books.MayWorkUnasked = true;
        if (BacklogJudge.FindBacklog(world, patience) is { Length: > 0 } backlog) return backlog;
        for (int turn = 0; turn < Turns; turn++)
        {
            if (FindEndlessCall(world, patience) is { Length: > 0 } endless) return endless;
            SkipToLastTimer(world, turn, patience);
            if (FindLateTimer(world, patience) is { Length: > 0 } late) return late;
        }

        books.MayWorkUnasked = false;

        // The last parcels bring about answers.
        for (int turn = 0; turn < Turns; turn++)
        {
            if (BacklogJudge.FindBacklog(world, patience) is { Length: > 0 } rest) return rest;
        }

        while (books.Deliveries.FindBehind(books.EventsOf(world.States)) is { } handler)
        {
            int handled = books.Deliveries.HandledCount;
            if (!world.RunUntil(world.Queue.Now + patience + HandlerPause, () => books.Deliveries.HandledCount > handled))
                return $"LIVE a handler does not get its events (U11): {handler}: {Phases.Describe(world)}";
        }

        return "";
    }

    /// <summary>Waits for the calls that are pending now.</summary>
    /// <returns>Empty: all have ended.</returns>
    public static string FindEndlessCall(SimulatedWorld world, TimeSpan patience)
    {
        MachineBooks books = world.Machine!;
        List<PendingCall> calls = [.. books.Data.PendingCalls.All];
        while (calls.Count > 0)
        {
            bool HasEnded(PendingCall call) => books.Data.PendingCalls.Find(call.Id) is null || AwaitsUpdate(world, call);
            if (!world.RunUntil(world.Queue.Now + patience + HandlerPause, () => calls.RemoveAll(HasEnded) > 0))
                return $"LIVE a call does not end (U12): {calls[0].Message} {calls[0].Id.Key} of entry {calls[0].Id.Index}: {Phases.Describe(world)}";
        }

        return "";
    }

    /// <summary>An answer with a new member rightly waits for as long as a member that is out of reach has the release before.</summary>
    private static bool AwaitsUpdate(SimulatedWorld world, PendingCall call)
    {
        if (world.LeaderOr(-1) is not (>= 0 and var position) || world.Nodes[position] is not { Node: { } leader, OwnReplica.Code: { } code }) return false;
        if ((code.Service?.Messages.Find(call.Message) as CallType)?.Queue?.Find(call.Id) is not { IsRefused: true }) return false;
        return world.Nodes.ToArray().Any(node => !node.IsWitness && leader.Raft.Membership.IsMember(node.Id)
            && (leader.Machines!.Set.Registry.CodeOf(node.Id, OwnMachine.Name)?.Version ?? 0) < code.Version);
    }

    /// <summary>Timers wait for handlers that are far behind (U14), so a handled event counts as progress. A date that steps back makes a timer wait again.</summary>
    private static string FindLateTimer(SimulatedWorld world, TimeSpan patience)
    {
        MachineBooks books = world.Machine!;
        ServiceTime time = TimeOf(world);
        while (books.Data.Timers.NextAt(time) is { } timer && timer.IsDueAt(time))
        {
            int handled = books.Deliveries.HandledCount;
            bool HasMoved() => !ReferenceEquals(books.Data.Timers.Find(timer.Key), timer) || books.Deliveries.HandledCount > handled || !timer.IsDueAt(TimeOf(world));
            if (!world.RunUntil(world.Queue.Now + patience + HandlerPause, HasMoved))
                return $"LIVE a timer does not fire (U10): {timer.Key} was due at {timer.Due}, and it is {time}: {Phases.Describe(world)}";
            time = time with { DateMs = Math.Min(time.DateMs, TimeOf(world).DateMs) };
        }

        return "";
    }

    /// <summary>The date is the one that the leader would give its next entry; without a leader there is none.</summary>
    private static ServiceTime TimeOf(SimulatedWorld world)
    {
        MachineBooks books = world.Machine!;
        if (books.Data.Timers.Dated.Count == 0 || world.LeaderOr(-1) is not (>= 0 and var position)) return new(books.Time, DateMs: 0);
        SimulatedNode leader = world.Nodes[position];
        return leader.Node!.ServiceTimeAt(leader.Now).Add(books.Clock.SkippedBefore(leader.Node.AppliedIndex + 1)) with { Elapsed = books.Time };
    }

    /// <summary>A client's addition carries the skip, so the shrinker can write it into a scenario.</summary>
    private static void SkipToLastTimer(SimulatedWorld world, int turn, TimeSpan patience)
    {
        MachineBooks books = world.Machine!;
        ServiceTime now = TimeOf(world);
        TimeSpan skip = books.Data.Timers.InOrderAt(now).Select(timer => timer.LeftAt(now)).LastOrDefault(left => left <= books.Own.TimeSkipMax);
        if (world.Clients is not [var client, ..] || skip <= TimeSpan.Zero) return;
        client.Begin(new OperationStep(client.Index, FirstOperation + turn, ClientFunction.Add, WorkloadPlan.CounterOf(0)) { TimeSkip = skip });
        world.RunUntil(world.Queue.Now + patience, () => !client.IsBusy);
    }
}
