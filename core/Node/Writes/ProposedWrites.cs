using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Access;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Writes;

/// <summary>
/// Tracks the writes that this leader has appended to its log, until their entries are applied or its term ends. It then releases their costs and responds to
/// them.
/// </summary>
internal sealed class ProposedWrites(
    RaftNode raft, ServingCondition condition, AccessControl access, PendingWriteTracker pendingWrites, WriteResponder responder, ForwardedCopies copies)
{
    /// <summary>The proposals, in log order.</summary>
    private readonly Queue<Proposal> _proposals = new();

    /// <summary>The responses for the entries that this pass has applied but not published yet.</summary>
    private readonly List<AppliedWrite> _applied = [];
    private readonly ReplyBuffer _replyBytes = new();

    public int Count => _proposals.Count;

    /// <param name="position">The position of the write's entry.</param>
    /// <param name="write">The write, which is already counted in the <see cref="PendingWriteTracker"/>.</param>
    /// <param name="cost">The sum of the costs that the checks returned.</param>
    /// <param name="parsed">The command, if a check has parsed it and it is worth keeping.</param>
    /// <param name="isLaterCopy">Whether another copy of this forwarded write may have been proposed before.</param>
    public void Add(LogPosition position, in Write write, in WriteCost cost, StoreCommand? parsed, bool isLaterCopy)
    {
        pendingWrites.Charge(cost);
        _proposals.Enqueue(new Proposal(position, write.Target, write.Bytes, cost, parsed, isLaterCopy));
    }

    /// <summary>
    /// Whether a member's control command is already in the log. Members retry it until they have applied it, and each copy of a check requests new responses,
    /// so the copies would fill a slow log faster than it commits.
    /// </summary>
    public bool HasSameControlCommand(in Write write)
    {
        if (!write.IsInternal) return false;
        foreach (Proposal proposal in _proposals)
        {
            bool mayBeSame = proposal.Bytes == write.Bytes && proposal.Position.Term == raft.Term;
            if (mayBeSame && write.Command.Payload.Span.SequenceEqual(raft.Log[proposal.Position.Index].Payload.Span)) return true;
        }

        return false;
    }

    /// <summary>Returns the parsed command of the next entry to apply, or null if it has to be parsed again.</summary>
    public StoreCommand? ParsedAt(LogPosition position) => _proposals.TryPeek(out Proposal next) && next.Position == position ? next.Parsed : null;

    /// <summary>If this node proposed the entry, keeps the response to its write until <see cref="SendResponses"/> is called.</summary>
    public void OnApplied(LogPosition position, ApplyStatus status, ReadOnlySpan<byte> reply)
    {
        if (!_proposals.TryPeek(out Proposal proposal) || proposal.Position.Index != position.Index) return;
        RemoveOldest();
        Invariant.Holds(proposal.Position == position, "a proposal is completed by its own entry (X1)", proposal.Position, position);

        // A state that may differ from the cluster's may also produce a wrong reply.
        bool isCertain = !condition.IsStateUntrusted && !IsRejectionOfOneCopy(status, proposal);
        _applied.Add(isCertain ? new(proposal.Target, ToCommandStatus(status), _replyBytes.Add(reply)) : new(proposal.Target, CommandStatus.Unknown, default));
    }

    /// <summary>
    /// Sends the responses for the applied entries. Call it after the entries are published, so that a caller that has its response can read the effect on this
    /// node.
    /// </summary>
    public void SendResponses(TimeSpan now)
    {
        foreach (AppliedWrite applied in _applied) responder.Respond(applied.Target, applied.Status, _replyBytes.Get(applied.Reply), now);
        _applied.Clear();
        _replyBytes.Clear();
    }

    /// <summary>
    /// Completes the writes of a term that has ended. Their entries may or may not be committed later, so their outcome is unknown, and never "failed" (X4).
    /// </summary>
    public void OnTermEnded(TimeSpan now)
    {
        while (_proposals.TryPeek(out Proposal proposal) && !raft.LeadsIn(proposal.Position.Term))
        {
            RemoveOldest();
            responder.RespondUnknown(proposal.Target, now);
        }
    }

    private static CommandStatus ToCommandStatus(ApplyStatus status) => status switch
    {
        ApplyStatus.Applied or ApplyStatus.Duplicate => CommandStatus.Applied,
        ApplyStatus.SessionExpired => CommandStatus.SessionExpired,
        ApplyStatus.SequenceReused or ApplyStatus.SequenceForgotten => CommandStatus.SequenceInvalid,
        ApplyStatus.SessionWindowExceeded => CommandStatus.SessionWindowExceeded,
        ApplyStatus.Malformed => CommandStatus.Malformed,
        _ => throw new InvariantViolationException($"unknown apply status {status}"),
    };

    private void RemoveOldest()
    {
        Proposal proposal = _proposals.Dequeue();
        pendingWrites.Release(proposal.Cost);
        pendingWrites.Remove(proposal.Bytes);
    }

    /// <summary>Returns true if a rejection may apply to only one copy of a forwarded command, whose frame can arrive twice (X4).</summary>
    private bool IsRejectionOfOneCopy(ApplyStatus status, in Proposal proposal)
    {
        // An earlier copy may have been applied before the session ended or its client acknowledged the command.
        if (proposal.IsLaterCopy) return status is not (ApplyStatus.Applied or ApplyStatus.Duplicate);

        // No session records that a command without credentials was rejected, so a later copy could be applied after authentication is disabled.
        return status == ApplyStatus.Malformed && access.State.IsEnabled && proposal.Target.Route == ReplyRoute.Peer
            && !copies.TryBarAfter(proposal.Position.Index, proposal.Target.Peer, proposal.Target.Id);
    }

    private readonly record struct Proposal(LogPosition Position, ReplyTarget Target, int Bytes, WriteCost Cost, StoreCommand? Parsed, bool IsLaterCopy);

    private readonly record struct AppliedWrite(ReplyTarget Target, CommandStatus Status, Range Reply);
}
