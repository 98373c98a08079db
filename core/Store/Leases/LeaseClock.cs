namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// The clock that leases run on. It adds up the time between consecutive store entries of the same term, as measured by that term's leader. These intervals
/// never overlap in real time, so no lease expires early. The time between two terms, when clients cannot renew, is not counted (V3).
/// </summary>
/// <param name="NowMs">The total time that has been counted.</param>
/// <param name="Term">The term of the last entry that advanced the clock.</param>
/// <param name="StampMs">The cluster time in that entry.</param>
internal readonly record struct LeaseClock(long NowMs, long Term, long StampMs)
{
    /// <summary>
    /// The most that one entry can advance the clock. While leases exist, a leader writes more often than this. A longer gap means that the leader was frozen,
    /// and so was unreachable too.
    /// </summary>
    public const long StepMsMax = 3000;

    /// <summary>Returns the clock after an entry with the given term and cluster time.</summary>
    public LeaseClock At(long term, TimeSpan time)
    {
        long stampMs = time.Ticks / TimeSpan.TicksPerMillisecond;
        return new LeaseClock(NowMs + (term == Term ? Math.Clamp(stampMs - StampMs, 0, StepMsMax) : 0), term, stampMs);
    }
}
