using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Reads;

/// <summary>
/// Decides when a read may be served; the caller then reads the value from the state machine. The reads of one pass form a batch, which waits twice: for the
/// leader to confirm an index, and for this node to apply that index (R5).
/// </summary>
internal sealed class Reader(
    RaftNode raft, Applier applier, ServingCondition condition, MessageSender sender, IReplySink replies, NodeOptions options, ulong firstId)
{
    /// <summary>Takes the place of a read index if the batch cannot be served.</summary>
    private const long Failed = -1;

    private readonly WaitingTable<ReadBatch> _askedOfLeader = new(firstId);
    private readonly Queue<ConfirmedBatch> _waitingForApply = new();
    private readonly Stack<List<ulong>> _spareTokens = new();

    /// <summary>The tokens of this pass's reads.</summary>
    private List<ulong> _linearizable = [], _lease = [];

    /// <summary>The number of waiting reads, which never exceeds the limit (S3).</summary>
    public int Count { get; private set; }

    /// <summary>When <see cref="Expire"/> next has work to do, or null if no read is waiting.</summary>
    public TimeSpan? NextDeadline => Deadline.Earlier(
        Deadline.Earlier(_askedOfLeader.NextDeadline, raft.NextReadDeadline), _waitingForApply.TryPeek(out ConfirmedBatch oldest) ? oldest.Deadline : null);

    /// <inheritdoc cref="Node.SubmitRead"/>
    public void Submit(ulong token, ReadConsistency consistency)
    {
        Invariant.Holds(consistency is ReadConsistency.Eventual or ReadConsistency.Linearizable or ReadConsistency.Lease,
            "a read has a valid consistency level", consistency, token);
        if (ImmediateStatus(consistency) is { } status)
        {
            replies.OnReadResult(token, status, applier.AppliedIndex);
            return;
        }

        Count++;
        (consistency == ReadConsistency.Lease ? _lease : _linearizable).Add(token);
    }

    /// <summary>Requests the read index for the reads that arrived in this pass.</summary>
    public void BeginBatches(TimeSpan now)
    {
        if (_lease.Count > 0) Begin(ref _lease, ReadConsistency.Lease, now);
        if (_linearizable.Count > 0) Begin(ref _linearizable, ReadConsistency.Linearizable, now);
    }

    public void OnRequest(NodeId from, in ReadIndexRequest request, TimeSpan now)
    {
        raft.OnForwardedBy(from, now);
        var batch = new ReadBatch(null, from, request.Id);
        if (raft.TryEndorsedRead(from, request, out long index)) Finish(batch, index, now);
        else if (raft.IsLeader) ConfirmAsLeader(batch, request.Consistency, now);
        else Finish(batch, Failed, now);
    }

    public void OnResponse(NodeId from, in ReadIndexResponse response, TimeSpan now)
    {
        if (_askedOfLeader.TryFind(response.Id, out ReadBatch asked) && from != asked.Peer)
        {
            raft.ReportWrongResponder(from, asked.Peer);
            return;
        }

        if (_askedOfLeader.TryRemove(response.Id, out ReadBatch batch)) Finish(batch, response.Index, now);
    }

    /// <summary>
    /// Releases the reads that were waiting for the entries just applied, and handles those that a quorum has confirmed in this pass. Called after entries have
    /// been applied.
    /// </summary>
    public void CompleteReads(TimeSpan now)
    {
        // The indexes of later batches are almost always higher, so a batch loses little by waiting for the one before it.
        while (_waitingForApply.TryPeek(out ConfirmedBatch oldest) && oldest.Index <= applier.AppliedIndex && raft.MatchesLeaderThrough(applier.AppliedIndex))
        {
            _waitingForApply.Dequeue();
            ReleaseApplied(oldest.Tokens);
        }

        while (raft.TryTakeRead(out ReadBatch batch, out long index))
        {
            if (batch.Tokens is { } tokens && index != Failed && index <= applier.AppliedIndex) ReleaseApplied(tokens);
            else Finish(batch, index, now);
        }
    }

    /// <summary>
    /// Fails the batches that were sent to the leader. That node may no longer lead, so its response may never arrive. A caller can always retry.
    /// </summary>
    public void OnTermEnded(TimeSpan now)
    {
        while (_askedOfLeader.TryRemoveOldest(out ReadBatch batch)) Finish(batch, Failed, now);
    }

    public void Expire(TimeSpan now)
    {
        while (raft.TryTakeExpiredRead(now, out ReadBatch batch)) Finish(batch, Failed, now);
        while (_askedOfLeader.TryRemoveExpired(now, out ReadBatch batch)) Finish(batch, Failed, now);

        // A node that is cut off after the confirmation never gets the entries. All batches have the same timeout, so the oldest expires first.
        while (_waitingForApply.TryPeek(out ConfirmedBatch oldest) && oldest.Deadline <= now)
        {
            _waitingForApply.Dequeue();
            Release(oldest.Tokens, ReadStatus.NoLeader);
        }
    }

    /// <summary>Returns the status with which a read completes immediately, or null if the read has to be confirmed.</summary>
    private ReadStatus? ImmediateStatus(ReadConsistency consistency)
    {
        if (condition.IsStopping) return ReadStatus.Stopping;

        // A former member may have a stale state, which is good enough for an eventual read.
        bool isEventual = consistency == ReadConsistency.Eventual;
        if (isEventual ? !condition.MayShow : !condition.ServesAsMember) return ReadStatus.NoLeader;
        if (Count >= options.PendingReadsMax) return ReadStatus.Overloaded;
        return isEventual ? ReadStatus.Ready : null;
    }

    private void Begin(ref List<ulong> tokens, ReadConsistency consistency, TimeSpan now)
    {
        var batch = new ReadBatch(tokens, NodeId.None, 0);
        tokens = _spareTokens.TryPop(out List<ulong>? spare) ? spare : [];
        if (raft.IsLeader)
        {
            ConfirmAsLeader(batch, consistency, now);
        }
        else if (raft.Leader.IsNone)
        {
            Finish(batch, Failed, now);
        }
        else
        {
            ulong id = _askedOfLeader.Add(batch with { Peer = raft.Leader }, now + options.ForwardTimeout);
            sender.Send(raft.Leader, raft.NewReadRequest(id, consistency));
        }
    }

    private void ConfirmAsLeader(ReadBatch batch, ReadConsistency consistency, TimeSpan now)
    {
        if (consistency == ReadConsistency.Lease && raft.TryLeaseRead(now, out long index))
        {
            Finish(batch, index, now);
            return;
        }

        bool asked = raft.RequestRead(batch, now + options.ForwardTimeout, now);
        Invariant.Holds(asked, "a leader accepts reads");
    }

    /// <summary>
    /// Handles a batch whose read index is known. A follower's batch gets the index as its response, and this node's own batch waits until the index is
    /// applied.
    /// </summary>
    private void Finish(ReadBatch batch, long index, TimeSpan now)
    {
        if (batch.Tokens is null) sender.Send(batch.Peer, new ReadIndexResponse(batch.RemoteId, index));
        else if (index < 0) Release(batch.Tokens, ReadStatus.NoLeader);
        else _waitingForApply.Enqueue(new ConfirmedBatch(index, batch.Tokens, now + options.ForwardTimeout));
    }

    private void ReleaseApplied(List<ulong> tokens) => Release(tokens, condition.IsStateUntrusted || !raft.IsMember ? ReadStatus.NoLeader : ReadStatus.Ready);

    private void Release(List<ulong> tokens, ReadStatus status)
    {
        Invariant.Holds(tokens.Count <= Count, "every completed read was counted (S3)", tokens.Count, Count);
        foreach (ulong token in tokens) replies.OnReadResult(token, status, applier.AppliedIndex);
        Count -= tokens.Count;
        tokens.Clear();
        _spareTokens.Push(tokens);
    }

    private readonly record struct ConfirmedBatch(long Index, List<ulong> Tokens, TimeSpan Deadline);
}
