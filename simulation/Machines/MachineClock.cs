using DEngine.Core.StateMachine;
using DEngine.Protocol.Log;

namespace DEngine.Simulation.Machines;

/// <summary>
/// Computes the time that an application state machine sees: the entry's timestamp, plus all the time that was skipped before that entry. To the state machine,
/// a skip looks like a cluster that was idle for that long. The engine notices nothing, so skipping an hour costs no heartbeats and ends no session.
/// </summary>
internal sealed class MachineClock
{
    /// <summary>The end of the year 9999.</summary>
    private const long DateMsMax = 253_402_300_799_999;

    /// <summary>
    /// The cumulative skipped time, where each total applies to the entries after its index. Neither value ever decreases, so time never goes back.
    /// </summary>
    private readonly List<(long AfterIndex, TimeSpan Total)> _skips = [(0, TimeSpan.Zero)];
    private long _newestIndex;

    /// <summary>Skips time. This affects only entries that no replica has applied yet, so that all replicas see the same time for an entry.</summary>
    public void Skip(TimeSpan time) => _skips.Add((_newestIndex, Limit(_skips[^1].Total + time)));

    /// <summary>Skips time immediately before an entry, unless a replica has already applied that entry or a later one.</summary>
    /// <param name="context">The entry's context.</param>
    /// <param name="skipFrom">Returns the time to skip, given the context that the entry would have without this skip.</param>
    public void SkipBefore(in ApplyContext context, Func<ApplyContext, TimeSpan> skipFrom)
    {
        if (context.Index <= _newestIndex) return;
        _newestIndex = context.Index - 1;
        Skip(skipFrom(Later(context, SkippedBefore(context.Index))));
    }

    /// <summary>Returns a context that a replica was given, advanced by the time that has been skipped since. No later entry has an earlier time.</summary>
    public ApplyContext After(in ApplyContext original) => Later(original, SkippedBefore(original.Index + 1) - SkippedBefore(original.Index));

    public TimeSpan SkippedBefore(long index) => _skips[^1].AfterIndex < index ? _skips[^1].Total : _skips.FindLast(skip => skip.AfterIndex < index).Total;

    public TimeSpan TimeOf(long index, TimeSpan stamp) => Limit(stamp + SkippedBefore(index));

    /// <summary>Returns the context to give to a replica. Its time and its date are advanced by the same amount, and no later skip affects it.</summary>
    public ApplyContext Shift(in ApplyContext context)
    {
        _newestIndex = Math.Max(_newestIndex, context.Index);
        return Later(context, SkippedBefore(context.Index));
    }

    private static ApplyContext Later(in ApplyContext context, TimeSpan skipped)
    {
        TimeSpan time = Limit(context.Time + skipped);
        long skippedMs = (time - context.Time).Ticks / TimeSpan.TicksPerMillisecond;
        return context with { Time = time, DateMs = context.DateMs == 0 ? 0 : Math.Min(context.DateMs + skippedMs, DateMsMax) };
    }

    private static TimeSpan Limit(TimeSpan time) => time < EntryStamp.TimeMax ? time : EntryStamp.TimeMax;
}
