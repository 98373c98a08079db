using System.Runtime.InteropServices;

namespace DEngine.Server.CommandLine.Locks;

/// <summary>The signals of Unix by their numbers, which differ between Linux and macOS.</summary>
internal static class Signals
{
    public const int HangUp = 1, Interrupt = 2, Quit = 3, Kill = 9, BrokenPipe = 13, Terminate = 15;

    /// <summary>A shell's exit code for a process that a signal has ended is this plus the signal.</summary>
    public const int ExitCodeBase = 128;

    /// <summary>Above the size of <c>struct sigaction</c> on every system. All zeroes mean the default action.</summary>
    private const int ActionBytes = 256;

    public static int Stop => OperatingSystem.IsLinux() ? 19 : 17;

    public static int Continue => OperatingSystem.IsLinux() ? 18 : 19;

    /// <summary>TSTP, TTIN and TTOU.</summary>
    public static int[] Suspending => OperatingSystem.IsWindows() ? [] : [OperatingSystem.IsLinux() ? 20 : 18, 21, 22];

    /// <summary>
    /// Those that end a process unless it catches them. The runtime keeps the signals of faults, and one to interrupt its threads: the first real-time signal,
    /// or USR1 on macOS.
    /// </summary>
    public static int[] Ending =>
        OperatingSystem.IsWindows() ? [HangUp, Interrupt, Quit, Terminate]
        : OperatingSystem.IsLinux() ? [HangUp, Interrupt, Quit, 10, 12, 14, Terminate, 16, 24, 25, 26, 27, 29, 30, .. Enumerable.Range(RealTimeMin() + 1, RealTimeMax() - RealTimeMin())]
        : [HangUp, Interrupt, Quit, 14, Terminate, 24, 25, 26, 27, 31];

    /// <summary>Whether it asks a job to end. The others mean what a program makes of them.</summary>
    public static bool AsksToEnd(int signal) => signal is HangUp or Interrupt or Quit or Terminate;

    /// <summary>The runtime reports an end by a signal as a shell does. No signal has a number above 64.</summary>
    public static bool MayHaveCaused(int exitCode) => exitCode is > ExitCodeBase and <= ExitCodeBase + 64;

    /// <summary>A signal that this process was started to ignore, as by nohup, stays ignored, also for its children.</summary>
    public static PosixSignalRegistration Catch(int signal, Action<int> handler) => PosixSignalRegistration.Create(
        signal switch { HangUp => PosixSignal.SIGHUP, Interrupt => PosixSignal.SIGINT, Quit => PosixSignal.SIGQUIT, Terminate => PosixSignal.SIGTERM, _ => (PosixSignal)signal },
        context =>
        {
            context.Cancel = true;
            handler(signal);
        });

    /// <summary>A process that has ended, or is another user's, does not get it.</summary>
    public static void Send(IEnumerable<int> processes, int signal)
    {
        if (OperatingSystem.IsWindows()) return;
        foreach (int process in processes) _ = SendTo(process, signal);
    }

    /// <summary>Runs something while the signal has its default action in this process.</summary>
    public static void WithDefaultAction(int signal, Action action)
    {
        byte[] before = new byte[ActionBytes];
        _ = SetAction(signal, new byte[ActionBytes], before);
        try
        {
            action();
        }
        finally
        {
            _ = SetAction(signal, before, null);
        }
    }

    /// <summary>Returns when this process is continued; at once where no shell could continue it, for the system drops the signal there.</summary>
    public static void SuspendSelf(int signal) => WithDefaultAction(signal, () => _ = Raise(signal));

    [DllImport("libc", EntryPoint = "kill")]
    private static extern int SendTo(int process, int signal);

    [DllImport("libc", EntryPoint = "raise")]
    private static extern int Raise(int signal);

    [DllImport("libc", EntryPoint = "sigaction")]
    private static extern int SetAction(int signal, byte[] action, [Out] byte[]? before);

    [DllImport("libc", EntryPoint = "__libc_current_sigrtmin")]
    private static extern int RealTimeMin();

    [DllImport("libc", EntryPoint = "__libc_current_sigrtmax")]
    private static extern int RealTimeMax();
}
