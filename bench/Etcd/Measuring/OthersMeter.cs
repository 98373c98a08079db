using System.Diagnostics;
using DEngine.Bench.Cluster;

namespace DEngine.Bench.Etcd.Measuring;

/// <summary>The share of the machine that was neither idle nor ours since the meter was made. Time that a hypervisor takes counts as that of others.</summary>
internal sealed class OthersMeter(Func<TimeSpan> ourTime)
{
    private readonly TimeSpan _accounted = ourTime() + Linux.IdleTime;
    private readonly long _begun = Stopwatch.GetTimestamp();

    public double Read() => Math.Clamp(1 - ((ourTime() + Linux.IdleTime - _accounted) / (Stopwatch.GetElapsedTime(_begun) * Linux.Processors)), 0, 1);
}
