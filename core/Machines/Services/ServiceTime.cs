namespace DEngine.Core.StateMachine.Services;

/// <summary>One instant on both clocks of a service.</summary>
/// <param name="Elapsed">See <see cref="ApplyContext.Time"/>.</param>
/// <param name="DateMs">In milliseconds since 1970; 0: the cluster has no date.</param>
internal readonly record struct ServiceTime(TimeSpan Elapsed, long DateMs)
{
    /// <summary>The date minus the elapsed time. It grows by the time that passes without being counted, as during an outage.</summary>
    public long DateOffsetMs => DateMs - WholeMs(Elapsed);

    public static ServiceTime Of(in ApplyContext context) => new(context.Time, context.DateMs);

    /// <summary>The elapsed time after a delay. The sum stops at <see cref="TimeSpan.MaxValue"/>, which never comes.</summary>
    public static TimeSpan After(TimeSpan time, TimeSpan delay) => delay > TimeSpan.MaxValue - time ? TimeSpan.MaxValue : delay > TimeSpan.Zero ? time + delay : time;

    /// <summary>How long until an entry's elapsed time is certainly past a deadline; zero or less: it is. Times are cut to milliseconds, so an equal one could be early.</summary>
    public TimeSpan UntilPast(TimeSpan deadline) => TimeSpan.FromMilliseconds(Math.Min(WholeMs(deadline) + 1, WholeMs(TimeSpan.MaxValue)) - WholeMs(Elapsed));

    /// <summary>Both clocks move alike.</summary>
    public ServiceTime Add(TimeSpan time) => new(Elapsed + time, DateMs == 0 ? 0 : DateMs + WholeMs(time));

    private static long WholeMs(TimeSpan time) => time.Ticks / TimeSpan.TicksPerMillisecond;
}
