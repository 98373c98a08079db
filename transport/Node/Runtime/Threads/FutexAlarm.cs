using System.Runtime.InteropServices;

namespace DEngine.Runtime.Threads;

/// <summary>
/// An alarm that sleeps on a Linux futex. The runtime's events use a process-wide lock and a condition variable, so a thread that has just been woken often
/// blocks again immediately, on the lock that the waking thread holds.
/// </summary>
internal sealed partial class FutexAlarm : IAlarm
{
    /// <summary><c>FUTEX_WAIT</c> and <c>FUTEX_WAKE</c>, within one process.</summary>
    private const int WaitOperation = 128, WakeOperation = 129;

    /// <summary>The number of the futex system call, or 0 if it is not known for this platform.</summary>
    private static readonly long Call = !OperatingSystem.IsLinux() ? 0 : RuntimeInformation.ProcessArchitecture switch
    {
        Architecture.X64 => 202,
        Architecture.Arm64 => 98,
        _ => 0,
    };

    /// <summary>The futex word, which is 1 while the alarm is set. The kernel identifies it by its address, so it is pinned.</summary>
    private readonly int[] _word = GC.AllocateArray<int>(1, pinned: true);

    private FutexAlarm()
    {
    }

    /// <summary>Creates an alarm, or returns null if futexes are not available on this platform.</summary>
    public static FutexAlarm? TryCreate() => Call == 0 ? null : new FutexAlarm();

    /// <inheritdoc/>
    public void Wait(TimeSpan time)
    {
        (long seconds, long ticks) = Math.DivRem(time.Ticks, TimeSpan.TicksPerSecond);

        // The call returns immediately if the word is set. Any other reason for it to end counts as an early return.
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
