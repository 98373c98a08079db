using DEngine.Core.Memory;
using DEngine.Core.Output;
using DEngine.Core.Pacing;
using DEngine.Core.Replication;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes;

/// <summary>Commands: proposed here while this node leads, else handed to the leader; and their way back.</summary>
public sealed partial class Node
{
    private readonly Queue<Proposal> _proposals = new();
    private readonly WaitingTable<Forwarded> _waitingForLeader;
    private readonly List<AppliedReply> _appliedReplies = [];
    private readonly ReplyBuffer _replyBytes = new();
    private readonly ForwardedCopies _copies = new();
    private TimeSpan _nextRefusalToldAt;

    /// <summary>Attempts at commands that this node has refused since its start.</summary>
    public long RefusedWrites { get; private set; }

    /// <summary>Whether this node and the voters that it has a connection to are a majority.</summary>
    public bool IsConnectedToQuorum =>
        _raft.Membership.ReachedByQuorum(this, static (node, voter) => voter == node.Id || node._ports.Network.IsConnected(voter) ? 1 : 0) > 0;

    /// <summary>How many commands wait, proposed or forwarded; never more than may (S3).</summary>
    public int PendingWrites => _proposals.Count + _waitingForLeader.Count + _unchecked.Count;

    /// <summary>Bytes of the commands that wait: never more than may, but for a single one (S3).</summary>
    public long PendingWriteBytes { get; private set; }

    /// <summary>
    /// One attempt at a command, from a client that has a session of its own. Answered exactly once, through <see cref="IReplySink.OnCommandResult"/>,
    /// possibly before this returns.
    /// </summary>
    /// <param name="token">Given back with the answer.</param>
    /// <param name="kind"><see cref="EntryKind.Command"/> or <see cref="EntryKind.RegisterSession"/>.</param>
    /// <param name="payload">Kept; must not change any more.</param>
    /// <param name="now">The instant of arrival.</param>
    public void SubmitCommand(ulong token, EntryKind kind, ReadOnlyMemory<byte> payload, TimeSpan now)
    {
        _now = now;
        if (kind == EntryKind.Command && _options.Requests?.RefusalOfTransaction(payload, Store?.Parser) is { } mistake) Tell(ReplyTarget.Sink(token), mistake);
        else Execute(ReplyTarget.Sink(token), kind, payload, now);
    }

    /// <summary>
    /// A command carried through by the node's own session: retried across leader changes, applied once. Answered exactly once, through
    /// <see cref="IReplySink.OnOperationResult"/>, by the deadline at the latest.
    /// </summary>
    /// <param name="token">Given back with the answer.</param>
    /// <param name="command">For the state machine; belongs to the node from now on.</param>
    /// <param name="deadline">When to give up.</param>
    /// <param name="now">The instant of arrival.</param>
    public void SubmitOperation(ulong token, CommandBuffer command, TimeSpan deadline, TimeSpan now) => SubmitFenced(token, command, deadline, fence: 0, now);

    /// <summary>The same with a fence: unless that is 0, the command is proposed only while this node leads in that term, and is never forwarded.</summary>
    internal void SubmitFenced(ulong token, CommandBuffer command, TimeSpan deadline, long fence, TimeSpan now)
    {
        _now = now;

        // Waiting here does not help, and another node may serve.
        if (_stopping || IsInDoubt || !_raft.IsMember || _raft.IsOutside) _ports.Replies.OnOperationResult(token, OperationOutcome.NoLeader, default);
        else if (fence != 0 && !LeadsIn(fence)) _ports.Replies.OnOperationResult(token, OperationOutcome.NoLeader, default);
        else if (_timer.CostOf(command.Payload.Span) is { } cost) _backlog.Submit(token, command, deadline, fence, cost, now);
        else _ownSession.SubmitFenced(token, command, deadline, fence, now);
    }

    /// <summary>The caller no longer waits for an operation that has not been answered: it is answered in this pass, as if its deadline had come.</summary>
    public void CancelOperation(ulong token)
    {
        if (!_backlog.TryCancel(token)) _ownSession.Cancel(token);
    }

    private bool LeadsIn(long term) => _raft.IsLeader && _raft.Term == term;

    private void Execute(ReplyTarget target, EntryKind kind, ReadOnlyMemory<byte> payload, TimeSpan now) => Admit(new(target, kind, payload, _raft.Term, now), now);

    private void ExecuteNow(in UncheckedCommand command, TimeSpan waited, in GateVerdict values, TimeSpan now)
    {
        if (RefusalOf(command, waited, values, Machines?.Feeds.SenderOf(command.Payload)) is { } refusal) Refuse(command.Target, refusal);
        else if (_raft.IsLeader) Propose(command.Target, command.Kind, command.Payload, values, now);
        else Forward(command.Target, command.Kind, command.Payload.Span, now);
    }

    /// <summary>A forwarded command is never forwarded again: the follower that sent it will learn of the new leader and decide.</summary>
    private void OnForwardedCommand(NodeId from, in ForwardedCommand command, ReadOnlySpan<byte> payload, TimeSpan now)
    {
        _raft.OnForwardedBy(from, now);
        Admit(new(ReplyTarget.ForPeer(from, command.Id), command.Kind, payload.ToArray(), command.LeaderTerm, now), now);
    }

    private void ExecuteForwarded(in UncheckedCommand command, TimeSpan waited, in GateVerdict values, TimeSpan now)
    {
        ReplyTarget target = command.Target;
        ForwardedCopy copy = LeadsIn(command.Term) ? _copies.Note(target.Peer, target.Id, _raft.Term) : ForwardedCopy.Barred;
        if (copy == ForwardedCopy.Barred)
        {
            Answer(target, CommandStatus.Unknown, default);
        }
        else if (RefusalOf(command, waited, values, sender: null) is not { } refusal)
        {
            Propose(target, command.Kind, command.Payload, values, now);
            if (copy == ForwardedCopy.Later) _copies.OnLaterCopyProposed(_raft.Log.LastIndex);
        }
        else if (copy == ForwardedCopy.First)
        {
            _copies.Bar(target.Peer, target.Id);
            Refuse(target, refusal);
        }
        else
        {
            // The first copy of the frame may have been applied.
            Answer(target, CommandStatus.Unknown, default);
        }
    }

    /// <summary>Why a command is not taken; null: it is. What cannot reach the leader, or a majority, is kept back while its outcome is certain.</summary>
    private Refusal? RefusalOf(in UncheckedCommand command, TimeSpan waited, in GateVerdict values, string? sender)
    {
        EntryKind kind = command.Kind;
        ReadOnlySpan<byte> payload = command.Payload.Span;
        if (_stopping || IsInDoubt) return Refusal.NoLeader;
        if (!command.HasRoom && IsFull(payload)) return Refusal.TooManyWrites;
        if (!_raft.IsLeader) return !_raft.Leader.IsNone && _ports.Network.IsConnected(_raft.Leader) ? null : Refusal.NoLeader;

        // The client asks again, and is told the cause as soon as its node has caught up.
        if (IsStrangersSession(kind, payload)) return Refusal.NoLeader;
        Refusal? refusal = RefusalByDisk(kind, payload) ?? RefusalByMachines(payload, sender) ?? RefusalByBacklog(payload, waited)
            ?? RefusalByLevel(payload) ?? (command.Check is { HasPassed: true } ? null : _timer.RefusalOf(_applier, payload));
        if (refusal is not null) return InRollout(refusal, payload);
        if (!_raft.TakesProposals || !IsConnectedToQuorum) return Refusal.NoLeader;
        if (kind != EntryKind.Command) return null;
        if (values.Refusal is { } lost) return lost;
        if (IsOutgrown && _timer.CostOf(payload) is not null) return Refusal.MemoryInUse;
        return Memory.RefusalOf(payload, IsOutgrown || IsHistoryInTheWay, _applier.Applied) ?? (Store is { } engine ? _quotas.RefusalOf(payload, engine) : null);
    }

    /// <summary>The command is parsed only when the disk is nearly full, which keeps the usual put cheap.</summary>
    private Refusal? RefusalByDisk(EntryKind kind, ReadOnlySpan<byte> payload)
    {
        long bytes = PendingWriteBytes + payload.Length;
        long growthBytes = Math.Max(bytes, _freeSpace.BytesKeptForCuts() + payload.Length);
        if (!_freeSpace.BlocksGrowth(growthBytes)) return null;
        NodeId full = _freeSpace.IsOwnDiskFull(growthBytes) ? Id : _fullDisks.FullVoter;
        if (_freeSpace.IsReserveUsedUp(bytes, _now) || _storeKeeper is null) return new(CommandStatus.StorageFull, RefusalCause.DiskExhausted) { Node = full };
        return AddsData(kind, payload) ? new(CommandStatus.StorageFull, RefusalCause.DiskFull) { Node = full } : null;
    }

    private bool IsFull(ReadOnlySpan<byte> payload) => RenewalReserve.IsFull(
        PendingWrites, PendingWriteBytes, _options.PendingWritesMax, _options.PendingWriteBytesMax, payload.Length,
        isRenewal: payload.Length > SessionEnvelope.HeaderSize && RenewalReserve.IsFor(payload[SessionEnvelope.HeaderSize..]));

    private void Propose(ReplyTarget target, EntryKind kind, ReadOnlyMemory<byte> payload, in GateVerdict values, TimeSpan now)
    {
        if (IsRepeatedControl(payload.Span))
        {
            Answer(target, CommandStatus.Unknown, default);
            return;
        }

        bool isProposed = _raft.Propose(kind, payload, now, out LogPosition position);
        Invariant.Holds(isProposed, "what is not refused is proposed");
        if (values.Values is { } held) _pages!.Gate.Hold(position.Index, held);
        MachineCost? cost = _timer.CostOf(payload.Span);
        PendingWriteBytes += payload.Length;

        // Small operations take many times their bytes as objects, so a long queue is parsed again when it is applied.
        StoreCommand? parsed = PendingWriteBytes <= _options.PendingWriteBytesMax / 16 ? Store?.Parser.Parsed : null;
        _proposals.Enqueue(new Proposal(position, target, payload.Length, cost, kind == EntryKind.Command ? Memory.Promise() : default, parsed));
        cost?.Proposed += 1;
    }

    private void RemoveOldestProposal()
    {
        Proposal proposal = _proposals.Dequeue();
        PendingWriteBytes -= proposal.Bytes;
        proposal.Cost?.Proposed -= 1;
        Memory.Release(proposal.Memory);
    }

    private void Refuse(ReplyTarget target, Refusal refusal)
    {
        CountRefusal(refusal.Status);
        Tell(target, refusal);
    }

    private void Tell(ReplyTarget target, Refusal refusal)
    {
        ReadOnlySpan<byte> reply = refusal.At(Id).Encode();
        bool knowsCauses = _raft.KnowsCauses(target.Route == ReplyRoute.Peer ? target.Peer : Id);
        Answer(target, refusal.Status, knowsCauses ? reply : RefusalCodec.ForRelease(refusal.Status, reply));
    }

    private void CountRefusal(CommandStatus refusal)
    {
        RefusedWrites++;
        if (_now < _nextRefusalToldAt) return;
        _nextRefusalToldAt = _now + _options.Raft.ElectionTimeoutMin;
        _ports.Observer.OnEvent(new CommandRefused(refusal, PendingWrites, PendingWriteBytes));
    }

    private void Forward(ReplyTarget target, EntryKind kind, ReadOnlySpan<byte> payload, TimeSpan now)
    {
        ulong id = _waitingForLeader.Add(new Forwarded(target, _raft.Leader, _raft.CommitIndex, payload.Length), now + _options.ForwardTimeout);
        PendingWriteBytes += payload.Length;
        _sender.Send(_raft.Leader, new ForwardedCommand(id, kind, _raft.Term), new(payload));
    }

    /// <summary>Whether the one that answers is not the one that was asked.</summary>
    private bool RefusesAnswer(NodeId from, NodeId asked)
    {
        if (from == asked) return false;
        _raft.Refuse(from, ImpossibleWord.StolenAnswer, from.Value, asked.Value);
        return true;
    }

    private void OnForwardedResult(NodeId from, in ForwardedResult result, ReadOnlySpan<byte> reply)
    {
        if (!_waitingForLeader.TryFind(result.Id, out Forwarded forwarded) || RefusesAnswer(from, forwarded.Asked)) return;
        _waitingForLeader.TryRemove(result.Id, out _);
        PendingWriteBytes -= forwarded.Bytes;

        // A session speaks of one copy of the frame only. Another may have been applied before it went, or may come when its window has moved on.
        bool isOfOneCopy = result.Status == CommandStatus.SessionWindowExceeded
            || (result.Status == CommandStatus.SessionExpired && !IsRefusedInEveryCopy(forwarded, reply));
        Answer(forwarded.Target, isOfOneCopy ? CommandStatus.Unknown : result.Status, reply);
    }

    /// <summary>
    /// Whether no copy of a command can have been applied before its session went. A copy that is applied has an index above what was committed when the
    /// command left here; had the session been known there, it would have been used there, but all its uses are below the index that the refusal names.
    /// What was committed on a directory that is no member's says nothing of that.
    /// </summary>
    private bool IsRefusedInEveryCopy(in Forwarded forwarded, ReadOnlySpan<byte> reply) =>
        _raft.IsMember && SessionReply.TryReadLastUseBefore(reply, out long index) && index <= forwarded.CommitIndex + 1;

    /// <summary>
    /// Applies what is committed, as far as the pass has time. Clients are answered after the run is published, so that a client that has its answer can read
    /// the effect here.
    /// </summary>
    private void ApplyCommitted(bool isStarting = false)
    {
        _timer.Renew();
        long last = Math.Min(_raft.CommitIndex, _applier.AppliedIndex + _options.ApplyEntriesMax);
        if (!HasEntriesToApply) return;
        StoreEngine? store = Store;
        long workEnd = (store?.Work ?? 0) + _options.Limits.Of(StepLimit.PassWork, StoreWorkMax);
        long first = _applier.AppliedIndex + 1;
        _storeKeeper?.Store.Prepare(_raft.Log, first, last);
        (long keptBefore, bool needsValues) = (store?.KeptBytes ?? 0, false);
        for (long index = first; index <= last && _timer.MayApply && (store is null || store.Work < workEnd); index++)
        {
            ref readonly Entry entry = ref _raft.Log[index];
            store?.Parser.Begin(entry.Payload, _proposals.TryPeek(out Proposal next) && next.Position == entry.Position ? next.Parsed : null);
            needsValues = _pages is not null && !_pages.MayApply(entry);
            if (needsValues) break;
            ApplyStatus status = _timer.Apply(_applier, entry, out ReadOnlySpan<byte> reply);
            _saves.OnApplied(entry);
            _storeKeeper?.Ages.OnApplied(store!.Header.Revision, _applier.Time);
            if (index >= _unansweredIndex) AnswerWaitingNotice();
            if (!_proposals.TryPeek(out Proposal proposal) || proposal.Position.Index != index) continue;
            RemoveOldestProposal();
            Invariant.Holds(proposal.Position == entry.Position, "a proposal is answered by its own entry (X1)", proposal.Position, entry.Position);
            // The state may be wrong, and then the reply is too.
            if (IsInDoubt || IsRefusalOfOneCopy(status, proposal)) _appliedReplies.Add(new AppliedReply(proposal.Target, CommandStatus.Unknown, default));
            else _appliedReplies.Add(new AppliedReply(proposal.Target, ToCommandStatus(status), _replyBytes.Add(reply)));
        }

        using (_timer.Time(nameof(IStateMachine.Publish), AppliedIndex)) _applier.Publish();
        if (store is not null) _saves.OnValuesKept(store.KeptBytes - keptBefore);
        if (needsValues) _pages!.Fetch(AppliedIndex + 1, isStarting, _now);
        foreach (AppliedReply applied in _appliedReplies) Answer(applied.Target, applied.Status, _replyBytes.Get(applied.Reply));
        _appliedReplies.Clear();
        _replyBytes.Clear();
    }

    /// <summary>
    /// Proposals belong to the term they were made in. When that ends their entries may still commit or not: unknown, never "failed" (X4).
    /// </summary>
    private void FailProposals()
    {
        while (_proposals.TryPeek(out Proposal proposal) && (proposal.Position.Term != _raft.Term || !_raft.IsLeader))
        {
            RemoveOldestProposal();
            Answer(proposal.Target, CommandStatus.Unknown, default);
        }
    }

    private void FailForwarded()
    {
        while (_waitingForLeader.TryRemoveOldest(out Forwarded forwarded)) GiveUp(forwarded);
    }

    private void ExpireForwarded(TimeSpan now)
    {
        while (_waitingForLeader.TryRemoveExpired(now, out Forwarded forwarded)) GiveUp(forwarded);
    }

    private void GiveUp(in Forwarded forwarded)
    {
        PendingWriteBytes -= forwarded.Bytes;
        Answer(forwarded.Target, CommandStatus.Unknown, default);
    }

    private void Answer(ReplyTarget target, CommandStatus status, ReadOnlySpan<byte> reply)
    {
        switch (target.Route)
        {
            case ReplyRoute.Sink:
                _ports.Replies.OnCommandResult(target.Id, status, _raft.Leader, reply);
                break;
            case ReplyRoute.Peer:
                _sender.Send(target.Peer, new ForwardedResult(target.Id, status), new(reply));
                break;
            case ReplyRoute.OwnSession:
                _ownSession.OnResult(target.Id, status, reply, _now);
                break;
            case ReplyRoute.Nobody:
                break;
            default:
                Invariant.Broken($"unknown route {target.Route}");
                break;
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

    private readonly record struct Proposal(LogPosition Position, ReplyTarget Target, int Bytes, MachineCost? Cost, PromisedMemory Memory, StoreCommand? Parsed);

    /// <summary>A command on its way to the leader, and what was committed here when it left.</summary>
    private readonly record struct Forwarded(ReplyTarget Target, NodeId Asked, long CommitIndex, int Bytes);

    private readonly record struct AppliedReply(ReplyTarget Target, CommandStatus Status, Range Reply);

    /// <summary>How the node's own session reaches the cluster: through this node, like any other client.</summary>
    private sealed class OwnSessionPort(Node node) : ISessionPort
    {
        public void Send(ulong attempt, EntryKind kind, ReadOnlyMemory<byte> payload, TimeSpan now) =>
            node.Execute(ReplyTarget.OwnSession(attempt), kind, kind == EntryKind.RegisterSession ? node.OwnSessionOwner : payload, now);

        public void Complete(ulong operation, OperationOutcome outcome, ReadOnlySpan<byte> reply)
        {
            node._backlog.OnCompleted(operation);
            node._ports.Replies.OnOperationResult(operation, outcome, reply);
        }
    }
}
