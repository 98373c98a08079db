namespace DEngine.Core.StateMachine.Services;

/// <summary>One instant on both clocks of a service.</summary>
/// <param name="Elapsed">See <see cref="ApplyContext.Time"/>.</param>
/// <param name="DateMs">The date in milliseconds since 1970, or 0 if the cluster has no date.</param>
internal readonly record struct ServiceTime(TimeSpan Elapsed, long DateMs)
{
    /// <summary>The date minus the elapsed time. It grows by the time that passes without being counted, as during an outage.</summary>
    public long DateOffsetMs => DateMs - WholeMs(Elapsed);

    public static ServiceTime Of(in ApplyContext context) => new(context.Time, context.DateMs);

    /// <summary>Returns the elapsed time after a delay. The sum saturates at <see cref="TimeSpan.MaxValue"/>, which is never reached.</summary>
    public static TimeSpan After(TimeSpan time, TimeSpan delay) =>
        delay > TimeSpan.MaxValue - time ? TimeSpan.MaxValue : delay > TimeSpan.Zero ? time + delay : time;

    /// <summary>
    /// Returns the time until an entry's elapsed time is certainly past a deadline. The result is zero or negative if it already is. Times are truncated to
    /// milliseconds, so a time that equals the deadline could still be early.
    /// </summary>
    public TimeSpan UntilPast(TimeSpan deadline) => TimeSpan.FromMilliseconds(Math.Min(WholeMs(deadline) + 1, WholeMs(TimeSpan.MaxValue)) - WholeMs(Elapsed));

    /// <summary>Advances both clocks by the same amount.</summary>
    public ServiceTime Add(TimeSpan time) => new(Elapsed + time, DateMs == 0 ? 0 : DateMs + WholeMs(time));

    private static long WholeMs(TimeSpan time) => time.Ticks / TimeSpan.TicksPerMillisecond;
}
