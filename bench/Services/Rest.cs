using System.Diagnostics;

namespace DEngine.Bench.Services;

internal static class Rest
{
    /// <summary>Lets the replicas compare their states, and then measures this process's CPU time in milliseconds per second.</summary>
    public static async Task<double> MeasureAsync(CancellationToken cancellationToken)
    {
        await Task.Delay(TimeSpan.FromSeconds(6), cancellationToken);
        (TimeSpan before, long begun) = (Environment.CpuUsage.TotalTime, Stopwatch.GetTimestamp());
        await Task.Delay(TimeSpan.FromSeconds(4), cancellationToken);
        return (Environment.CpuUsage.TotalTime - before).TotalMilliseconds / Stopwatch.GetElapsedTime(begun).TotalSeconds;
    }
}
