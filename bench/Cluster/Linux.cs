using System.ComponentModel;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace DEngine.Bench.Cluster;

/// <summary>Linux facilities that the benchmarks need, and that .NET does not offer or offers only too coarsely.</summary>
internal static class Linux
{
    /// <summary>The unit of the times in /proc.</summary>
    private static readonly TimeSpan ClockTick = TimeSpan.FromMilliseconds(10);

    /// <summary>The number of processors in the machine, regardless of which ones this process may use.</summary>
    public static int Processors { get; } = File.ReadLines("/proc/stat").Count(line => line.StartsWith("cpu", StringComparison.Ordinal)) - 1;

    /// <summary>How long all processors together have been idle or waiting for a disk.</summary>
    public static TimeSpan IdleTime => Ticks(File.ReadLines("/proc/stat").First(), 4, 5);

    /// <summary>Processor time of this process and of its children that have ended.</summary>
    public static TimeSpan SelfAndChildrenTime => Ticks(File.ReadAllText("/proc/self/stat").Split(')')[^1], 11, 12, 13, 14);

    /// <summary>
    /// Returns a process's exact processor time. Process.TotalProcessorTime counts in steps of 10 ms, which is about what an idle node uses in a second.
    /// </summary>
    public static TimeSpan ProcessorTime(int processId) => clock_getcpuclockid(processId, out int clock) == 0 && clock_gettime(clock, out TimeSpec time) == 0
        ? TimeSpan.FromTicks((time.Seconds * TimeSpan.TicksPerSecond) + (time.Nanoseconds / TimeSpan.NanosecondsPerTick))
        : throw new IOException($"Process {processId} exited while it was being measured.");

    /// <summary>Returns the processor time of a single-threaded process and of its children, including those that have ended.</summary>
    public static TimeSpan FamilyProcessorTime(int processId)
    {
        TimeSpan time = ProcessorTime(processId) + Ticks(File.ReadAllText($"/proc/{processId}/stat").Split(')')[^1], 13, 14);
        foreach (string child in File.ReadAllText($"/proc/{processId}/task/{processId}/children").Split(' ', StringSplitOptions.RemoveEmptyEntries))
        {
            try
            {
                time += ProcessorTime(int.Parse(child, CultureInfo.InvariantCulture));
            }
            catch (IOException)
            {
                // A child exited during the enumeration.
            }
        }

        return time;
    }

    /// <summary>Returns the processor time of the threads whose names start with the given prefix.</summary>
    public static TimeSpan ThreadTime(int processId, string name)
    {
        long nanoseconds = 0;
        foreach (string task in Directory.EnumerateDirectories($"/proc/{processId}/task"))
        {
            try
            {
                if (File.ReadAllText($"{task}/comm").StartsWith(name, StringComparison.Ordinal))
                    nanoseconds += long.Parse(File.ReadAllText($"{task}/schedstat").Split(' ')[0], CultureInfo.InvariantCulture);
            }
            catch (IOException)
            {
                // A thread exited during the enumeration.
            }
        }

        return TimeSpan.FromTicks(nanoseconds / TimeSpan.NanosecondsPerTick);
    }

    /// <summary>Returns the number after <paramref name="name"/> in a file under /proc/PID, in that file's unit, or null if the process has exited.</summary>
    public static long? ProcessFigure(int processId, string file, string name)
    {
        try
        {
            string? line = File.ReadLines($"/proc/{processId}/{file}").FirstOrDefault(line => line.StartsWith(name, StringComparison.Ordinal));
            return line is null ? null : long.Parse(line[name.Length..].Trim().Split(' ')[0], CultureInfo.InvariantCulture);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>
    /// Returns the disk space that a file occupies, which differs from its length if it has holes or preallocated space. Returns 0 if the file does not exist.
    /// </summary>
    public static long AllocatedBytes(string path)
    {
        const int WorkingDirectory = -100, BlocksMask = 0x400, BlocksOffset = 48, BlockBytes = 512;
        byte[] status = new byte[256];
        bool exists = statx(WorkingDirectory, Encoding.UTF8.GetBytes(path + '\0'), 0, BlocksMask, status) == 0;
        return exists ? BitConverter.ToInt64(status, BlocksOffset) * BlockBytes : 0;
    }

    /// <summary>
    /// Returns whether all of a process's threads are stopped. A thread in a system call such as a sync stops only after that call. A process that has exited
    /// counts as stopped.
    /// </summary>
    public static bool IsStopped(int processId)
    {
        try
        {
            return Directory.EnumerateDirectories($"/proc/{processId}/task").All(task => File.ReadAllText($"{task}/stat").Split(')')[^1][1] is 'T' or 'Z');
        }
        catch (IOException)
        {
            // A thread or the whole process exited during the enumeration.
            return !Directory.Exists($"/proc/{processId}");
        }
    }

    /// <summary>Sleeps with microsecond resolution. Thread.Sleep supports only whole milliseconds.</summary>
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

    [DllImport("libc")]
    private static extern int statx(int directory, byte[] path, int flags, uint mask, [Out] byte[] status);

    private readonly record struct TimeSpec(nint Seconds, nint Nanoseconds);
}
