namespace DEngine.Bench.Workloads;

/// <summary>
/// A part of the hot path in its steady state. The benchmarks measure its time, and the allocation budget measures its allocated bytes. It runs on one thread.
/// </summary>
internal interface IWorkload
{
    /// <summary>Runs the workload once.</summary>
    void Run();
}
