using DEngine.Protocol.Primitives;

namespace DEngine.Core.Scrub;

/// <summary>Schedules the steps of a scrub, which rereads the data on disk. Use it only on the thread that drives the storage.</summary>
internal sealed class ScrubSchedule
{
    private readonly ScrubLimits? _limits;
    private TimeSpan _passBegan;
    private TimeSpan _next;

    /// <param name="limits">The limits, or null to disable scrubbing.</param>
    /// <param name="now">The current time.</param>
    public ScrubSchedule(ScrubLimits? limits, TimeSpan now)
    {
        limits?.Validate();
        _limits = limits;
        _passBegan = _next = limits is null ? now : now + limits.Interval;
    }

    /// <summary>Gets the time of the next step, or null if scrubbing is disabled.</summary>
    public TimeSpan? NextAt => _limits is null ? null : _next;

    /// <summary>Gets the maximum number of bytes to read in the next step.</summary>
    public int PieceBytes => _limits?.PieceBytes ?? 0;

    /// <summary>Records a completed step. Call it only if the schedule has limits, because otherwise no step is scheduled.</summary>
    public void OnStep(in ScrubStep step, TimeSpan now)
    {
        Invariant.Holds(_limits is not null, "a scrub step runs only if the schedule has limits");
        _next = now + TimeSpan.FromSeconds((double)step.Bytes / _limits.BytesPerSecond);
        if (!step.EndsPass) return;
        TimeSpan begins = _passBegan + _limits.Interval;
        if (begins > _next) _next = begins;
        _passBegan = _next;
    }
}
