using DEngine.Core.Pacing;

namespace DEngine.Runtime.EventLoop;

/// <summary>Finds out what has held a loop up. The loop calls all members but <see cref="Look"/> and <see cref="Hanging"/>.</summary>
/// <param name="threshold">Shorter delays are not reported.</param>
/// <param name="gcPauses">How long the garbage collector has paused the process so far.</param>
/// <param name="report">Called on the loop, and by <see cref="Look"/>.</param>
internal sealed class StallWatcher(TimeSpan threshold, Func<TimeSpan> gcPauses, Action<LoopStall> report) : IMachineCallWatcher
{
    private readonly Lock _looking = new();
    private MachineCall _call;

    /// <summary>Calls and returns so far: odd during a call.</summary>
    private long _steps;
    private (MachineCall Call, TimeSpan Took) _longest;
    private MachineCall _reported;
    private TimeSpan _gcPausesSeen;
    private (long Steps, TimeSpan At, bool IsReported) _seen;

    /// <summary>The call that has been reported as hanging, and has not returned since; null: there is none. Any thread.</summary>
    public MachineCall? Hanging
    {
        get
        {
            lock (_looking) return _seen.IsReported && _seen.Steps == Volatile.Read(ref _steps) ? _reported : null;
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

    /// <summary>Forgets what has happened so far.</summary>
    public void Reset() => (_longest, _gcPausesSeen) = (default, gcPauses());

    /// <summary>A pass is over; <c>dueAt &lt;= beganAt &lt;= endedAt</c>.</summary>
    public void OnPass(TimeSpan dueAt, TimeSpan beganAt, TimeSpan endedAt)
    {
        TimeSpan held = endedAt - dueAt;
        if (held >= threshold)
        {
            // The collector first: its pause also lengthens the call that it interrupts.
            report(gcPauses() - _gcPausesSeen >= held / 2 ? new LoopStall(StallCause.GarbageCollection, held)
                : _longest.Took >= held / 2 ? StallOf(StallCause.StateMachine, held, _longest.Call)
                : new LoopStall(beganAt - dueAt >= held / 2 ? StallCause.NotScheduled : StallCause.LongPass, held));
        }

        Reset();
    }

    /// <summary>Reports, once, a call that is still the one of an earlier look. A timer calls this.</summary>
    public void Look(TimeSpan now)
    {
        lock (_looking)
        {
            long steps = Volatile.Read(ref _steps);
            MachineCall call = _call;

            // The call is whole only if the loop has not gone on while it was read.
            Interlocked.MemoryBarrier();
            if (steps != _seen.Steps || steps != Volatile.Read(ref _steps)) _seen = (steps, now, false);
            if (steps % 2 == 0 || _seen.IsReported || now - _seen.At < threshold) return;
            (_seen.IsReported, _reported) = (true, call);
            report(StallOf(StallCause.StateMachineHangs, now - _seen.At, call));
        }
    }

    private static LoopStall StallOf(StallCause cause, TimeSpan duration, in MachineCall call) => new(cause, duration, call.Member, call.Machine, call.Index);
}
