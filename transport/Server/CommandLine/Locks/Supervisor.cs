using System.ComponentModel;
using System.IO.Pipes;
using DEngine.Platform;
using DEngine.Threads;

namespace DEngine.Server.CommandLine.Locks;

/// <summary>
/// A second instance of this executable, which <c>dengine lock</c> (the lock holder) starts as the parent of the command. It leaves the holder's process group,
/// adopts its orphaned descendants, and kills all descendants when the holder dies or misses a deadline. It exits when it has no children left.
/// </summary>
/// <remarks>
/// The holder writes the command's arguments, its environment and a deadline to one pipe, and then a new deadline after each lease renewal. On the other pipe,
/// the supervisor reports the command's process ID (or the negated error number if the command could not start), and later its exit code.
/// </remarks>
internal static class Supervisor
{
    /// <summary>The first argument, and the name of the process. Without "dengine" in its name, it survives <c>killall -9 dengine</c>.</summary>
    public const string Name = "lock-supervisor";

    /// <summary>Sent in place of a deadline to make the supervisor exit without killing the processes that the command left running.</summary>
    public const int Leave = -1;

    /// <summary>The supervisor's exit code after a missed deadline. Otherwise it is 0.</summary>
    public const int MissedDeadline = 3;

    /// <summary>The current time on the clock that deadlines use, in milliseconds. All processes on a machine share this clock.</summary>
    public static long NowMs => (long)BootClock.Now.TotalMilliseconds;

    public static int Run(string commandsPipe, string reportsPipe)
    {
        // The pipes are never disposed, because that would block until a read in progress completes.
        BinaryReader commands = new(new AnonymousPipeClientStream(PipeDirection.In, commandsPipe));
        BinaryWriter reports = new(new AnonymousPipeClientStream(PipeDirection.Out, reportsPipe));
        ProcessTree.Rename(Name);
        ProcessTree.AdoptOrphans();
        try
        {
            string[] words = ReadList(commands, commands.ReadString);
            byte[][] environment = ReadList(commands, () => commands.ReadBytes(commands.ReadInt32()));
            long deadlineMs = commands.ReadInt64();
            if (NowMs >= deadlineMs) return MissedDeadline;
            int command = JobStart.Spawn(words, environment, closed: [commandsPipe, reportsPipe]);
            return Supervise(command, deadlineMs, commands, reports);
        }
        catch (Win32Exception e)
        {
            Report(reports, -e.NativeErrorCode);
            return 0;
        }
        catch (EndOfStreamException)
        {
            // The holder exited without acquiring the lock.
            return 0;
        }
    }

    private static int Supervise(int command, long deadlineMs, BinaryReader commands, BinaryWriter reports)
    {
        Report(reports, command);
        bool commandRuns = true;
        TaskCompletionSource<int> outcome = new();
        using ITimer deadline = TimerThread.Shared.CreateTimer(_ => outcome.TrySetResult(MissedDeadline), null, Until(deadlineMs), Timeout.InfiniteTimeSpan);
        new Thread(Reap) { IsBackground = true }.Start();
        new Thread(Listen) { IsBackground = true }.Start();
        if (outcome.Task.Result == Leave) return 0;
        ProcessTree.KillDescendants(commandRuns ? command : null, spared: []);
        return outcome.Task.Result;

        void Reap()
        {
            while (ProcessTree.WaitForChild() is (int child, int exitCode))
            {
                if (child != command || !commandRuns) continue;
                commandRuns = false;
                Report(reports, exitCode);
            }

            _ = outcome.TrySetResult(0);
        }

        void Listen()
        {
            while (commands.ReadBytes(sizeof(long)) is { Length: sizeof(long) } bytes && BitConverter.ToInt64(bytes) is var instruction)
                _ = instruction == Leave ? outcome.TrySetResult(Leave) : deadline.Change(Until(instruction), Timeout.InfiniteTimeSpan);
            _ = outcome.TrySetResult(0);
        }
    }

    private static TimeSpan Until(long deadlineMs) => TimeSpan.FromMilliseconds(Math.Max(0, deadlineMs - NowMs));

    private static T[] ReadList<T>(BinaryReader commands, Func<T> readItem) => [.. Enumerable.Range(0, commands.ReadInt32()).Select(_ => readItem())];

    private static void Report(BinaryWriter reports, int number)
    {
        try
        {
            reports.Write(number);
        }
        catch (IOException)
        {
            // The holder has died, which the supervisor also detects on the other pipe.
        }
    }
}
