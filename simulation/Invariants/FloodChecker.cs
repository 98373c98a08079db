using DEngine.Simulation.Contents;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World;

namespace DEngine.Simulation.Invariants;

/// <summary>
/// Checks that the log grows only as much as clients, timers and elapsed time explain. A busy loop violates no other guarantee, and would only make a run slow.
/// </summary>
internal sealed class FloodChecker(SimulatedWorld world, RunPlan plan)
{
    /// <summary>
    /// The number of entries that one operation or timer may cause: a session, retries, events and their handlers' progress, and an external call with its
    /// result.
    /// </summary>
    private const int EntriesPerCause = 10;

    /// <summary>
    /// The tolerated number of unexplained entries. Entries are appended before their operations finish, and a backlog is processed in a burst.
    /// </summary>
    private const int UnexplainedMax = 500;

    private double _unexplained;
    private long _otherCauses;
    private (long Entries, long Causes, TimeSpan At) _lastObserved;

    private long Causes => world.Operations + (world.Machine?.Fires ?? 0) + _otherCauses;

    /// <summary>
    /// Records a cause of entries that is not a client operation: a lock holder's request, or an event that a handler has forwarded, possibly long after it was
    /// emitted.
    /// </summary>
    public void OnOtherCause() => _otherCauses++;

    /// <summary>Allows for <paramref name="count"/> additional entries, such as those that a scenario or a backup puts into the log.</summary>
    public void Expect(int count) => _unexplained -= count;

    /// <summary>Checks the growth of the log after each event. A quiet period earns no credit for a later flood.</summary>
    public void Observe()
    {
        // Count entries when the leader appends them, because a long time without a quorum may pass before they are committed.
        long appended = world.LeaderOr(-1) is >= 0 and var leader ? world.Nodes[leader].Node!.Raft.Log.LastIndex : 0;
        long entries = Math.Max(appended, world.States.LastIndex);
        if (entries <= _lastObserved.Entries) return;
        (long Entries, long Causes, TimeSpan At) now = (entries, Causes, world.Queue.Now);
        double explained = (EntriesPerCause * (now.Causes - _lastObserved.Causes)) + ((now.At - _lastObserved.At) / plan.Node.Raft.HeartbeatInterval);
        _unexplained = Math.Max(Math.Min(0, _unexplained), _unexplained - explained) + now.Entries - _lastObserved.Entries;
        _lastObserved = now;
        world.Contents.RecordMax(Quantity.UnexplainedEntries, (long)_unexplained);
        if (_unexplained > UnexplainedMax)
            throw new ViolationException($"SPIN the log has {now.Entries} entries, and no operation, timer or heartbeat explains the last {_unexplained:0}");
    }
}
