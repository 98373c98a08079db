using DEngine.Protocol.Log;

namespace DEngine.Simulation.Machines;

/// <summary>
/// The time that an own state machine is told: the stamp of the entry, plus all the time that was skipped before that entry. To the state machine a skip looks
/// like a cluster that was idle for so long. The engine notices nothing, so an hour costs no heartbeats and ends no session.
/// </summary>
internal sealed class MachineClock
{
    /// <summary>Each total holds for the entries after its index. Neither column ever decreases, so the time never goes back.</summary>
    private readonly List<(long AfterIndex, TimeSpan Total)> _skips = [(0, TimeSpan.Zero)];
    private long _newestIndex;

    /// <summary>Affects only entries that no replica has applied yet, so that all replicas are told the same time for an entry.</summary>
    public void Skip(TimeSpan time) => _skips.Add((_newestIndex, Limit(_skips[^1].Total + time)));

    public TimeSpan TimeOf(long index, TimeSpan stamp)
    {
        _newestIndex = Math.Max(_newestIndex, index);
        return Limit(stamp + _skips.FindLast(skip => skip.AfterIndex < index).Total);
    }

    private static TimeSpan Limit(TimeSpan time) => time < EntryStamp.TimeMax ? time : EntryStamp.TimeMax;
}
