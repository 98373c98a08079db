using System.Runtime;
using DEngine.Bench.Workloads;

namespace DEngine.Bench.Budget;

/// <summary>Measures what the calling thread allocates.</summary>
internal static class AllocationMeter
{
    private const int Rounds = 3;

    /// <summary>An allocation limit that is higher than what any workload allocates in a round.</summary>
    private const long RoundBytesMax = 64 << 20;

    /// <summary>
    /// Returns the bytes allocated per run in the steady state. It takes the minimum of several rounds, to exclude the runtime's one-time allocations when it
    /// recompiles code or first loads a type.
    /// </summary>
    public static double BytesPerRun(BudgetedWorkload budgeted)
    {
        IWorkload workload = budgeted.Create();
        using var owned = workload as IDisposable;
        AllocatedBy(workload, budgeted.Runs);
        long least = long.MaxValue;
        for (int round = 0; round < Rounds; round++) least = Math.Min(least, AllocatedBy(workload, budgeted.Runs));
        return (double)least / budgeted.Runs;
    }

    /// <summary>
    /// Returns the bytes that the runs allocate. It prevents garbage collections meanwhile, because the unused rest of the thread's allocation block would then
    /// count as allocated.
    /// </summary>
    private static long AllocatedBy(IWorkload workload, int runs)
    {
        GC.TryStartNoGCRegion(RoundBytesMax);
        try
        {
            long before = GC.GetAllocatedBytesForCurrentThread();
            for (int i = 0; i < runs; i++) workload.Run();
            return GC.GetAllocatedBytesForCurrentThread() - before;
        }
        finally
        {
            if (GCSettings.LatencyMode == GCLatencyMode.NoGCRegion) GC.EndNoGCRegion();
        }
    }
}
