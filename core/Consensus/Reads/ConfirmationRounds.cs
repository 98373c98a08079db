using DEngine.Protocol.Primitives;

namespace DEngine.Core.Reads;

/// <summary>
/// The rounds in which a leader asks its followers to confirm that it still leads (thesis §6.4). A round has a number, which keeps rising across terms, and a
/// start time. A confirmation proves leadership at that start time, not at the time when the responses arrive.
/// </summary>
/// <param name="remembered">
/// The number of rounds whose start time is kept, which must be a power of two. A confirmation of an older round still confirms reads, but it renews neither
/// the lease nor the tenure, and gives no sample of the round-trip time or of the follower's clock.
/// </param>
internal sealed class ConfirmationRounds(int remembered)
{
    private readonly TimeSpan[] _startedAt = new TimeSpan[remembered];

    /// <summary>The number of the latest round, or 0 before the first.</summary>
    public long Last { get; private set; }

    /// <summary>The start time of the latest round.</summary>
    public TimeSpan LastStartedAt => _startedAt[Last & (remembered - 1)];

    /// <summary>
    /// Whether the latest round was started in this pass. Its messages have not been sent yet, so it can confirm every read that has arrived so far (R1).
    /// </summary>
    public bool IsStarting { get; private set; }

    /// <summary>Starts the next round, and returns its number.</summary>
    public long Start(TimeSpan now)
    {
        Invariant.Holds(now >= LastStartedAt, "round start times never decrease", now, LastStartedAt);
        Last++;
        _startedAt[Last & (remembered - 1)] = now;
        IsStarting = true;
        return Last;
    }

    /// <summary>Gets the start time of a round. Returns false if the round is too old to be remembered, or if the number is not that of a round.</summary>
    public bool TryGetStart(long round, out TimeSpan startedAt)
    {
        Invariant.Holds(round <= Last, "only a round that was started is confirmed", round, Last);
        startedAt = _startedAt[round & (remembered - 1)];
        return round > 0 && Last - round < remembered;
    }

    /// <summary>Called at the end of a pass, just before its messages are sent. Later reads need a new round.</summary>
    public void EndPass() => IsStarting = false;
}
