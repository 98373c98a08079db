using DEngine.Core.Nodes;
using DEngine.Core.Pacing;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Writes;

/// <summary>
/// The one way for a caller's write into a leader's log. The write is entered in the <see cref="WriteLedger"/>, and each <see cref="IWriteCheck"/> judges it.
/// Then it is refused, or proposed, or it waits in line. Writes never overtake each other, so all that come later wait behind it.
/// <para>
/// <see cref="RaftNode.Propose"/> appends a proposed write to the log in memory, and <see cref="Persister"/> gives it to the disk at the end of the pass.
/// <see cref="ProposedWrites"/> answers the caller when the entry is applied.
/// </para>
/// </summary>
internal sealed class Proposer(
    RaftNode raft, ServingCondition condition, WriteLedger ledger, WriteAnswers answers, ProposedWrites proposed, ForwardedCopies copies, NodeOptions options)
{
    /// <summary>Parsed commands take many times their bytes, so they are kept only while the ledger has at most one part in so many of its limit.</summary>
    private const int ParsedShare = 16;

    private readonly Queue<Write> _line = new();

    /// <summary>When the line last went on after it had waited for another thread; null while it waits. Such a wait says nothing about a state machine's speed.</summary>
    private TimeSpan? _resumedAt = TimeSpan.Zero;

    /// <summary>In the order in which they are asked.</summary>
    public required IWriteCheck[] Checks { private get; init; }

    /// <summary>The one of the checks that can make a write wait.</summary>
    public required ValueCheck Values { private get; init; }

    /// <summary>Has the JSON of services' commands parsed on another thread.</summary>
    public required CommandChecks JsonChecks { private get; init; }

    public required MachineTimer Timer { private get; init; }

    /// <summary>Null: the node has no key-value store.</summary>
    public required StoreKeeper? Store { private get; init; }

    /// <summary>The writes in line.</summary>
    public int Count => _line.Count;

    /// <summary>When <see cref="DecideWaiting"/> next has something to do; null: not before another thread has answered, or an entry is applied.</summary>
    public TimeSpan? NextDeadline(TimeSpan now) => IsFirstReady(now) || JsonChecks.IsGathering ? TimeSpan.Zero : AwaitedJsonCheck(now)?.DueAt;

    /// <summary>Takes a write of this leader's own callers, or one that a follower has forwarded. That is never forwarded again, even if this node does not lead.</summary>
    public void Submit(in Write write, TimeSpan now)
    {
        if (!ledger.TryEnter(write))
        {
            Refuse(write, condition.Serves ? Refusal.TooManyWrites : Refusal.NoLeader, now);
            return;
        }

        CommandCheck? jsonCheck = raft.IsLeader ? JsonChecks.Begin(write.Command, now) : null;
        bool mustQueue = raft.IsLeader && (_line.Count > 0 || !Timer.MayCheck || jsonCheck is not null);
        if (!mustQueue && Judge(write, now) is { Wait: GateWait.None } verdict)
        {
            CarryOut(write, verdict, now);
            return;
        }

        _line.Enqueue(write with { JsonCheck = jsonCheck });
        if (AwaitedJsonCheck(now) is not null) _resumedAt = null;
    }

    /// <summary>Decides the writes in line, until one has to wait or the pass has no more time for state machines.</summary>
    public void DecideWaiting(TimeSpan now)
    {
        while (Timer.MayCheck && IsFirstReady(now))
        {
            Write write = _line.Peek();
            TimeSpan resumedAt = _resumedAt ?? now;
            Verdict verdict = Judge(write with { Delay = now - (resumedAt > write.ArrivedAt ? resumedAt : write.ArrivedAt) }, now);
            if (verdict.Wait != GateWait.None)
            {
                Values.OnWaiting(verdict.Wait, _line, now);
                _resumedAt = null;
                return;
            }

            _line.Dequeue();
            Values.OnDecided();
            _resumedAt = resumedAt;
            CarryOut(write, verdict, now);
            if (AwaitedJsonCheck(now) is not null) _resumedAt = null;
        }
    }

    /// <summary>Decides a write that has waited for earlier entries to be applied, before the node proposes entries of its own. It would wait for those too.</summary>
    public void OnApplied(TimeSpan now)
    {
        if (Values.WaitsForLog) DecideWaiting(now);
    }

    private bool IsFirstReady(TimeSpan now) => _line.Count > 0 && AwaitedJsonCheck(now) is null && !Values.IsClosed;

    /// <summary>The job on another thread that the first write in line waits for; null: there is none.</summary>
    private CheckJob? AwaitedJsonCheck(TimeSpan now) => _line.TryPeek(out Write first) && first.JsonCheck?.Job is { } job && job.IsAwaited(now) ? job : null;

    /// <summary>The first check that does not take the write decides. If all take it, the verdict has the sum of their costs.</summary>
    private Verdict Judge(in Write write, TimeSpan now)
    {
        bool isBarred = write.IsForwarded && copies.IsBarred(write.Target.Peer, write.Target.Id, write.Term);
        if (!condition.Serves || !raft.LeadsIn(write.Term) || isBarred) return Refusal.NoLeader;
        Store?.Engine.Parser.Begin(write.Command.Payload);
        WriteCost cost = default;
        foreach (IWriteCheck check in Checks)
        {
            Verdict verdict = check.Judge(write, now);
            if (!verdict.Takes) return verdict;
            cost += verdict.Cost;
        }

        return new Verdict(Cost: cost);
    }

    private void CarryOut(in Write write, in Verdict verdict, TimeSpan now)
    {
        if (verdict.Refusal is { } refusal)
        {
            ledger.Remove(write.Bytes);
            Refuse(write, refusal, now);
            return;
        }

        bool isLaterCopy = write.IsForwarded && copies.Note(write.Target.Peer, write.Target.Id, write.Term) == ForwardedCopy.Later;
        Propose(write, verdict.Cost, now);
        if (isLaterCopy) copies.OnLaterCopyProposed(raft.Log.LastIndex);
    }

    private void Propose(in Write write, in WriteCost cost, TimeSpan now)
    {
        if (proposed.HasSameControlCommand(write))
        {
            ledger.Remove(write.Bytes);
            answers.AnswerUnknown(write.Target, now);
            return;
        }

        bool isProposed = raft.Propose(write.Command.Kind, write.Command.Payload, now, out LogPosition position);
        Invariant.Holds(isProposed, "a write that no check refuses is proposed");
        Values.OnProposed(position.Index, cost);
        StoreCommand? parsed = ledger.Bytes <= options.PendingWriteBytesMax / ParsedShare ? Store?.Engine.Parser.Parsed : null;
        proposed.Add(position, write, cost, parsed);
    }

    /// <summary>A forwarded frame may arrive twice. Its refusal is certain only if this is the first copy, and the later ones are barred from the log (X4).</summary>
    private void Refuse(in Write write, Refusal refusal, TimeSpan now)
    {
        ReplyTarget target = write.Target;
        if (write.IsForwarded && !(raft.LeadsIn(write.Term) && copies.TryBarFirst(target.Peer, target.Id, write.Term))) answers.AnswerUnknown(target, now);
        else answers.Refuse(target, refusal, now);
    }
}
