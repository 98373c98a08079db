using DEngine.Core.DiskSpace;
using DEngine.Core.Nodes.Machines;
using DEngine.Core.Persistence;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Named;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Client;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;

namespace DEngine.Core.Nodes;

/// <summary>The application's state machines: see <see cref="MachineKeeper"/>.</summary>
public sealed partial class Node
{
    private readonly IMachineSetHolder? _machineHolder;
    private readonly ServiceKeeper? _services;

    /// <summary>Null: the node's state machine is no <see cref="StateMachineSet"/>.</summary>
    internal MachineKeeper? Machines { get; }

    /// <summary>What state machines would be told of an entry that is proposed at an instant.</summary>
    internal ServiceTime ServiceTimeAt(TimeSpan now) => TimesAt(now) is var (time, date) ? new(time, date?.DateMsAt(time) ?? 0) : default;

    private Refusal? RefusalByMachines(ReadOnlySpan<byte> payload, string? sender)
    {
        if (Machines is null || !SessionEnvelope.TryRead(payload, out SessionEnvelope envelope)) return null;
        return Machines.RefusalOf(_machineHolder!.PartOf(envelope.Command), _now, sender, Access.UserOf(envelope.Command));
    }

    private Refusal InRollout(Refusal refusal, ReadOnlySpan<byte> payload) => Machines is not null && SessionEnvelope.TryRead(payload, out SessionEnvelope envelope)
        ? NewerCode.Explain(refusal, _machineHolder!.PartOf(envelope.Command), Machines.Set.Registry, Id) : refusal;

    /// <summary>A leader admits by this rule, and every log writes by it, or an admitted command could block the log of a full follower (D7).</summary>
    private bool AddsData(EntryKind kind, ReadOnlySpan<byte> payload) => DiskGrowth.IsCausedBy(kind, payload)
        && !(Machines is not null && SessionEnvelope.TryRead(payload, out SessionEnvelope envelope) && Machines.MakesRoom(_machineHolder!.PartOf(envelope.Command)));

    private bool AddsData(PersistBatch batch)
    {
        foreach (ref readonly Entry entry in batch.Entries)
        {
            if (AddsData(entry.Kind, entry.Payload.Span)) return true;
        }

        return false;
    }

    /// <summary>Without a session: a control command that is applied twice changes nothing the second time.</summary>
    private void SubmitControl(byte[] command)
    {
        if (!_stopping && !IsInDoubt) Execute(ReplyTarget.Nobody, EntryKind.Command, CommandBuffer.Copy(command).Fill(0, 0, 0), _now);
    }

    /// <summary>
    /// Whether a member's control command is in this leader's log already, and not applied yet. Members repeat it until they have applied it, and each copy of a
    /// check calls for new answers: the copies would fill a slow log faster than it commits.
    /// </summary>
    private bool IsRepeatedControl(ReadOnlySpan<byte> payload)
    {
        if (Machines is null || !SessionEnvelope.TryRead(payload, out SessionEnvelope envelope) || envelope.SessionId != 0) return false;
        if (!MachineControl.IsIn(envelope.Command)) return false;
        foreach (Proposal proposal in _proposals)
        {
            if (proposal.Bytes == payload.Length && proposal.Position.Term == _raft.Term
                && payload.SequenceEqual(_raft.Log[proposal.Position.Index].Payload.Span)) return true;
        }

        return false;
    }

    private void TendMachines(TimeSpan now)
    {
        if (Machines is null) return;
        if (Machines.NextToCatchUp is { } replica) _timer.CatchUp(replica, AppliedIndex);
        Machines.Tick(_applier.Applied, now);
        if (Machines.Set.Replicas.IsEmpty) return;
        bool mayPropose = _raft.IsLeader && !_stopping && !IsInDoubt && !_applier.LacksData && !_freeSpace.BlocksGrowth(PendingWriteBytes) && !IsOutgrown;
        _services!.Tick(_applier.Applied, mayPropose, _machineHolder!.SkippedTime is { } skipped ? ServiceTimeAt(now).Add(skipped) : null, now);
    }
}
