using System.Runtime.InteropServices;

namespace DEngine.Runtime.Threads;

/// <summary>
/// Sleeps on a futex of Linux. The runtime's events take a lock of the whole process and a condition variable, so that a thread which has just been woken often
/// sleeps again at once, for the lock that its waker holds.
/// </summary>
internal sealed partial class FutexAlarm : IAlarm
{
    /// <summary><c>FUTEX_WAIT</c> and <c>FUTEX_WAKE</c>, within one process.</summary>
    private const int WaitOperation = 128, WakeOperation = 129;

    /// <summary>The number of the system call; 0: not known here.</summary>
    private static readonly long Call = !OperatingSystem.IsLinux() ? 0 : RuntimeInformation.ProcessArchitecture switch
    {
        Architecture.X64 => 202,
        Architecture.Arm64 => 98,
        _ => 0,
    };

    /// <summary>1: set. The kernel knows it by its address, so it never moves.</summary>
    private readonly int[] _word = GC.AllocateArray<int>(1, pinned: true);

    private FutexAlarm()
    {
    }

    /// <summary>Null: the system has none.</summary>
    public static FutexAlarm? TryCreate() => Call == 0 ? null : new FutexAlarm();

    /// <inheritdoc/>
    public void Wait(TimeSpan time)
    {
        (long seconds, long ticks) = Math.DivRem(time.Ticks, TimeSpan.TicksPerSecond);

        // It returns at once if the word is set. Whatever else ends it is an early return.
        _ = Futex(Call, ref _word[0], WaitOperation, value: 0, [seconds, ticks * TimeSpan.NanosecondsPerTick]);
        Interlocked.Exchange(ref _word[0], 0);
    }

    /// <inheritdoc/>
    public void Set()
    {
        if (Interlocked.Exchange(ref _word[0], 1) == 0) _ = Futex(Call, ref _word[0], WakeOperation, value: 1, timeout: []);
    }

    [LibraryImport("libc", EntryPoint = "syscall")]
    private static partial long Futex(long call, ref int word, long operation, long value, ReadOnlySpan<long> timeout);
}
