namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// The clock that leases run on. It counts the time between two of the store's entries of one term, which one leader has measured. Those spans never overlap in
/// real time, so no lease ends early; and the time between two terms, in which clients cannot renew, does not count (V3).
/// </summary>
/// <param name="NowMs">What it has counted.</param>
/// <param name="Term">Of the last entry that it has seen.</param>
/// <param name="StampMs">The cluster's time in that entry.</param>
internal readonly record struct LeaseClock(long NowMs, long Term, long StampMs)
{
    /// <summary>While there are leases a leader writes more often than this. A longer gap means that it was frozen, and could not be reached either.</summary>
    public const long StepMsMax = 3000;

    /// <summary>The clock after an entry of a term, with a time of the cluster.</summary>
    public LeaseClock At(long term, TimeSpan time)
    {
        long stampMs = time.Ticks / TimeSpan.TicksPerMillisecond;
        return new LeaseClock(NowMs + (term == Term ? Math.Clamp(stampMs - StampMs, 0, StepMsMax) : 0), term, stampMs);
    }
}
