using DEngine.Simulation.Contents;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World;

namespace DEngine.Simulation.Invariants;

/// <summary>
/// The log grows only by what clients, timers and the passing of time explain. A busy loop breaks no other promise, and would only make a run slow.
/// </summary>
internal sealed class FloodChecker(SimulatedWorld world, RunPlan plan)
{
    /// <summary>An operation or a timer may bring about a session, repeats, events with their handlers' progress, and a call with its result.</summary>
    private const int EntriesPerCause = 10;

    /// <summary>Entries may be committed before their operations end, and a backlog is worked off at once.</summary>
    private const int UnexplainedMax = 500;

    private double _unexplained;
    private long _otherCauses;
    private (long Entries, long Causes, TimeSpan At) _seen;

    private long Causes => world.Operations + (world.Machine?.Fires ?? 0) + _otherCauses;

    /// <summary>A cause that is no client's operation: a request of a lock holder, or an event that a handler has passed on, perhaps long after it was emitted.</summary>
    public void OnOtherCause() => _otherCauses++;

    /// <summary>A scenario or a backup puts entries into the log.</summary>
    public void Expect(int count) => _unexplained -= count;

    /// <summary>After each event. A calm stretch of a run saves up nothing for a later flood.</summary>
    public void Look()
    {
        if (world.States.LastIndex == _seen.Entries) return;
        (long Entries, long Causes, TimeSpan At) now = (world.States.LastIndex, Causes, world.Queue.Now);
        double explained = (EntriesPerCause * (now.Causes - _seen.Causes)) + ((now.At - _seen.At) / plan.Node.Raft.HeartbeatInterval);
        _unexplained = Math.Max(Math.Min(0, _unexplained), _unexplained - explained) + now.Entries - _seen.Entries;
        _seen = now;
        world.Contents.Reach(Quantity.UnexplainedEntries, (long)_unexplained);
        if (_unexplained > UnexplainedMax)
            throw new ViolationException($"SPIN the log has {now.Entries} entries, and no operation, timer or heartbeat explains the last {_unexplained:0}");
    }
}
