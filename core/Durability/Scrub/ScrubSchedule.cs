using System.ComponentModel;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Scrub;

/// <summary>When the next piece of what is on disk is to be read again. One thread: the one that drives the storage.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ScrubSchedule
{
    private readonly ScrubLimits? _limits;
    private TimeSpan _passBegan;
    private TimeSpan _next;

    /// <param name="limits">Null: nothing is read again.</param>
    /// <param name="now">The instant of the start.</param>
    public ScrubSchedule(ScrubLimits? limits, TimeSpan now)
    {
        limits?.Validate();
        _limits = limits;
        _passBegan = _next = limits is null ? now : now + limits.Interval;
    }

    /// <summary>When the next piece is due; null: never.</summary>
    public TimeSpan? NextAt => _limits is null ? null : _next;

    /// <summary>The most that the next piece may have.</summary>
    public int PieceBytes => _limits?.PieceBytes ?? 0;

    /// <summary>A piece has been read. Only with limits: without them none is due.</summary>
    public void OnStep(in ScrubStep step, TimeSpan now)
    {
        Invariant.Holds(_limits is not null, "a piece is read only when one is due");
        _next = now + TimeSpan.FromSeconds((double)step.Bytes / _limits.BytesPerSecond);
        if (!step.EndsPass) return;
        TimeSpan begins = _passBegan + _limits.Interval;
        if (begins > _next) _next = begins;
        _passBegan = _next;
    }
}
