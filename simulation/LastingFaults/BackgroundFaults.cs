using DEngine.Protocol.Primitives;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Nemesis;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.World;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.LastingFaults;

/// <summary>
/// Injects ordinary faults while a lasting fault is in effect. Like the lasting fault, they are derived from the plan alone, so a scenario does not list them.
/// </summary>
internal sealed class BackgroundFaults(SimulatedWorld world, RunPlan plan)
{
    private DeterministicRandom _random = new RandomStreams(plan.Seed).Of(Concern.Hardship, 3);
    private int _left = plan.BackgroundFaultCount;
    private TimeSpan _lastEndsAt;

    public bool AreOver => _left == 0 && world.Queue.Now >= _lastEndsAt;

    private TimeSpan Timeout => plan.Node.Raft.ElectionTimeoutMax;

    /// <summary>
    /// Schedules the next fault. Some stages of a lasting fault take milliseconds and others take many election timeouts, so the pauses span several orders of
    /// magnitude.
    /// </summary>
    public void ScheduleNext()
    {
        if (_left == 0) return;
        TimeSpan pause = _random.Between(new TimeSpan(1), Timeout * 8 / (1 << (int)_random.Next(8)));
        world.Queue.FirstAfter(pause, new SimulationEvent(EventKind.BackgroundFault));
    }

    public void OnDue()
    {
        int any = (int)_random.Next(plan.NodeCount), node = _random.Chance(0.4) ? world.LeaderOr(any) : any;
        TimeSpan duration = _random.Between(TimeSpan.FromMilliseconds(1), Timeout * 2);
        world.PerformUnrecorded(_random.Next(7) switch
        {
            0 => new CrashStep(node, Unsynced.Stays, duration),
            1 => new CrashStep(node, Unsynced.Shuffled, duration),
            2 => new DiskFaultStep(node, DiskFaultKind.CrashBefore + (byte)_random.Next(3),
                null, (int)_random.Between(1, 20), (int)_random.Next(1 << 20), duration),
            3 => new CutStep(Shapes.Isolate(plan.NodeCount, node), duration),
            4 => new PauseStep(node, duration),
            5 => new DiskHangStep(node, duration),
            _ => new TransferStep(world.LeaderOr(node), Target: any),
        });
        world.Contents.Add(Quantity.HardshipFaults);
        (_left, _lastEndsAt) = (_left - 1, world.Queue.Now + (Timeout * 2));
        ScheduleNext();
    }
}
