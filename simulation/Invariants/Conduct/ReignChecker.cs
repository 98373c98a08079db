using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Wire;

namespace DEngine.Simulation.Invariants.Conduct;

/// <summary>A leader keeps its term while a quorum answers it and its disk works, and no longer. It hands over for a reason, and for a limited time.</summary>
internal sealed class ReignChecker(RaftNode raft, RaftOptions options, DiskWait disk, PeerViews peers)
{
    private TimeSpan _transferBegan;

    /// <summary>An operator has given this node an order that is not answered yet, and which it may serve itself in any pass.</summary>
    public bool HasOrder { get; set; }

    public void OnFrame(in Heard heard, in Stance before, TimeSpan now)
    {
        if (before.Role != Role.Leader) return;

        // A higher term is judged as a term.
        if (!raft.IsLeader && raft.Term == before.Term && !(heard.Kind == MessageKind.IdentityNotice && !raft.IsMember))
            throw Dear($"steps down for a {heard.Kind} of {heard.From}");
        if (!raft.IsLeader || raft.TransferTarget == before.TransferTarget) return;
        if (heard.Kind != MessageKind.OrderRequest) throw Dear($"begins or ends a transfer for a {heard.Kind} of {heard.From}");
        _transferBegan = now;
    }

    /// <summary>The owner of the process has asked for a transfer, or for a stop.</summary>
    public void OnTransferAsked(TimeSpan now) => _transferBegan = now;

    /// <param name="before">The node before the pass.</param>
    /// <param name="told">Why the node says that it has stepped down in it; null: it does not say.</param>
    /// <param name="now">Of the pass.</param>
    public void OnPass(in Stance before, SteppedDown? told, TimeSpan now)
    {
        if (before.Role == Role.Leader && !raft.IsLeader) JudgeStepDown(told, now);
        else if (told is not null) throw new ViolationException($"TOLD {raft.Id} tells {told}, and has not stepped down");
        if (!before.LeadsOn(raft)) return;
        if (!raft.IsAlone && !IsHeardByQuorum(now, surely: false))
            throw new ViolationException($"WAIT {raft.Id} has heard no quorum for an election timeout, and goes on leading");
        if (!before.TransferTarget.IsNone || !raft.TransferTarget.IsNone) JudgeTransfer(before, now);
    }

    /// <summary>Nothing is due until the last instant before the leader wants to be woken.</summary>
    public void JudgeSleep(TimeSpan until)
    {
        if (!raft.IsAlone && !IsHeardByQuorum(until, surely: false)) throw new ViolationException($"WAIT {raft.Id} would sleep through the loss of its quorum");
        if (!raft.IsAlone && disk.HasHung(options.ElectionTimeoutMax * 2, until)) throw new ViolationException($"WAIT {raft.Id} leads on a disk that hangs");
        if (!raft.TransferTarget.IsNone && until - _transferBegan >= options.ElectionTimeoutMax)
            throw new ViolationException($"WAIT {raft.Id} would sleep through the end of its transfer");
    }

    private void JudgeStepDown(SteppedDown? told, TimeSpan now)
    {
        bool Says(string words) => told.Reason.Contains(words, StringComparison.Ordinal);
        bool isTrue = told is null
            ? !raft.Membership.IsVoter(raft.Id) || !raft.IsMember
            : (Says("no majority") && !IsHeardByQuorum(now, surely: true)) || (Says("disk") && disk.HasWaited(options.ElectionTimeoutMax * 2, now));
        if (!isTrue) throw Dear(told is null ? "steps down, and does not say why" : $"steps down, and it is not so that {told.Reason}");
    }

    private void JudgeTransfer(in Stance before, TimeSpan now)
    {
        if (!before.TransferTarget.IsNone && now - _transferBegan < options.ElectionTimeoutMax)
        {
            if (raft.TransferTarget != before.TransferTarget) throw Dear($"gives its transfer to {before.TransferTarget} up early");
            return;
        }

        if (raft.TransferTarget.IsNone) return;
        _transferBegan = now;
        if (HasOrder) return;
        if (!(raft.IsStorageFull && raft.CommitIndex > raft.DurableIndex) && !disk.HasWaited(options.ElectionTimeoutMax, now))
            throw Dear($"hands over to {raft.TransferTarget}, or goes on trying to, although its disk works and no one has asked");
        long held = raft.ProgressOf(raft.TransferTarget)!.Match;
        foreach (PeerProgress peer in raft.Peers)
        {
            if (peer.Counts && peer.Match > held && raft.Membership.Find(peer.Id) is { IsVoter: true, IsWitness: false })
                throw Dear($"hands over to {raft.TransferTarget}, although {peer.Id} holds more");
        }
    }

    private bool IsHeardByQuorum(TimeSpan now, bool surely) => Majorities.Agree(
        raft.Membership, (Checker: this, Now: now, Surely: surely), static (asked, member) => asked.Checker.IsHeard(member, asked.Now, asked.Surely));

    private bool IsHeard(in Member member, TimeSpan now, bool surely) =>
        member.Id == raft.Id || (peers.Find(member.Id) is { } peer
            && (surely ? peer.Progress.Counts && now - peer.AnsweredAt < options.ElectionTimeoutMax : now - peer.HeardAt < options.ElectionTimeoutMax));

    private ViolationException Dear(string what) => new($"TERM {raft.Id} {what}, in term {raft.Term}");
}
