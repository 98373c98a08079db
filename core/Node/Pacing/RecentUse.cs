namespace DEngine.Core.Pacing;

/// <summary>
/// Decides whether this node may use a large window, which is the number of commands that it may have in flight for one state machine. It counts the recently
/// applied commands of this node's session, minus a penalty for those of other sessions. The count is high only while this node sends almost all commands and
/// the cluster completes them quickly, which is when a large window is safe. Every node applies the same log, so the nodes need no messages to agree that at
/// most one of them has such a window.
/// </summary>
/// <param name="period">The count covers the last one to two periods.</param>
internal sealed class RecentUse(TimeSpan period)
{
    /// <summary>The count does not grow while other sessions send more than one command for this many of this node's.</summary>
    private const int Penalty = 16;

    /// <summary>A little more than the largest window, so that the count reacts to another sender within one round trip.</summary>
    private const int CountMax = 1024;

    /// <summary>The penalty must outlast the commands that this node still has in flight, or those would open its window again.</summary>
    private const int CountMin = -2 * CountMax;

    private int _countInPeriod;
    private TimeSpan _periodEndsAt;

    public int Count { get; private set; }

    public void OnApplied(int commands, bool isOwn)
    {
        int change = isOwn ? commands : -Penalty * commands;
        Count = Math.Clamp(Count + change, CountMin, CountMax);
        _countInPeriod = Math.Clamp(_countInPeriod + change, CountMin, CountMax);
    }

    /// <summary>Forgets the commands that are no longer recent.</summary>
    public void Tick(TimeSpan now)
    {
        if (now < _periodEndsAt) return;
        Count = now < _periodEndsAt + period ? _countInPeriod : 0;
        _countInPeriod = 0;
        _periodEndsAt = now + period;
    }
}
