using System.ComponentModel;
using System.Globalization;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace DEngine.Bench.Cluster;

/// <summary>What the benches need from Linux and .NET does not offer, or only too coarsely.</summary>
internal static class Linux
{
    /// <summary>The unit of the times in /proc.</summary>
    private static readonly TimeSpan ClockTick = TimeSpan.FromMilliseconds(10);

    /// <summary>Of the machine, whichever of them this process may use.</summary>
    public static int Processors { get; } = File.ReadLines("/proc/stat").Count(line => line.StartsWith("cpu", StringComparison.Ordinal)) - 1;

    /// <summary>How long all processors together have been idle or waiting for a disk.</summary>
    public static TimeSpan IdleTime => Ticks(File.ReadLines("/proc/stat").First(), 4, 5);

    /// <summary>Processor time of this process and of its children that have ended.</summary>
    public static TimeSpan FamilyTime => Ticks(File.ReadAllText("/proc/self/stat").Split(')')[^1], 11, 12, 13, 14);

    /// <summary>Exact: Process.TotalProcessorTime counts in steps of 10 ms, about what a node at rest uses in a second.</summary>
    public static TimeSpan ProcessorTime(int processId) => clock_getcpuclockid(processId, out int clock) == 0 && clock_gettime(clock, out TimeSpec time) == 0
        ? TimeSpan.FromTicks((time.Seconds * TimeSpan.TicksPerSecond) + (time.Nanoseconds / TimeSpan.NanosecondsPerTick))
        : throw new IOException($"Process {processId} has ended while it was measured.");

    /// <summary>Thread.Sleep knows only whole milliseconds.</summary>
    public static void Sleep(TimeSpan time)
    {
        if (time > TimeSpan.Zero) _ = usleep((uint)time.TotalMicroseconds);
    }

    public static void SyncData(SafeFileHandle file)
    {
        if (fdatasync((int)file.DangerousGetHandle()) != 0) throw new IOException($"fdatasync failed: {new Win32Exception().Message}");
    }

    private static TimeSpan Ticks(string line, params int[] columns)
    {
        string[] fields = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        return columns.Sum(column => long.Parse(fields[column], CultureInfo.InvariantCulture)) * ClockTick;
    }

    [DllImport("libc")]
    private static extern int clock_getcpuclockid(int processId, out int clock);

    [DllImport("libc")]
    private static extern int clock_gettime(int clock, out TimeSpec time);

    [DllImport("libc")]
    private static extern int usleep(uint microseconds);

    [DllImport("libc", SetLastError = true)]
    private static extern int fdatasync(int descriptor);

    private readonly record struct TimeSpec(nint Seconds, nint Nanoseconds);
}
