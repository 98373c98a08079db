namespace DEngine.Core.StateMachine.Times;

/// <summary>Consecutive changes of the store with the dates of the first and the last, or one step of the date. Dates are milliseconds since 1970.</summary>
/// <param name="Index">Of the first change, or of the entry that recorded the step.</param>
/// <param name="Revision">The store's revision after it. For changes that is the index of the last one.</param>
/// <param name="FirstMs">The date of the first change, or the date from which the step went.</param>
/// <param name="LastMs">The date of the last change, or the date to which the step went. Only a step may go back.</param>
/// <param name="IsStep">Which of the two it is.</param>
internal readonly record struct TimeMark(long Index, long Revision, long FirstMs, long LastMs, bool IsStep)
{
    /// <summary>Whether both hold changes of one second, minute, hour or day. A second includes its end, so that the revision at a whole second is exact.</summary>
    public bool CanJoin(in TimeMark next, long unitMs) => !IsStep && !next.IsStep && (FirstMs - 1) / unitMs == (next.LastMs - 1) / unitMs;

    public TimeMark Join(in TimeMark next) => this with { Revision = next.Revision, LastMs = next.LastMs };
}
