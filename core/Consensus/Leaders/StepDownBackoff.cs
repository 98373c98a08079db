using DEngine.Core.Raft;

namespace DEngine.Core.Leaders;

/// <summary>
/// The delays that keep a node from giving up leadership again and again. They must outlive a term, because each step-down ends one.
/// </summary>
/// <remarks>
/// A leader cannot tell a link that loses entries from a link or a disk that is only slow. So each time it steps down because of a stall, it waits twice as
/// long in its next term, and anything that makes progress at all gets enough time after a few elections (E6).
/// </remarks>
internal sealed class StepDownBackoff(RaftOptions options)
{
    private const int DoublingsMax = 10;

    /// <summary>The doublings are forgotten after this many election timeouts without a stall.</summary>
    private const int TimeoutsRemembered = 1000;

    /// <summary>For this many election timeouts after a stall, the node leaves the election to the others.</summary>
    private const int AbstentionTimeouts = 3;

    /// <summary>A transfer blocks membership changes, so this many election timeouts pass between two transfers for disk space.</summary>
    private const int TimeoutsBetweenHandOvers = 10;

    private TimeSpan _stalledAt;

    /// <summary>How many times the limit for a stall has been doubled.</summary>
    public int Doublings { get; private set; }

    /// <summary>
    /// The node does not campaign before this time, unless another node has led meanwhile. After stepping down for a stall it has the longest log, so
    /// it would otherwise be elected again.
    /// </summary>
    public TimeSpan AbstainsUntil { get; private set; } = TimeSpan.MinValue;

    public TimeSpan NextHandOverForSpaceAt { get; private set; }

    /// <summary>Called once per heartbeat while commits are stalled.</summary>
    public void OnStalled(TimeSpan now)
    {
        if (now - _stalledAt > options.ElectionTimeoutMax * TimeoutsRemembered) Doublings = 0;
        _stalledAt = now;
    }

    public void OnStepDownForStall(TimeSpan now)
    {
        Doublings = Math.Min(Doublings + 1, DoublingsMax);
        AbstainsUntil = now + (options.ElectionTimeoutMax * AbstentionTimeouts);
    }

    public void OnHandOverForSpace(TimeSpan now) => NextHandOverForSpaceAt = now + (options.ElectionTimeoutMax * TimeoutsBetweenHandOvers);
}
