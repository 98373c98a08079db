using DEngine.Core.Pacing;

namespace DEngine.Runtime.EventLoop;

/// <summary>Determines the cause of event loop stalls. The loop calls all members except <see cref="CheckForHang"/> and <see cref="Hanging"/>.</summary>
/// <param name="threshold">Shorter delays are not reported.</param>
/// <param name="gcPauses">Returns the total time for which the garbage collector has paused the process.</param>
/// <param name="report">Reports a stall. It is called on the event loop, and by <see cref="CheckForHang"/>.</param>
internal sealed class StallWatcher(TimeSpan threshold, Func<TimeSpan> gcPauses, Action<LoopStall> report) : IMachineCallWatcher
{
    private readonly Lock _checkLock = new();
    private MachineCall _call;

    /// <summary>The number of calls plus the number of returns so far. It is odd during a call.</summary>
    private long _steps;
    private (MachineCall Call, TimeSpan Took) _longest;
    private MachineCall _reported;
    private TimeSpan _gcPausesSeen;
    private (long Steps, TimeSpan At, bool IsReported) _lastHangCheck;

    /// <summary>The call that has been reported as hanging and has not returned since, or null if there is none. Thread-safe.</summary>
    public MachineCall? Hanging
    {
        get
        {
            lock (_checkLock) return _lastHangCheck.IsReported && _lastHangCheck.Steps == Volatile.Read(ref _steps) ? _reported : null;
        }
    }

    public void OnCall(in MachineCall call)
    {
        _call = call;
        Volatile.Write(ref _steps, _steps + 1);
    }

    public void OnReturn(TimeSpan took)
    {
        Volatile.Write(ref _steps, _steps + 1);
        if (took > _longest.Took) _longest = (_call, took);
    }

    /// <summary>Discards the measurements taken so far.</summary>
    public void Reset() => (_longest, _gcPausesSeen) = (default, gcPauses());

    /// <summary>Reports a stall if the pass that just ended was delayed for too long. Requires <c>dueAt &lt;= beganAt &lt;= endedAt</c>.</summary>
    public void OnPass(TimeSpan dueAt, TimeSpan beganAt, TimeSpan endedAt)
    {
        TimeSpan held = endedAt - dueAt;
        if (held >= threshold)
        {
            // Check the garbage collector first, because its pause also lengthens the call that it interrupts.
            report(gcPauses() - _gcPausesSeen >= held / 2 ? new LoopStall(StallCause.GarbageCollection, held)
                : _longest.Took >= held / 2 ? StallOf(StallCause.StateMachine, held, _longest.Call)
                : new LoopStall(beganAt - dueAt >= held / 2 ? StallCause.NotScheduled : StallCause.LongPass, held));
        }

        Reset();
    }

    /// <summary>Reports a call as hanging, once, if it is still the same call as in an earlier check. A timer calls this method.</summary>
    public void CheckForHang(TimeSpan now)
    {
        lock (_checkLock)
        {
            long steps = Volatile.Read(ref _steps);
            MachineCall call = _call;

            // The copy of the call is consistent only if the loop did not advance while it was read.
            Interlocked.MemoryBarrier();
            if (steps != _lastHangCheck.Steps || steps != Volatile.Read(ref _steps)) _lastHangCheck = (steps, now, false);
            if (steps % 2 == 0 || _lastHangCheck.IsReported || now - _lastHangCheck.At < threshold) return;
            (_lastHangCheck.IsReported, _reported) = (true, call);
            report(StallOf(StallCause.StateMachineHangs, now - _lastHangCheck.At, call));
        }
    }

    private static LoopStall StallOf(StallCause cause, TimeSpan duration, in MachineCall call) => new(cause, duration, call.Member, call.Machine, call.Index);
}
