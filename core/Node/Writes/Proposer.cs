using DEngine.Core.Nodes;
using DEngine.Core.Pacing;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Writes;

/// <summary>
/// The only path for a caller's write into a leader's log. The write is counted in the <see cref="PendingWriteTracker"/>, and each
/// <see cref="IWriteCheck"/> checks it.
/// It is then rejected, proposed, or queued. Writes never overtake each other, so all later writes wait behind a queued one.
/// <para>
/// <see cref="RaftNode.Propose"/> appends a proposed write to the log in memory, and <see cref="Persister"/> submits it to the disk at the end of the pass.
/// <see cref="ProposedWrites"/> responds to the caller when the entry is applied.
/// </para>
/// </summary>
internal sealed class Proposer(
    RaftNode raft, ServingCondition condition, PendingWriteTracker pendingWrites,
    WriteResponder responder, ProposedWrites proposed, ForwardedCopies copies, NodeOptions options)
{
    /// <summary>
    /// Parsed commands take many times their encoded size, so they are kept only while the pending writes use at most their byte limit divided by this number.
    /// </summary>
    private const int ParsedBytesDivisor = 16;

    private readonly Queue<Write> _queue = new();

    /// <summary>
    /// When the queue last resumed after waiting for another thread, or null while it is waiting. Such a wait says nothing about a state machine's speed.
    /// </summary>
    private TimeSpan? _resumedAt = TimeSpan.Zero;

    /// <summary>The checks, in the order in which they run.</summary>
    public required IWriteCheck[] Checks { private get; init; }

    /// <summary>The only one of the checks that can make a write wait.</summary>
    public required ValueCheck Values { private get; init; }

    /// <summary>Parses the JSON of services' commands on another thread.</summary>
    public required CommandChecks JsonChecks { private get; init; }

    public required MachineTimer Timer { private get; init; }

    /// <summary>The store's maintenance component, or null if the node has no key-value store.</summary>
    public required StoreMaintenance? Store { private get; init; }

    /// <summary>The number of queued writes.</summary>
    public int Count => _queue.Count;

    /// <summary>
    /// Returns when <see cref="DecideWaiting"/> next has work to do, or null if it has none until another thread responds or an entry is applied.
    /// </summary>
    public TimeSpan? NextDeadline(TimeSpan now) => IsFirstReady(now) || JsonChecks.IsGathering ? TimeSpan.Zero : AwaitedJsonCheck(now)?.DueAt;

    /// <summary>
    /// Submits a write from this leader's own callers, or one that a follower has forwarded. A forwarded write is never forwarded again, even if this node is
    /// not the leader.
    /// </summary>
    public void Submit(in Write write, TimeSpan now)
    {
        if (!pendingWrites.TryEnter(write))
        {
            Reject(write, condition.Serves ? Rejection.TooManyWrites : Rejection.NoLeader, now);
            return;
        }

        CommandCheck? jsonCheck = raft.IsLeader ? JsonChecks.Begin(write.Command, now) : null;
        bool mustQueue = raft.IsLeader && (_queue.Count > 0 || !Timer.MayCheck || jsonCheck is not null);
        if (!mustQueue && RunChecks(write, now) is { Wait: GateWait.None } result)
        {
            ProposeOrReject(write, result, now);
            return;
        }

        _queue.Enqueue(write with { JsonCheck = jsonCheck });
        if (AwaitedJsonCheck(now) is not null) _resumedAt = null;
    }

    /// <summary>Processes the queued writes until one has to wait or the pass has no more time for state machines.</summary>
    public void DecideWaiting(TimeSpan now)
    {
        while (Timer.MayCheck && IsFirstReady(now))
        {
            Write write = _queue.Peek();
            TimeSpan resumedAt = _resumedAt ?? now;
            WriteCheckResult result = RunChecks(write with { Delay = now - (resumedAt > write.ArrivedAt ? resumedAt : write.ArrivedAt) }, now);
            if (result.Wait != GateWait.None)
            {
                Values.OnWaiting(result.Wait, _queue, now);
                _resumedAt = null;
                return;
            }

            _queue.Dequeue();
            Values.OnDecided();
            _resumedAt = resumedAt;
            ProposeOrReject(write, result, now);
            if (AwaitedJsonCheck(now) is not null) _resumedAt = null;
        }
    }

    /// <summary>
    /// Processes a write that was waiting for earlier entries to be applied. Call it before the node proposes entries of its own, because the write would have
    /// to wait for those too.
    /// </summary>
    public void OnApplied(TimeSpan now)
    {
        if (Values.WaitsForLog) DecideWaiting(now);
    }

    private bool IsFirstReady(TimeSpan now) => _queue.Count > 0 && AwaitedJsonCheck(now) is null && !Values.IsClosed;

    /// <summary>Returns the job on another thread that the first queued write is waiting for, or null if there is none.</summary>
    private CheckJob? AwaitedJsonCheck(TimeSpan now) => _queue.TryPeek(out Write first) && first.JsonCheck?.Job is { } job && job.IsAwaited(now) ? job : null;

    /// <summary>
    /// Runs the checks, and returns the result of the first one that does not accept the write. If all accept it, the result has the sum of their costs.
    /// </summary>
    private WriteCheckResult RunChecks(in Write write, TimeSpan now)
    {
        bool isBarred = write.IsForwarded && copies.IsBarred(write.Target.Peer, write.Target.Id, write.Term);
        if (!condition.Serves || !raft.LeadsIn(write.Term) || isBarred) return Rejection.NoLeader;
        Store?.Engine.Parser.Begin(write.Command.Payload);
        WriteCost cost = default;
        foreach (IWriteCheck check in Checks)
        {
            WriteCheckResult result = check.Check(write, now);
            if (!result.IsAccepted) return result;
            cost += result.Cost;
        }

        return new WriteCheckResult(Cost: cost);
    }

    private void ProposeOrReject(in Write write, in WriteCheckResult result, TimeSpan now)
    {
        if (result.Rejection is { } rejection)
        {
            pendingWrites.Remove(write.Bytes);
            Reject(write, rejection, now);
            return;
        }

        bool isLaterCopy = write.IsForwarded && copies.RecordArrival(write.Target.Peer, write.Target.Id, write.Term) == ForwardedCopy.Later;
        Propose(write, result.Cost, isLaterCopy, now);
        if (isLaterCopy) copies.OnLaterCopyProposed(raft.Log.LastIndex);
    }

    private void Propose(in Write write, in WriteCost cost, bool isLaterCopy, TimeSpan now)
    {
        if (proposed.HasSameControlCommand(write))
        {
            pendingWrites.Remove(write.Bytes);
            responder.RespondUnknown(write.Target, now);
            return;
        }

        bool isProposed = raft.Propose(write.Command.Kind, write.Command.Payload, now, out LogPosition position);
        Invariant.Holds(isProposed, "a write that passes every check is proposed");
        Values.OnProposed(position.Index, cost);
        StoreCommand? parsed = pendingWrites.Bytes <= options.PendingWriteBytesMax / ParsedBytesDivisor ? Store?.Engine.Parser.Parsed : null;
        proposed.Add(position, write, cost, parsed, isLaterCopy);
    }

    /// <summary>
    /// Rejects a write. A forwarded frame may arrive twice, so its rejection is certain only if this is the first copy and later copies are barred from the log
    /// (X4).
    /// </summary>
    private void Reject(in Write write, Rejection rejection, TimeSpan now)
    {
        ReplyTarget target = write.Target;
        if (write.IsForwarded && !(raft.LeadsIn(write.Term) && copies.TryBarFirst(target.Peer, target.Id, write.Term))) responder.RespondUnknown(target, now);
        else responder.Reject(target, rejection, now);
    }
}
