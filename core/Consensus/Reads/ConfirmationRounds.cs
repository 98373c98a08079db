using DEngine.Protocol.Primitives;

namespace DEngine.Core.Reads;

/// <summary>
/// The rounds in which a leader asks its peers whether they still follow it (thesis §6.4). A round is a number that counts on over terms, and the instant at
/// which it started: what is confirmed was true at that instant, not when the answers came.
/// </summary>
/// <param name="remembered">
/// How many rounds back a round's start is remembered; a power of two. A confirmation older than that renews no lease; nothing else depends on it.
/// </param>
internal sealed class ConfirmationRounds(int remembered)
{
    private readonly TimeSpan[] _startedAt = new TimeSpan[remembered];

    /// <summary>The round that was started last; 0 before the first.</summary>
    public long Last { get; private set; }

    /// <summary>When that was.</summary>
    public TimeSpan LastStartedAt => _startedAt[Last & (remembered - 1)];

    /// <summary>The last round was started in this pass: its messages have not left yet, so it confirms whatever was asked before them (R1).</summary>
    public bool IsStarting { get; private set; }

    /// <summary>Starts the next round.</summary>
    public long Start(TimeSpan now)
    {
        Invariant.Holds(now >= LastStartedAt, "rounds start one after the other", now, LastStartedAt);
        Last++;
        _startedAt[Last & (remembered - 1)] = now;
        IsStarting = true;
        return Last;
    }

    /// <summary>When a round started; false when that is forgotten, or the round has never been.</summary>
    public bool TryGetStart(long round, out TimeSpan startedAt)
    {
        Invariant.Holds(round <= Last, "only a round that was started is confirmed", round, Last);
        startedAt = _startedAt[round & (remembered - 1)];
        return round > 0 && Last - round < remembered;
    }

    /// <summary>The messages of the pass are about to leave.</summary>
    public void EndPass() => IsStarting = false;
}
