using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.Persistence;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes;

/// <summary>The end of a pass: what has been decided leaves, in the one order that is safe.</summary>
public sealed partial class Node
{
    private readonly Stack<PersistBatch> _spareBatches = new();
    private readonly Queue<(long Ticket, PersistBatch Batch)> _submitted = new();
    private readonly HeldPromises _held = new();
    private Membership? _toldMembers;

    /// <summary>Messages that wait for the disk.</summary>
    internal int HeldPromises => _held.Count;

    /// <summary>
    /// Ends the pass. Order: requests that waited under an ended term are answered; everything that must become durable is submitted under one ticket; the gate
    /// of reads is narrowed; messages that may overtake the disk go out, and may be on the wire at once; promises whose ticket is back go out; what is
    /// committed is applied and published; clients are answered; the gate opens again (R7).
    /// </summary>
    public void Pump(TimeSpan now)
    {
        Send(now);
        Apply(now);
    }

    /// <summary>The first half of <see cref="Pump"/>: up to the messages.</summary>
    internal void Send(TimeSpan now)
    {
        _now = now;
        Effects effects = _raft.Effects;
        _addresses.Refresh(now);
        if (TellEvents(effects)) EndTerm(now);
        BeginReads(now);
        _raft.FinishPass(now);
        Gate.BeforeSending(_raft, AppliedIndex, !MayShow, now);
        SubmitPersist(effects);
        SubmitSnapshotRequests(effects);
        _sender.Send(effects.Outbox);
        effects.Outbox.Clear();
        CompareDigests(now);
        AskForFill(now);

        // Promises made in this pass rest on the latest ticket: it covers everything that is in memory now (D1).
        _held.Add(_raft.LastTicket, effects.AfterPersist);
        ReleasePromises();
    }

    /// <summary>The second half of <see cref="Pump"/>.</summary>
    internal void Apply(TimeSpan now)
    {
        ApplyCommitted();
        Gate.AfterApplying(_raft, AppliedIndex, !MayShow, now);

        // Before the node proposes entries of its own, for which the command would have to wait again.
        if (_pages?.Gate.Wait == GateWait.ForLog) CheckWaiting(now);
        TendMachines(now);
        if (!KeepsAllFiles) _pages?.SweepIfDue(now);
        MaintainStore(now);
        if (!KeepsAllFiles) SaveIfDue();
        ReleaseAppliedReads();
        FinishConfirmedReads();
        Archive?.Tick(AppliedIndex, isTrusted: !IsInDoubt && !_applier.LacksData, now);
        if (!KeepsAllFiles) _raft.Compact(Archive?.DroppableThrough(AppliedIndex, now) ?? AppliedIndex);
        Invariant.Holds(AppliedIndex <= _raft.CommitIndex, "what is applied is committed", AppliedIndex, _raft.CommitIndex);
        Invariant.Holds(_raft.Log.Base.Index <= AppliedIndex, "what has left the log is applied (K3)", _raft.Log.Base, AppliedIndex);
        SettledIndex = AppliedIndex;
        Lag.Tick(AppliedIndex, IsFilling, now);
        Membership committed = _raft.MembershipAt(_raft.CommitIndex);
        if (committed != _toldMembers && !committed.IsInitial) _ports.Observer.OnEvent(new MembersCommitted(_toldMembers = committed));
    }

    private void SubmitPersist(Effects effects)
    {
        if (effects.Persist.IsEmpty) return;
        StopFillingIfReplaced(effects.Persist);
        _raft.SealPersist();
        PersistBatch batch = effects.Persist;
        _freeSpace.SetLimits(batch, _saves.IsSaving);
        batch.MakesRoom = _raft.IsRoomShort && Machines is { Set.Replicas.IsEmpty: false } && !AddsData(batch);
        _submitted.Enqueue((batch.Ticket, batch));
        effects.Persist = _spareBatches.TryPop(out PersistBatch? spare) ? spare : new PersistBatch();
        _ports.Persistence.Submit(batch);
    }

    private void ReleasePromises()
    {
        while (_submitted.TryPeek(out (long Ticket, PersistBatch Batch) done) && done.Ticket <= _raft.DurableTicket)
        {
            _submitted.Dequeue();
            done.Batch.Reset();
            _spareBatches.Push(done.Batch);
        }

        while (_held.Due(_raft.DurableTicket) is { } due)
        {
            _sender.Send(due);
            _held.OnSent();
        }
    }

    /// <summary>Tells what has happened.</summary>
    /// <returns>The role, the term or the leader has changed.</returns>
    private bool TellEvents(Effects effects)
    {
        bool hasChanged = false;
        foreach (NodeEvent happened in effects.Events)
        {
            hasChanged |= happened is RoleChange;
            _ports.Observer.OnEvent(happened);
        }

        effects.Events.Clear();
        return hasChanged;
    }

    /// <summary>A pass may see leadership lost and won again: what waited under the old term is answered either way.</summary>
    private void EndTerm(TimeSpan now)
    {
        FailProposals();
        FailForwarded();
        FailRemoteReads();
        if (!_raft.Leader.IsNone) _ownSession.OnLeaderKnown(now);
    }
}
