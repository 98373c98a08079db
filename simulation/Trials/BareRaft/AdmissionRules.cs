using DEngine.Core.Identity;
using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Simulation.Trials.RaftParts;
using static DEngine.Simulation.Trials.RaftParts.RaftRule;

namespace DEngine.Simulation.Trials.BareRaft;

/// <summary>Which frames a node reads, what a leader forgets when a peer's life or directory changes, and what a node says of its peers to people.</summary>
internal sealed class AdmissionRules(RaftBench bench, ElectionRules elections) : RaftRules(bench)
{
    private readonly GateModel[] _gates = [.. Enumerable.Range(0, Chooser.Nodes + 1).Select(_ => new GateModel(bench.Start.Options.ElectionTimeoutMin))];
    private SenderVerdict _verdict;
    private PeerFacts? _due;
    private bool _reports;
    private TimeSpan? _asksSince;

    public override void Foresee()
    {
        if (Input is not FrameHead head) return;
        GateModel gate = _gates[From.Value];
        Incarnation before = gate.LifeOf(head.Said.Directory);
        bool isAnswer = head.Kind == MessageKind.AppendAccepted || (head.Kind == MessageKind.RecoveryNotice && Raft.IsLeader);
        bool follows = elections.ProtectsLeader && !Raft.IsLeader;
        _verdict = gate.Hear(head.Said, Raft.Stamp, Members.Find(From) ?? default, isAnswer, head.Answering, follows, Now);
        (bool isFork, _reports) = _verdict == SenderVerdict.EarlierLife && head.Kind != MessageKind.IdentityNotice
            ? gate.Refuse(head.Said, Now, Options.ElectionTimeoutMax)
            : (_verdict == SenderVerdict.LifeBeforeGoesOn && Raft.IsLeader && gate.Defer(head.Said.Incarnation), false);
        _due = null;
        if (!Raft.IsLeader || Raft.ProgressOf(From) is not { } peer) return;
        PeerFacts facts = PeerFacts.Of(peer);
        long next = Raft.Log.LastIndex + 1;
        _due = _verdict switch
        {
            SenderVerdict.Admitted when !before.IsNone && before != head.Said.Incarnation => facts.InNewLife(next),
            SenderVerdict.OtherDirectory when !peer.IsReplaced => facts.Replaced(next, Raft.Round),
            _ => isFork ? facts.Forked(next, Raft.Round) : facts,
        };
    }

    public override void Judge()
    {
        _asksSince = Raft.Role == Role.PreCandidate ? _asksSince ?? Now : null;
        foreach ((NodeId to, object message) in Bench.Sent)
        {
            if (message is PreVoteRequest) _gates[to.Value].AskedAt ??= Now;
        }

        if (Input is PassEnd pass) JudgeReports(Now - pass.Lately);
        if (Input is not FrameHead) return;
        Same(Bench.Result, _verdict == SenderVerdict.Admitted, "IDN: a frame is read if its sender's directory is believed");
        Same(Bench.HasTold(MembershipStage.PeerOlderImage), _reports, "TOLD: a peer that stays on an older image is reported once");
        if (_due is { } due) Same(PeerFacts.Of(Raft.ProgressOf(From)!), due, "IDN: a leader forgets what another life or directory has acknowledged, once");
    }

    private void JudgeReports(TimeSpan since)
    {
        TimeSpan longAgo = Now - (Options.ElectionTimeoutMin / 2);
        foreach (PeerProgress peer in Raft.Peers)
        {
            GateModel gate = _gates[peer.Id.Value];
            NodeIdentity named = Members.IdentityOf(peer.Id);
            NodeIdentity said = gate.Believed.Directory;
            bool isWiped = !named.IsNone && !said.IsNone && said != named && !gate.Believed.History.IsFormed;
            Same(Raft.IsSilent(peer.Id, Now), _asksSince < longAgo && gate.AskedAt < longAgo, "TOLD: a node that looks for votes names the silent peers");
            Same(Raft.IsWiped(peer.Id), _asksSince is not null && isWiped, "TOLD: a node that looks for votes names the peers on empty directories");
            if (!Raft.IsLeader) continue;
            DirectoryStanding standing = DirectoryStanding.Member;
            if (gate.IsOlderImage(since) || peer.Recovery?.Reason == RecoveryReason.Superseded) standing = DirectoryStanding.OlderImage;
            if (since < peer.AbandonedAt) standing = DirectoryStanding.Abandoned;
            if (peer.IsReplaced) standing = DirectoryStanding.Replaced;
            Same(Raft.StandingOf(peer, since), standing, "RPL: a leader knows what a member has lately run on");
        }
    }
}
