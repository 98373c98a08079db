using BenchmarkDotNet.Attributes;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Runs;

namespace DEngine.Bench.Micro;

/// <summary>Measures the cost of a simulated second. The mean is the wall-clock time to simulate one second of a three-node cluster on one core.</summary>
[MemoryDiagnoser]
public class SimulatedTime
{
    private const int LoadSeconds = 600;
    private const int IdleSeconds = 3600;

    private readonly RunPlan _steady = SpeedPlan.Steady(TimeSpan.FromSeconds(LoadSeconds));
    private readonly RunPlan _idle = SpeedPlan.Idle(TimeSpan.FromSeconds(IdleSeconds));

    /// <summary>Simulates a load of 100 operations per second.</summary>
    [Benchmark(OperationsPerInvoke = LoadSeconds)]
    public RunResult SteadyLoad() => Passed(_steady);

    [Benchmark(OperationsPerInvoke = IdleSeconds)]
    public RunResult Idle() => Passed(_idle);

    private static RunResult Passed(RunPlan plan)
    {
        RunResult result = Simulator.Run(plan);
        return result.Verdict == RunVerdict.Passed ? result : throw new InvalidOperationException(result.ToString());
    }
}
