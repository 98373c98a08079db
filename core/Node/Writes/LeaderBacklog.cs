using DEngine.Core.Nodes;
using DEngine.Core.Pacing;
using DEngine.Core.Raft;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Client;
using DEngine.Protocol.Messages;

namespace DEngine.Core.Writes;

/// <summary>
/// Limits the commands that a leader has proposed for one state machine and has not applied yet, whichever members and clients sent them. They can no longer
/// be rejected, so this is the backlog that callers wait for if commands suddenly become slow. Further commands wait in the <see cref="Proposer"/>'s line,
/// where a rejection is still certain.
/// </summary>
internal sealed class LeaderBacklog(RaftNode raft, Applier applier, WriteLedger ledger, NodeOptions options)
{
    private readonly int _countMax = options.MachineBacklogMax;

    /// <summary>A follower must get its result, or its rejection, well before it stops waiting for the leader.</summary>
    private readonly TimeSpan _waitMax = options.ForwardTimeout / 2;

    /// <summary>The commands in the log after <see cref="_indexedAfter"/>, up to <see cref="_indexedThrough"/>. It is filled only under overload.</summary>
    private readonly HashSet<(ulong Session, ulong Sequence)> _unapplied = [];
    private (long Term, long AppliedIndex) _indexedAfter;
    private long _indexedThrough;

    /// <summary>Whether a command must wait until earlier ones are applied. A command that is late does not wait, so that it is rejected in time.</summary>
    /// <param name="machine">The command's state machine, or null if it is not timed.</param>
    /// <param name="delay">How long the command has waited already.</param>
    public bool MustWait(MachineCost? machine, TimeSpan delay) =>
        machine is not null && ledger.ProposedCount >= _countMax && ledger.CountFor(machine) >= _countMax && !IsLate(machine, delay);

    /// <summary>
    /// Rejects a command that would be applied too late, unless it is a retry of one that is in the log. Such a retry costs the state machine nothing, and is
    /// the only way for its caller to learn the outcome.
    /// </summary>
    public Refusal? RefusalOf(in Write write) =>
        write.Machine is { } machine && IsLate(machine, write.Delay) && !IsRetry(write.Command.Envelope) ? Refusal.SlowMachine(machine.Name) : null;

    private bool IsLate(MachineCost machine, TimeSpan delay) => delay.Ticks + (ledger.CountFor(machine) * machine.Median.Ticks) > _waitMax.Ticks;

    private bool IsRetry(in SessionEnvelope envelope)
    {
        if (envelope.SessionId == 0) return false;
        if (applier.HasApplied(envelope)) return true;
        IndexUnapplied();
        return _unapplied.Contains((envelope.SessionId, envelope.Sequence));
    }

    /// <summary>A leader's log only grows during its term, so the set needs to be rebuilt only after entries have been applied.</summary>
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
