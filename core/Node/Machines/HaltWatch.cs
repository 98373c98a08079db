using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes.Machines;

/// <summary>
/// Finds a <see cref="LoneHalt"/> of one replica: another member has run the state machine without a break since before this node halted it. A halt of that member
/// is a break, and so is its restart. So after a halt everywhere, the nodes that still wait for the mend stay ready beside those that have it.
/// </summary>
/// <remarks>A halt counts from the start of this process at the earliest, because each start may bring other code.</remarks>
/// <param name="replica">Of this node.</param>
/// <param name="patience">In this time the other members report a halt that has hit them too.</param>
internal sealed class HaltWatch(Replica replica, TimeSpan patience)
{
    /// <summary>The members that have had no break during this halt, each with its count of starts; null: there is no halt.</summary>
    private List<(NodeId Member, uint Starts)>? _runners;
    private bool _countsBreaks;
    private bool _hasRunSinceStart;
    private TimeSpan _haltedAt;

    /// <summary>Call it whenever the replica or the registry may have changed.</summary>
    /// <param name="registry">As of the last entry applied.</param>
    /// <param name="self">This node.</param>
    /// <param name="isAnnounced">This node has applied the announcement of its start, so what it applies now is no replay of the past.</param>
    /// <param name="mayBeUp">A member that is down reports no halt, and runs nothing.</param>
    /// <param name="now">The instant of the pass.</param>
    public LoneHalt? Judge(MachineRegistry registry, NodeId self, bool isAnnounced, Predicate<NodeId> mayBeUp, TimeSpan now)
    {
        // A replayed state is hashed beside the loop, and may still turn out to differ.
        if (replica.IsRunning && (_hasRunSinceStart || replica.IsVerified))
        {
            _hasRunSinceStart |= isAnnounced;
            (_runners, _countsBreaks) = (null, false);
            return null;
        }

        if (_runners is null) _haltedAt = now;
        _runners = [.. _countsBreaks ? RunnersIn(registry, self).Intersect(_runners!) : RunnersIn(registry, self)];
        _countsBreaks = isAnnounced;

        // A command may halt all replicas at once, and must not take all nodes out of service until their reports are in.
        if (_hasRunSinceStart && replica.Fault?.Kind != HaltKind.Differs && now - _haltedAt < patience) return null;
        return _runners.Find(runner => mayBeUp(runner.Member)).Member is { IsNone: false } member ? new LoneHalt(replica.Name, member, replica.Fault) : null;
    }

    private IEnumerable<(NodeId Member, uint Starts)> RunnersIn(MachineRegistry registry, NodeId self) => registry.Programs
        .Where(program => program.Key != self.Value && program.Value.Machines.ContainsKey(replica.Name) && !replica.Record.Halts.ContainsKey(program.Key))
        .Select(program => (new NodeId(program.Key), program.Value.Starts));
}
