using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Simulation.Invariants.Conduct;

namespace DEngine.Simulation.Invariants.Exchanges;

/// <summary>Each notice about a recovery has a cause, each cause has its notice in the next pass, and the notice is true (Y1, Y3).</summary>
internal sealed class RecoveryNoticeChecker(RaftNode raft, RaftOptions options, CampaignChecker campaigns)
{
    private readonly List<Due> _due = [];
    private ulong? _ownId;
    private TimeSpan? _askedAroundAt;
    private PeerRecovery? _peerRecovery;

    public void BeforeFrame(NodeId from) => _peerRecovery = raft.IsLeader ? raft.ProgressOf(from)?.Recovery : null;

    /// <summary>The frame has been taken in. Only a valid one obliges to anything.</summary>
    public void OnFrame(in Heard heard, in Stance stance, in Footing before, TimeSpan now)
    {
        bool isOfLeader = heard.Term == raft.Term && heard.From == raft.Leader;
        switch (heard.Kind)
        {
            case MessageKind.Heartbeat when isOfLeader && !before.Counts && !raft.IsAbandoned:
                _due.Add(new Due(heard.From, RecoveryStep.Request, heard.IsValid, Last: raft.Log.Last, Reason: raft.IsRecovering ? raft.Recovery : null));
                break;
            case MessageKind.HeartbeatResponse when _peerRecovery is { } recovery && heard.As<HeartbeatResponse>() is { Round: > 0 } answer:
                bool isOwed = IsOfMember(heard, answer.Follower) && answer.Round <= raft.Round && raft.ProgressOf(heard.From)!.Recovery is not null;
                _due.Add(new Due(heard.From, RecoveryStep.Target, isOwed, recovery.Id, recovery.Target));
                break;
            case MessageKind.PreVoteRequest when raft.IsWitness && heard.As<PreVoteRequest>().LastLog < raft.Log.Last && !campaigns.MustProtect(stance, now):
                bool isFree = !campaigns.MayProtect(stance, now) && !raft.ProtectsLeader();
                _due.Add(new Due(heard.From, RecoveryStep.Witnessed, heard.IsValid && isFree, Last: raft.Log.Last));
                break;
            case MessageKind.AppendAccepted when raft.IsLeader && !raft.Log.Contains(heard.As<AppendAccepted>().Match):
                _due.Add(new Due(heard.From, RecoveryStep.Contradiction, IsOwed: false));
                break;
            case MessageKind.RecoveryNotice:
                OnNotice(heard, heard.As<RecoveryNotice>(), isOfLeader, before);
                break;
        }
    }

    /// <summary>After a frame or another input: a node that counts again says so to its leader.</summary>
    public void OnStep(in Footing before)
    {
        if (before.IsRecovering && !raft.IsRecovering && !before.Counts && !raft.IsLeader && !raft.Leader.IsNone)
            _due.Add(new Due(raft.Leader, RecoveryStep.Over, IsOwed: !raft.IsAbandoned));
    }

    public void OnPass(in Footing before, List<Sent> sent, TimeSpan now)
    {
        if (sent.Count == 0 && _due.Count == 0) return;
        int asked = 0;
        foreach ((NodeId to, RecoveryNotice notice) in Sent.All<RecoveryNotice>(sent))
        {
            if (notice.Step == RecoveryStep.Report) asked++;
            if (!HasCause(to, notice, before, now)) throw new ViolationException($"COST {raft.Id} sends {to} {notice}, which is untrue or has no cause");
            if (notice.Step == RecoveryStep.Request) _ownId = notice.Id;
        }

        if (asked > 0) _askedAroundAt = now;
        if (asked > 0 && asked < raft.Membership.Members.Length - 1) throw new ViolationException($"WAIT {raft.Id} asks only {asked} peers what they hold");
        foreach (Due due in _due)
        {
            if (due.IsOwed) throw new ViolationException($"WAIT {raft.Id} owes {due.To} a notice: {due.Step}");
        }

        _due.Clear();
    }

    private bool HasCause(NodeId to, RecoveryNotice notice, in Footing before, TimeSpan now)
    {
        if (notice.Step == RecoveryStep.Abandoned) return raft.IsAbandoned;

        // The first voter of a new cluster has a shorter timeout.
        bool isEarly = now - _askedAroundAt < options.ElectionTimeoutMin && !raft.Membership.IsInitial;
        if (notice.Step == RecoveryStep.Report) return before.IsRecovering && notice.Last == before.Last && !isEarly;
        int owed = _due.FindIndex(due => due.IsOwed && due.Fits(to, notice));
        if (owed >= 0) _due.RemoveAt(owed);

        // A recovery may also end by a timeout, in this very pass.
        return owed >= 0 || _due.Exists(due => due.Fits(to, notice)) || (notice.Step == RecoveryStep.Over && before.IsRecovering && !raft.IsRecovering);
    }

    private void OnNotice(in Heard heard, in RecoveryNotice notice, bool isOfLeader, in Footing before)
    {
        switch (notice.Step)
        {
            case RecoveryStep.Report:
                _due.Add(new Due(heard.From, RecoveryStep.Answer, heard.IsValid, notice.Id, raft.Log.Last, raft.Recovery));
                break;
            case RecoveryStep.Target when isOfLeader && before.Counts:
                _due.Add(new Due(heard.From, RecoveryStep.Over, heard.IsValid, notice.Id));
                break;
            case RecoveryStep.Target when isOfLeader:
                // A node that turns out to be an older image begins another recovery.
                bool isOfEarlierLife = _ownId is { } own && own != notice.Id && raft.Recovery != RecoveryReason.Superseded;
                _due.Add(new Due(heard.From, RecoveryStep.Request, heard.IsValid && isOfEarlierLife));
                break;
            case RecoveryStep.Request or RecoveryStep.Over or RecoveryStep.Abandoned when raft.IsLeader && heard.Term == raft.Term:
                OnNoticeOfPeer(heard, notice, before);
                break;
        }
    }

    /// <summary>A leader forgets what a peer has acknowledged when that begins to recover, and counts it again when that recovery is over.</summary>
    private void OnNoticeOfPeer(in Heard heard, in RecoveryNotice notice, in Footing before)
    {
        bool isOfMember = IsOfMember(heard, notice.Sender);
        bool isKnown = _peerRecovery?.Id == notice.Id;
        if (notice.Step == RecoveryStep.Request)
            _due.Add(new Due(heard.From, RecoveryStep.Target, isOfMember, notice.Id, isKnown ? _peerRecovery!.Value.Target : before.Last));
        if (!isOfMember) return;
        PeerProgress peer = raft.ProgressOf(heard.From)!;
        bool isHeeded = notice.Step switch
        {
            RecoveryStep.Request => !peer.Counts && (isKnown || peer.Match == 0),
            RecoveryStep.Over => peer.Recovery == (isKnown ? null : _peerRecovery),
            _ => peer.IsAbandoned,
        };
        if (!isHeeded) throw new ViolationException($"ACC {raft.Id} hears {notice} of {heard.From}, and takes it to have {peer.Match} entries and '{peer.Recovery}'");
    }

    /// <summary>The leader has heard it of a member in this term, and nothing speaks against that directory.</summary>
    private bool IsOfMember(in Heard heard, NodeIdentity sender) =>
        heard.IsValid && raft.IsLeader && heard.Term == raft.Term && raft.Membership.IdentityOf(heard.From) == sender
        && raft.ProgressOf(heard.From) is { IsReplaced: false };

    /// <summary>A notice that may be sent, or has to be; null stands for any value.</summary>
    private readonly record struct Due(NodeId To, RecoveryStep Step, bool IsOwed, ulong? Id = null, LogPosition? Last = null, RecoveryReason? Reason = null)
    {
        public bool Fits(NodeId to, in RecoveryNotice notice) =>
            (to, notice.Step, notice.Id, notice.Last, notice.Reason) == (To, Step, Id ?? notice.Id, Last ?? notice.Last, Reason ?? notice.Reason);
    }
}
