using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using DEngine.Threads;

namespace DEngine.Runtime.Threads;

/// <summary>
/// A lock on which one thread can wait. What is done under the lock is atomic to every other thread. The waiter is woken only after the lock is released,
/// because the operating system often runs it immediately in place of the waking thread, and it would spin on a lock which that thread still holds.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "A caller may post at any time, also after the node has stopped. The event holds no descriptor.")]
internal sealed class Gate<TThreads>(IAlarm? alarm = null)
    where TThreads : struct, IThreads
{
    private AutoResetEvent? _signal;
    private bool _hasWaiter;
    private bool _isWakeDue;

    /// <summary>Acquires the lock until the result is disposed of.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public Held Hold([CallerMemberName] string at = "")
    {
        TThreads.Enter(this, at);
        return new Held(this);
    }

    /// <summary>
    /// Releases the lock and waits for <see cref="Wake"/>, for at most the given time. It may return early. The caller must hold the lock, and must always be
    /// the same thread.
    /// </summary>
    public void Wait(TimeSpan time)
    {
        if (alarm is null) _signal ??= new AutoResetEvent(initialState: false);
        _hasWaiter = true;
        TThreads.Exit(this);
        if (alarm is null) TThreads.Wait(_signal!, time);
        else alarm.Wait(time);
        TThreads.Enter(this, nameof(Wait));
        _hasWaiter = false;
    }

    /// <summary>Wakes the waiter, if there is one, when the lock is released. The caller must hold the lock.</summary>
    public void Wake()
    {
        _isWakeDue |= _hasWaiter;
        _hasWaiter = false;
    }

    private void Release()
    {
        bool isWakeDue = _isWakeDue;
        _isWakeDue = false;
        TThreads.Exit(this);
        if (!isWakeDue) return;
        if (alarm is null) TThreads.Set(_signal!);
        else alarm.Set();
    }

    /// <summary>Releases the lock when it is disposed of.</summary>
    internal readonly ref struct Held(Gate<TThreads> gate)
    {
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public void Dispose() => gate.Release();
    }
}
