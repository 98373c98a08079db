using System.Diagnostics;
using System.Runtime.InteropServices;

namespace DEngine.Server.CommandLine.Locks;

/// <summary>
/// A random number by which a command can be found before its id is known. The command inherits it as a limit that Linux shows in
/// /proc and does not enforce. A variable would not do: <c>env -i</c> clears it.
/// </summary>
internal sealed class JobMark
{
    private const int FileLocks = 10, ResidentSet = 5;

    /// <summary>No limit that anyone sets has as many digits.</summary>
    private const long NumberMin = 1_000_000_000_000_000_000;

    public long Number { get; } = Random.Shared.NextInt64(NumberMin, long.MaxValue);

    /// <summary>This process has the mark only meanwhile.</summary>
    public Process StartMarked(Func<Process> start)
    {
        if (!OperatingSystem.IsLinux() || !Environment.Is64BitProcess) return start();
        foreach (int resource in (int[])[FileLocks, ResidentSet])
        {
            // A finite hard limit has no room for the number.
            if (GetLimit(resource, out Limit before) != 0 || SetLimit(resource, before with { Soft = Number }) != 0) continue;
            try
            {
                return start();
            }
            finally
            {
                _ = SetLimit(resource, before);
            }
        }

        return start();
    }

    [DllImport("libc", EntryPoint = "getrlimit")]
    private static extern int GetLimit(int resource, out Limit limit);

    [DllImport("libc", EntryPoint = "setrlimit")]
    private static extern int SetLimit(int resource, in Limit limit);

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct Limit(long Soft, long Hard);
}
