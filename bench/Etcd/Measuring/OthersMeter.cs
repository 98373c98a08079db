using System.Diagnostics;
using DEngine.Bench.Cluster;

namespace DEngine.Bench.Etcd.Measuring;

/// <summary>
/// Measures the fraction of the machine's processor time that was neither idle nor used by the benchmark since the meter was created. Time that a hypervisor
/// steals counts as that of other processes.
/// </summary>
internal sealed class OthersMeter(Func<TimeSpan> ourTime)
{
    private readonly TimeSpan _accounted = ourTime() + Linux.IdleTime;
    private readonly long _begun = Stopwatch.GetTimestamp();

    public double Read() => Math.Clamp(1 - ((ourTime() + Linux.IdleTime - _accounted) / (Stopwatch.GetElapsedTime(_begun) * Linux.Processors)), 0, 1);
}
