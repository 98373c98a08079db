using System.Diagnostics;
using System.Runtime.InteropServices;

namespace DEngine.Server.CommandLine.Locks;

/// <summary>The signals of Unix by their numbers, which differ between Linux and macOS.</summary>
internal static class Signals
{
    public const int HangUp = 1, Interrupt = 2, Quit = 3, Kill = 9, BrokenPipe = 13, Terminate = 15, NumberMax = 64;

    /// <summary>A shell's exit code for a process that a signal has ended is this plus the signal.</summary>
    public const int ExitCodeBase = 128;

    /// <summary>Above the size of <c>struct sigaction</c> on every system. It begins with the handler: 0 for the default action, or SIG_IGN.</summary>
    private const int ActionBytes = 256, Ignore = 1;

    /// <summary>The size of <c>sigset_t</c> on Linux. Other systems have a shorter one.</summary>
    private const int SetWords = 16;

    public static int Stop => OperatingSystem.IsLinux() ? 19 : 17;

    public static int Continue => OperatingSystem.IsLinux() ? 18 : 19;

    /// <summary>TSTP, TTIN and TTOU.</summary>
    public static int[] Suspending => [OperatingSystem.IsLinux() ? 20 : 18, 21, 22];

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

    /// <summary>Whether an exit code may stand for a signal.</summary>
    public static bool MayHaveCaused(int exitCode) => exitCode is > ExitCodeBase and <= ExitCodeBase + NumberMax;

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
        foreach (int process in processes) _ = kill(process, signal);
    }

    /// <summary>Whether a key sends this signal, and the process group has the terminal of standard input or error.</summary>
    public static bool MayComeFromKeyboard(int signal) =>
        (signal is Interrupt or Quit || signal == Suspending[0]) && Math.Max(tcgetpgrp(0), tcgetpgrp(2)) == ProcessTree.GroupOf(0);

    public static ulong BitOf(int signal) => 1UL << (signal - 1);

    /// <summary>A <c>sigset_t</c>.</summary>
    public static ulong[] SetOf(int[] signals) => [signals.Aggregate(0UL, (set, signal) => set | BitOf(signal)), .. new ulong[SetWords - 1]];

    /// <summary>Starts a process that only KILL and STOP can end or suspend. It inherits the blocked signals of this thread.</summary>
    public static Process StartWithSignalsBlocked(ProcessStartInfo start)
    {
        int setMask = OperatingSystem.IsLinux() ? 2 : 3;
        ulong[] before = SetOf([]);
        _ = pthread_sigmask(setMask, SetOf([.. Ending, .. Suspending]), before);
        try
        {
            return Process.Start(start)!;
        }
        finally
        {
            _ = pthread_sigmask(setMask, before, null);
        }
    }

    /// <summary>An inherited ignoring of SIGCHLD would discard the exit codes of children. Call it before the runtime handles any signal.</summary>
    public static void KeepExitCodes()
    {
        int childEnded = OperatingSystem.IsLinux() ? 17 : 20;
        byte[] action = new byte[ActionBytes];
        if (sigaction(childEnded, null, action) == 0 && BitConverter.ToInt64(action) == Ignore) _ = sigaction(childEnded, new byte[ActionBytes], null);
    }

    /// <summary>Returns when this process is continued; at once where no shell could continue it, for the system drops the signal there.</summary>
    public static void SuspendSelf(int signal)
    {
        byte[] before = new byte[ActionBytes];
        _ = sigaction(signal, new byte[ActionBytes], before);
        _ = raise(signal);
        _ = sigaction(signal, before, null);
    }

    [DllImport("libc")] private static extern int kill(int process, int signal);
    [DllImport("libc")] private static extern int raise(int signal);
    [DllImport("libc")] private static extern int sigaction(int signal, byte[]? action, [Out] byte[]? before);
    [DllImport("libc")] private static extern int pthread_sigmask(int how, ulong[] signals, [Out] ulong[]? before);
    [DllImport("libc")] private static extern int tcgetpgrp(int descriptor);
    [DllImport("libc", EntryPoint = "__libc_current_sigrtmin")] private static extern int RealTimeMin();
    [DllImport("libc", EntryPoint = "__libc_current_sigrtmax")] private static extern int RealTimeMax();
}
