using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Invariants.Exchanges;

/// <summary>
/// A node answers each notice with its own digest, at once or when it has applied so far. It asks the other voters if the leader says that a majority differs,
/// and their answers decide (S2). It sends no other digest.
/// </summary>
internal sealed class DigestAnswerChecker(Node node)
{
    private readonly RaftNode _raft = node.Raft;
    private readonly Dictionary<NodeId, ulong> _poll = [];
    private long _polledIndex;
    private DigestNotice? _waiting;

    public void OnNotice(NodeId from, in DigestNotice notice, in Footing before, List<Sent> sent)
    {
        bool isCurrent = notice.Term == _raft.Term && !_raft.IsWitness;
        if (isCurrent && from == _raft.Leader && notice.Index > node.AppliedIndex && _waiting?.Term != notice.Term) _waiting = notice;
        if (isCurrent && node.TryGetDigest(notice.Index, out ulong own)) JudgeAnswer(from, notice, own, before, sent);
        else JudgeSilence(before, sent);
    }

    /// <summary>A report has come to a node that does not lead.</summary>
    public void OnReport(NodeId from, DigestReport report, in Footing before, List<Sent> sent)
    {
        if (report.Term != _raft.Term || report.Index != _polledIndex || !node.TryGetDigest(report.Index, out ulong own))
        {
            JudgeSilence(before, sent);
            return;
        }

        _poll[from] = report.Digest;
        if (report.Digest != own && IsOfMajority(report.Digest))
            throw new ViolationException($"DIG {node.Id} has heard a majority differ from it at entry {report.Index}, and goes on");
        before.JudgeDigests(node, confirmed: IsOfMajority(own) ? report.Index : 0);
        JudgeSent(sent, null, []);
    }

    public void OnPass(in Footing before, List<Sent> sent)
    {
        DigestNotice? due = node.AppliedIndex > before.Applied && node.AppliedIndex >= _waiting?.Index ? _waiting : null;
        if (due is not null) _waiting = null;
        if (_raft.IsLeader) return;
        if (due is not { } notice || notice.Term != _raft.Term || _raft.Leader.IsNone || _raft.IsWitness)
        {
            JudgeSilence(before, sent);
            return;
        }

        // The entries that were applied behind it may have displaced that digest.
        if (node.TryGetDigest(notice.Index, out ulong own)) JudgeAnswer(_raft.Leader, notice, own, before, sent);
        else if (Sent.All<DigestReport>(sent) is [var report]) JudgeAnswer(_raft.Leader, notice, report.Message.Digest, before, sent);
    }

    /// <summary>Nothing has happened that bears on digests.</summary>
    public void JudgeSilence(in Footing before, List<Sent> sent)
    {
        before.JudgeDigests(node);
        if (sent.Count > 0) JudgeSent(sent, null, []);
    }

    private void JudgeAnswer(NodeId from, in DigestNotice notice, ulong own, in Footing before, List<Sent> sent)
    {
        bool isOfLeader = from == _raft.Leader;
        bool differs = isOfLeader && own != notice.Digest;

        // The logs themselves may differ there (Y6).
        if (differs && notice.Index > _raft.AgreedIndex)
        {
            JudgeSilence(before, sent);
            return;
        }

        long confirmed = isOfLeader && !differs && notice.ByMajority ? notice.Index : 0;
        before.JudgeDigests(node, confirmed, doubted: differs && _raft.Membership.IsVoter(from) ? notice.Index : 0);
        List<(NodeId, DigestNotice)> questions = differs && notice.ByMajority ? BeginPoll(notice, own) : [];
        JudgeSent(sent, (from, new DigestReport(_raft.Term, notice.Index, own)), questions);
    }

    private List<(NodeId, DigestNotice)> BeginPoll(in DigestNotice notice, ulong own)
    {
        if (notice.Index != _polledIndex) _poll.Clear();
        (_polledIndex, _poll[node.Id], _poll[_raft.Leader]) = (notice.Index, own, notice.Digest);
        List<(NodeId, DigestNotice)> questions = [];
        foreach (PeerProgress peer in _raft.Peers)
        {
            if (peer.Id != _raft.Leader && _raft.Membership.IsVoter(peer.Id)) questions.Add((peer.Id, notice with { Digest = own, ByMajority = false }));
        }

        return questions;
    }

    private void JudgeSent(List<Sent> sent, (NodeId, DigestReport)? owed, List<(NodeId, DigestNotice)> questions)
    {
        List<(NodeId, DigestReport)> reports = Sent.All<DigestReport>(sent);
        if (owed is { } answer ? reports.Count != 1 || reports[0] != answer : reports.Count > 0)
            throw new ViolationException($"DIG {node.Id} reports '{string.Join(", ", reports)}', and owes '{owed}'");
        List<(NodeId, DigestNotice)> asked = Sent.All<DigestNotice>(sent);
        if (!asked.SequenceEqual(questions))
            throw new ViolationException($"DIG {node.Id} asks '{string.Join(", ", asked)}', and has to ask '{string.Join(", ", questions)}'");
    }

    private bool IsOfMajority(ulong digest) => Majorities.Agree(_raft.Membership, member => _poll.TryGetValue(member.Id, out ulong said) && said == digest);
}
