using System.Diagnostics;
using System.Runtime.InteropServices;

namespace DEngine.Server.CommandLine.Locks;

/// <summary>Defines the Unix signal numbers, some of which differ between Linux and macOS, and wraps the system calls for signals.</summary>
internal static class Signals
{
    public const int HangUp = 1, Interrupt = 2, Quit = 3, Kill = 9, BrokenPipe = 13, Terminate = 15, NumberMax = 64;

    /// <summary>A shell reports this value plus the signal number as the exit code of a process that a signal terminated.</summary>
    public const int ExitCodeBase = 128;

    /// <summary>
    /// An upper bound on the size of <c>struct sigaction</c> on every system. The structure begins with the handler, which is 0 for the default action and 1
    /// for SIG_IGN.
    /// </summary>
    private const int ActionBytes = 256, Ignore = 1;

    /// <summary>The size of <c>sigset_t</c> on Linux, in 64-bit words. It is smaller on other systems.</summary>
    private const int SetWords = 16;

    public static int Stop => OperatingSystem.IsLinux() ? 19 : 17;

    public static int Continue => OperatingSystem.IsLinux() ? 18 : 19;

    /// <summary>The signals that suspend a job: SIGTSTP, SIGTTIN and SIGTTOU.</summary>
    public static int[] Suspending => [OperatingSystem.IsLinux() ? 20 : 18, 21, 22];

    /// <summary>
    /// The signals that terminate a process unless it catches them. The list omits those that the runtime reserves: the fault signals, and the one that
    /// interrupts its threads (the first real-time signal, or SIGUSR1 on macOS).
    /// </summary>
    public static int[] Ending =>
        OperatingSystem.IsWindows() ? [HangUp, Interrupt, Quit, Terminate]
        : OperatingSystem.IsLinux() ?
        [
            HangUp, Interrupt, Quit, 10, 12, 14, Terminate, 16, 24, 25, 26, 27, 29, 30, .. Enumerable.Range(RealTimeMin() + 1, RealTimeMax() - RealTimeMin()),
        ]
        : [HangUp, Interrupt, Quit, 14, Terminate, 24, 25, 26, 27, 31];

    /// <summary>Returns whether the signal asks a job to exit. The meaning of the other signals is up to the program.</summary>
    public static bool IsTerminationRequest(int signal) => signal is HangUp or Interrupt or Quit or Terminate;

    /// <summary>Returns whether an exit code may mean that a signal terminated the process.</summary>
    public static bool IsSignalExitCode(int exitCode) => exitCode is > ExitCodeBase and <= ExitCodeBase + NumberMax;

    /// <summary>
    /// Registers a handler for a signal. A signal that was ignored when this process started, as under nohup, stays ignored, also in child processes.
    /// </summary>
    public static PosixSignalRegistration Catch(int signal, Action<int> handler) => PosixSignalRegistration.Create(
        signal switch
        {
            HangUp => PosixSignal.SIGHUP,
            Interrupt => PosixSignal.SIGINT,
            Quit => PosixSignal.SIGQUIT,
            Terminate => PosixSignal.SIGTERM,
            _ => (PosixSignal)signal,
        },
        context =>
        {
            context.Cancel = true;
            handler(signal);
        });

    /// <summary>Sends a signal to processes. A process that has exited, or belongs to another user, is silently skipped.</summary>
    public static void Send(IEnumerable<int> processes, int signal)
    {
        foreach (int process in processes) _ = kill(process, signal);
    }

    /// <summary>
    /// Returns whether a key can send this signal, and this process group is in the foreground of the terminal on standard input or standard error.
    /// </summary>
    public static bool MayComeFromKeyboard(int signal) =>
        (signal is Interrupt or Quit || signal == Suspending[0]) && Math.Max(tcgetpgrp(0), tcgetpgrp(2)) == ProcessTree.GroupOf(0);

    public static ulong BitOf(int signal) => 1UL << (signal - 1);

    /// <summary>Builds a <c>sigset_t</c> that contains the given signals.</summary>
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

    /// <summary>
    /// Resets SIGCHLD if it was inherited as ignored, which would discard the exit codes of children. Call it before the runtime handles any signal.
    /// </summary>
    public static void KeepExitCodes()
    {
        int childEnded = OperatingSystem.IsLinux() ? 17 : 20;
        byte[] action = new byte[ActionBytes];
        if (sigaction(childEnded, null, action) == 0 && BitConverter.ToInt64(action) == Ignore) _ = sigaction(childEnded, new byte[ActionBytes], null);
    }

    /// <summary>
    /// Suspends this process, and returns when it is resumed. It returns immediately if no shell could resume the process, because the system then drops the
    /// signal.
    /// </summary>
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
