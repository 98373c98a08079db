namespace DEngine.Core.StateMachine.Times;

/// <summary>
/// One record in the timeline that maps dates to revisions. A mark is either a range of consecutive store changes with the dates of the first and the last,
/// or a step, which is a jump of the cluster's date. Dates are in milliseconds since 1970.
/// </summary>
/// <param name="Index">The index of the first change, or of the entry that recorded the step.</param>
/// <param name="Revision">The store's revision after the mark. For a range of changes, this is the index of the last change.</param>
/// <param name="FirstMs">The date of the first change, or the date before the step.</param>
/// <param name="LastMs">The date of the last change, or the date after the step. It can be earlier than the first date only for a step.</param>
/// <param name="IsStep">True for a step of the date, and false for a range of changes.</param>
internal readonly record struct TimeMark(long Index, long Revision, long FirstMs, long LastMs, bool IsStep)
{
    /// <summary>
    /// Returns true if both marks hold changes of the same second, minute, hour or day. An interval includes its end, so that the revision at a whole second is
    /// exact.
    /// </summary>
    public bool CanJoin(in TimeMark next, long unitMs) => !IsStep && !next.IsStep && (FirstMs - 1) / unitMs == (next.LastMs - 1) / unitMs;

    public TimeMark Join(in TimeMark next) => this with { Revision = next.Revision, LastMs = next.LastMs };
}
