using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using DEngine.Threads;

namespace DEngine.Runtime.Threads;

/// <summary>
/// A lock that one thread can wait at. What is done under it is one step for every other thread. The waiter is woken after the lock is released: the system
/// often runs it at once in place of the waker, and it would spin for a lock that the waker still holds.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "A caller may post at any time, also after the node has stopped. The event holds no descriptor.")]
internal sealed class Gate<TThreads>(IAlarm? alarm = null)
    where TThreads : struct, IThreads
{
    private AutoResetEvent? _signal;
    private bool _hasWaiter;
    private bool _isWakeDue;

    /// <summary>Takes the gate until the result is disposed of.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public Held Hold([CallerMemberName] string at = "")
    {
        TThreads.Enter(this, at);
        return new Held(this);
    }

    /// <summary>Releases the gate until <see cref="Wake"/>, at most that long; may return early. Holder only, and always the same thread.</summary>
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

    /// <summary>Wakes the waiter, if there is one, when the gate is released. Holder only.</summary>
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

    /// <summary>The gate is held.</summary>
    internal readonly ref struct Held(Gate<TThreads> gate)
    {
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public void Dispose() => gate.Release();
    }
}
