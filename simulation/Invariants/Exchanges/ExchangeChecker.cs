using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Core.Recovery;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;
using DEngine.Simulation.Invariants.Conduct;

namespace DEngine.Simulation.Invariants.Exchanges;

/// <summary>Gathers what one life of a node sends in each input and pass, and has it judged by what the node has heard.</summary>
internal sealed class ExchangeChecker(Node node, NodeOptions options, INetwork network, CampaignChecker campaigns, DiskWait disk)
{
    private readonly RaftNode _raft = node.Raft;
    private readonly List<Sent> _sent = [];
    private readonly DigestAnswerChecker _answers = new(node);
    private readonly DigestRoundChecker _rounds = new(node, options);
    private readonly FillChecker _fills = new(node, options.Raft);
    private readonly RecoveryNoticeChecker _notices = new(node.Raft, options.Raft, campaigns);
    private readonly FollowerChecker _follower = new(node.Raft, campaigns, disk);
    private readonly StampChecker _stamps = new(node.Raft);
    private readonly RetentionChecker _retention = new(node, options);
    private readonly PaceChecker _pace = new(node.Raft, options.Snapshots);
    private readonly PollChecker _poll = new(node.Raft);
    private Footing _before = Footing.Of(node);

    /// <summary>A digest has come from a directory that the members do not know, and the node may have taken it or not.</summary>
    private bool _areDigestsUnsure;

    public DeadlineChecker Deadlines { get; } = new(node, options);

    public void BeforeFrame(NodeId from) => _notices.BeforeFrame(from);

    /// <param name="heard">A frame that has been taken in.</param>
    /// <param name="stance">The node before it.</param>
    /// <param name="isExpected">It comes from the directory that the members know.</param>
    /// <param name="isRefused">The node has said that it does not believe it.</param>
    /// <param name="now">By the node's clock.</param>
    public void OnFrame(in Heard heard, in Stance stance, bool isExpected, bool isRefused, TimeSpan now)
    {
        if (heard.Kind is MessageKind.DigestNotice or MessageKind.DigestReport) OnDigest(heard, isExpected);
        else if (heard.Kind is MessageKind.FillRequest or MessageKind.FillAnswer) _fills.OnFrame(heard, _sent);
        else if (heard.Kind == MessageKind.ReadIndexResponse) Deadlines.OnResponse(heard.From, heard.As<ReadIndexResponse>(), heard.IsValid, now);
        else if (heard.Kind == MessageKind.RecoveryNotice && heard.As<RecoveryNotice>() is { Step: RecoveryStep.Answer } answer) _poll.OnAnswer(heard, answer);
        _follower.OnFrame(heard, stance, _before, isRefused, now);
        _notices.OnFrame(heard, stance, _before, now);
    }

    public void OnConcluded(RecoveryEvent told) => _poll.OnConcluded(told);

    public void OnSnapshotRead(SnapshotRequest.Read read, TimeSpan now) => _pace.OnRead(read, now);

    public void OnSent(NodeId target, ReadOnlySpan<byte> frame, TimeSpan now)
    {
        switch (FrameFormat.KindOf(frame))
        {
            case MessageKind.DigestNotice or MessageKind.DigestReport or MessageKind.FillRequest or MessageKind.FillAnswer or MessageKind.RecoveryNotice:
                _sent.Add(new Sent(target, frame.ToArray()));
                break;
            case MessageKind.AppendAccepted:
                _follower.OnSent(Heard.Read<AppendAccepted>(frame));
                break;
            case MessageKind.ReadIndexRequest:
                Deadlines.OnSent(target, Heard.Read<ReadIndexRequest>(frame), now);
                break;
            case MessageKind.ForwardedCommand when !network.IsConnected(target):
                throw new ViolationException($"ANS {node.Id} forwards a command to {target} without a connection, and could have refused it for certain");
            case MessageKind.PreVoteRequest when !_raft.Membership.IsVoter(target):
                throw new ViolationException($"COST {node.Id} asks {target} for a vote, which has none");
        }
    }

    /// <summary>A frame or another input is over.</summary>
    public void OnInput(TimeSpan now)
    {
        _notices.OnStep(_before);
        EndStep(now);
    }

    public void OnPass(TimeSpan now)
    {
        if (!_areDigestsUnsure)
        {
            _answers.OnPass(_before, _sent);
            if (_raft.IsLeader && !_rounds.OnPass(_before, _sent, now)) _answers.JudgeSilence(_before, _sent);
        }

        _fills.OnPass(_sent, now);
        _notices.OnPass(_before, _sent, now);
        if (_before.IsRecovering) JudgePoll();
        if (_raft.IsLeader) _pace.OnPass(now);
        _retention.OnPass(_before, now);
        _follower.OnPass();
        Deadlines.OnPass(now);
        GateChecker.Judge(node, now);
        EndStep(now);
    }

    private void JudgePoll()
    {
        foreach ((_, RecoveryNotice notice) in Sent.All<RecoveryNotice>(_sent))
        {
            if (notice.Step != RecoveryStep.Report) continue;
            _poll.OnAsked(notice.Id);
            _poll.JudgeMissing();
            return;
        }
    }

    private void OnDigest(in Heard heard, bool isExpected)
    {
        bool isAdmitted = _raft.SaidBy(heard.From) == heard.Sender;
        _areDigestsUnsure |= isAdmitted && !isExpected;
        if (_areDigestsUnsure) return;
        if (!isAdmitted) _answers.JudgeSilence(_before, _sent);
        else if (heard.Kind == MessageKind.DigestNotice) _answers.OnNotice(heard.From, heard.As<DigestNotice>(), _before, _sent);
        else if (!_raft.IsLeader) _answers.OnReport(heard.From, heard.As<DigestReport>(), _before, _sent);
        else if (!_rounds.OnReport(heard.From, heard.As<DigestReport>(), _before, _sent)) _answers.JudgeSilence(_before, _sent);
    }

    private void EndStep(TimeSpan now)
    {
        if (_raft.IsLeader && _raft.Log.LastIndex > _before.Last.Index) _stamps.OnAppended(_raft.Log[_raft.Log.LastIndex].Stamp.Time, now);
        _before = Footing.Of(node);
        _sent.Clear();
    }
}
