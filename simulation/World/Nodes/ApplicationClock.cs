using DEngine.Core.Pacing;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Plans.Generators;

namespace DEngine.Simulation.World.Nodes;

/// <summary>
/// The clock with which one process times its state machines. Each call takes a random time. Most calls are cheap and a few are slow. In some periods every
/// command is slow, on one node or on all, so the engine's estimate of the cost is suddenly wrong. All calls are cheap once the faults have ended.
/// In a <see cref="LastingFaults.SlowdownRun"/>, no call is slow at random, and only the slowdown that the run injects applies.
/// </summary>
internal sealed class ApplicationClock(SimulatedWorld world, RunPlan plan, SimulatedNode node) : IMachineCallWatcher
{
    private const double SlowCallChance = 0.005, SlowClusterChance = 0.15, SlowNodeChance = 0.08;

    /// <summary>The length of a period, in maximum election timeouts.</summary>
    private const int PeriodTimeouts = 4;

    private static readonly TimeSpan CheapCallMax = TimeSpan.FromMicroseconds(2);

    private readonly RandomStreams _streams = new(plan.Seed);
    private DeterministicRandom _random = new RandomStreams(plan.Seed).Of(Concern.CallTimes, node.Position, node.IncarnationNumber);
    private (long Number, Slowdown Kind) _period = (-1, Slowdown.None);
    private TimeSpan _elapsed;
    private TimeSpan _slowTime;

    private enum Slowdown
    {
        None,
        Apply,

        /// <summary>Every member except <see cref="IStateMachine.Publish"/>.</summary>
        Everything,
    }

    /// <summary>Whether any call of this process has been slow. Until then, the node has no reason to reject a command for its cost.</summary>
    public bool HasBeenSlow { get; private set; }

    /// <summary>Returns the total time of all calls so far.</summary>
    public TimeSpan Read() => _elapsed;

    /// <summary>Returns the total time of the slow calls since the last call of this method. Cheap calls fit into the fixed time of a pass.</summary>
    public TimeSpan TakeSlowTime()
    {
        TimeSpan taken = _slowTime;
        _slowTime = TimeSpan.Zero;
        return taken;
    }

    /// <summary>Makes the current call slow.</summary>
    public void Spend(TimeSpan time)
    {
        (_elapsed, _slowTime) = (_elapsed + time, _slowTime + time);
        HasBeenSlow = true;
        world.Contents.Add(Quantity.SlowMachineCalls);
    }

    void IMachineCallWatcher.OnCall(in MachineCall call)
    {
        if (world.IsSettled || plan.LastingFault == LastingFault.SlowCommands || !IsSlow(call.Member)) _elapsed += _random.Between(TimeSpan.Zero, CheapCallMax);
        else Spend(_random.Between(plan.Application.SlowCallMax / 2, plan.Application.SlowCallMax));
    }

    void IMachineCallWatcher.OnReturn(TimeSpan took)
    {
    }

    private bool IsSlow(string member) => _random.Chance(SlowCallChance) || CurrentSlowdown() switch
    {
        Slowdown.Apply => member == nameof(IStateMachine.Apply),
        Slowdown.Everything => member != nameof(IStateMachine.Publish),
        _ => false,
    };

    private Slowdown CurrentSlowdown()
    {
        long number = world.Queue.Now.Ticks / (plan.Node.Raft.ElectionTimeoutMax.Ticks * PeriodTimeouts);
        if (number == _period.Number) return _period.Kind;
        DeterministicRandom cluster = _streams.Of(Concern.SlowPeriods, -1, number);
        bool isSlow = cluster.Chance(SlowClusterChance) || _streams.Of(Concern.SlowPeriods, node.Position, number).Chance(SlowNodeChance);
        _period = (number, !isSlow ? Slowdown.None : cluster.Chance(0.5) ? Slowdown.Apply : Slowdown.Everything);
        return _period.Kind;
    }
}
