using System.Diagnostics;
using DEngine.Bench.Cluster;

namespace DEngine.Bench.Etcd.Measuring;

/// <summary>The share of the machine that was neither idle nor ours since the meter was made. Time that a hypervisor takes counts as that of others.</summary>
internal sealed class OthersMeter(Func<TimeSpan> ourTime)
{
    private readonly TimeSpan _accounted = ourTime() + Linux.IdleTime;
    private readonly long _begun = Stopwatch.GetTimestamp();

    public static double Share(TimeSpan elapsed, TimeSpan oursOrIdle) => Math.Clamp(1 - (oursOrIdle / (elapsed * Linux.Processors)), 0, 1);

    public double Read() => Share(Stopwatch.GetElapsedTime(_begun), ourTime() + Linux.IdleTime - _accounted);
}
