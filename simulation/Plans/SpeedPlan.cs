using DEngine.Core.Nodes;

namespace DEngine.Simulation.Plans;

/// <summary>
/// Fault-free plans for measuring the simulator's speed. They have three nodes with the engine's default timeouts, a network delay of 0.1 to 1 ms, and disks
/// that sync in 0.2 to 1 ms.
/// </summary>
internal static class SpeedPlan
{
    /// <summary>Returns a plan in which ten clients perform a total of 100 operations per second on 100 keys. Half of the operations are writes.</summary>
    /// <param name="duration">Simulated time under load.</param>
    public static RunPlan Steady(TimeSpan duration) => Calm(duration) with
    {
        Workload = new WorkloadPlan
        {
            ClientCount = 10,
            KeyCount = 100,
            ThinkTimeMax = TimeSpan.FromMilliseconds(195),
            LeaseReads = 0,
            HasThreadReads = false,
            OperationsMax = int.MaxValue,
            ValueLengthMax = 100,
            Weights = [1, 1, 0, 0, 0, 0, 0],
        },
    };

    /// <summary>Returns a plan without requests, in which the nodes exchange only heartbeats.</summary>
    /// <param name="duration">The simulated idle time.</param>
    public static RunPlan Idle(TimeSpan duration) => Calm(duration);

    private static RunPlan Calm(TimeSpan duration)
    {
        RunPlan plain = PlainPlan.Create();
        return plain with
        {
            SafetyPhase = duration,
            Node = new NodeOptions(),
            Network = plain.Network with { DelayMin = TimeSpan.FromMilliseconds(0.1), DelayMax = TimeSpan.FromMilliseconds(1) },
            Disk = plain.Disk with { LatencyMin = TimeSpan.FromMilliseconds(0.2), LatencyMax = TimeSpan.FromMilliseconds(1), SegmentBytes = 1 << 20 },
            Workload = plain.Workload with { HasThreadReads = false },
            Faults = plain.Faults with { Interval = TimeSpan.MaxValue / 4 },
        };
    }
}
