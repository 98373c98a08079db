using DEngine.Core.Nodes;
using DEngine.Core.Pacing;
using DEngine.Core.Raft;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Client;
using DEngine.Protocol.Messages;

namespace DEngine.Core.Writes;

/// <summary>
/// Rejects a command if the leader's backlog for its state machine would take too long to apply. Members stay below that limit by queuing their own operations
/// (<see cref="OperationBacklog"/>), but clients with their own sessions do not. A command never waits here, because it would delay all later writes.
/// </summary>
internal sealed class LeaderBacklog(RaftNode raft, Applier applier, PendingWriteTracker ledger, NodeOptions options)
{
    /// <summary>A follower must get its result, or its rejection, well before it stops waiting for the leader.</summary>
    private readonly TimeSpan _backlogMax = options.ForwardTimeout / 2;

    /// <summary>The commands in the log after <see cref="_indexedAfter"/>, up to <see cref="_indexedThrough"/>. It is filled only under overload.</summary>
    private readonly HashSet<(ulong Session, ulong Sequence)> _unapplied = [];
    private (long Term, long AppliedIndex) _indexedAfter;
    private long _indexedThrough;

    /// <summary>
    /// Rejects a command that would be applied too late. Only the commands before it count, so an empty backlog always accepts one and the estimate
    /// cannot become stuck. The retry of a write that is in the log is never rejected: it costs the state machine nothing, and is the only way for its caller
    /// to learn the outcome.
    /// </summary>
    public Rejection? RejectionOf(in Write write) =>
        write.Machine is { } machine && IsLate(machine, write.Delay) && !IsRetry(write.Command.Envelope) ? Rejection.SlowMachine(machine.Name) : null;

    private bool IsLate(MachineCost machine, TimeSpan delay) => delay.Ticks + (ledger.CountFor(machine) * machine.Median.Ticks) > _backlogMax.Ticks;

    private bool IsRetry(in SessionEnvelope envelope)
    {
        if (envelope.SessionId == 0) return false;
        if (applier.HasApplied(envelope)) return true;
        IndexUnapplied();
        return _unapplied.Contains((envelope.SessionId, envelope.Sequence));
    }

    /// <summary>
    /// Adds the unapplied commands to the set. A leader's log only grows during its term, so the set needs to be rebuilt only after entries have been applied.
    /// </summary>
    private void IndexUnapplied()
    {
        if (_indexedAfter != (raft.Term, applier.AppliedIndex))
        {
            _unapplied.Clear();
            _indexedAfter = (raft.Term, applier.AppliedIndex);
            _indexedThrough = applier.AppliedIndex;
        }

        while (_indexedThrough < raft.Log.LastIndex)
        {
            var command = new UnwrappedCommand(raft.Log[++_indexedThrough]);
            if (command.HasEnvelope) _unapplied.Add((command.Envelope.SessionId, command.Envelope.Sequence));
        }
    }
}
