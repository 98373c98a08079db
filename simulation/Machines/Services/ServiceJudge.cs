using DEngine.Simulation.Plans;
using DEngine.Simulation.Runs;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;

namespace DEngine.Simulation.Machines.Services;

/// <summary>Once the cluster is calm, every timer that is due fires (U10), and every handler gets all its events (U11).</summary>
internal static class ServiceJudge
{
    /// <summary>A timer may set another, so time is skipped more than once.</summary>
    private const int Turns = 3;

    /// <summary>Between the numbers of the operations that a client draws.</summary>
    private const long FirstOperation = 1_900_000;

    /// <summary>The longest pause of a <see cref="SimulatedHost"/>'s handler that has failed.</summary>
    private static readonly TimeSpan HandlerPause = TimeSpan.FromSeconds(1);

    /// <summary>Gives the pending timers their turn. Afterwards no more fire, so that the cluster comes to rest even if a timer sets itself again for ever.</summary>
    /// <param name="world">Its faults are over.</param>
    /// <param name="patience">For each step of progress.</param>
    /// <returns>What is left undone; empty: nothing.</returns>
    public static string FindUndone(SimulatedWorld world, TimeSpan patience)
    {
        if (world.Machine is not { } books) return "";
        books.TimersMayFire = true;
        for (int turn = 0; turn < Turns; turn++)
        {
            SkipToLastTimer(world, turn, patience);
            TimeSpan time = books.Time;
            while (books.Timers.Delayed is [var timer, ..] && timer.Due < time)
            {
                if (!world.RunUntil(world.Queue.Now + patience, () => !ReferenceEquals(books.Timers.Find(timer.Key), timer)))
                    return $"LIVE a timer does not fire (U10): {timer.Key} was due at {timer.Due}, and it is {time}: {Phases.Describe(world)}";
            }
        }

        books.TimersMayFire = false;
        while (books.Deliveries.FindBehind(books.EventsOf(world.States)) is { } handler)
        {
            int handled = books.Deliveries.HandledCount;
            if (!world.RunUntil(world.Queue.Now + patience + HandlerPause, () => books.Deliveries.HandledCount > handled))
                return $"LIVE a handler does not get its events (U11): {handler}: {Phases.Describe(world)}";
        }

        return "";
    }

    /// <summary>A client's addition carries the skip, so the shrinker can write it into a scenario.</summary>
    private static void SkipToLastTimer(SimulatedWorld world, int turn, TimeSpan patience)
    {
        MachineBooks books = world.Machine!;
        TimeSpan now = books.Time, reach = now + books.Own.TimeSkipMax;
        if (world.Clients is not [var client, ..] || books.Timers.Delayed.LastOrDefault(timer => timer.Due < reach) is not { } last || last.Due < now) return;
        TimeSpan skip = TimeSpan.FromMilliseconds((long)(last.Due - now).TotalMilliseconds + 1);
        client.Begin(new OperationStep(client.Index, FirstOperation + turn, ClientFunction.Add, WorkloadPlan.CounterOf(0)) { TimeSkip = skip });
        world.RunUntil(world.Queue.Now + patience, () => !client.IsBusy);
    }
}
