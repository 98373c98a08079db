using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Invariants.Exchanges;

/// <summary>
/// A leader sends each peer a recent digest once in each interval. It takes as confirmed what a majority has reported, no more and no less, and tells a peer
/// that differs from that majority as soon as it knows (S2).
/// </summary>
internal sealed class DigestRoundChecker(Node node, NodeOptions options)
{
    private readonly RaftNode _raft = node.Raft;
    private readonly List<Peer> _peers = [];
    private TimeSpan? _comparedAt;
    private long _term;
    private long _noticed;

    /// <summary>A leader's pass is over.</summary>
    /// <returns>Whether a comparison was due in it.</returns>
    public bool OnPass(in Footing before, List<Sent> sent, TimeSpan now)
    {
        bool isDue = !(now - _comparedAt < options.DigestInterval);
        if (isDue) _comparedAt = now;
        if (node.NextDeadline - _comparedAt > options.DigestInterval) throw new ViolationException($"WAIT {node.Id} would sleep through its next comparison");
        if (!isDue) return false;
        FollowPeers();
        before.JudgeDigests(node, FindAgreed(before.Applied));
        List<(NodeId To, DigestNotice Message)> notices = Sent.All<DigestNotice>(sent);
        if (before.Applied == 0 || _peers.Count == 0) return true;

        // Under load every node keeps only the spaced digests for long.
        long index = notices.Count > 0 ? notices[0].Message.Index : 0;
        long spaced = before.Applied - (before.Applied % options.DigestSpacing);
        bool isRight = spaced > _noticed ? index == spaced || (index == before.Applied && !node.TryGetDigest(spaced, out _)) : index == before.Applied;
        if (!isRight) throw new ViolationException($"DIG {node.Id} has applied {before.Applied} entries and compared {_noticed}, and compares {index}");
        _noticed = index;
        long confirmed = node.ConfirmedDigestIndex;
        foreach (Peer peer in _peers)
        {
            if (!Take(notices, peer, index, byMajority: index <= confirmed)) throw new ViolationException($"DIG {node.Id} does not compare with {peer.Id}");
            if (peer.IsOdd(confirmed)) TakeVerdict(notices, peer, peer.DiffersFrom);
            if (confirmed < index) TakeVerdict(notices, peer, confirmed);
        }

        JudgeRest(notices);
        return true;
    }

    /// <summary>A report has come to a leader.</summary>
    /// <returns>Whether it counts.</returns>
    public bool OnReport(NodeId from, DigestReport report, in Footing before, List<Sent> sent)
    {
        if (report.Term != _raft.Term || _term != _raft.Term || Find(from) is not { } peer || !node.TryGetDigest(report.Index, out ulong own)) return false;
        bool wasOdd = peer.IsOdd(before.Confirmed);
        peer.Add(report, isSame: report.Digest == own);
        if (!node.TryGetReportedDigest(from, out long index, out ulong digest) || (index, digest) != peer.Latest)
            throw new ViolationException($"TOLD {node.Id} shows ({index}, {digest}) as the digest of {from}, which has reported {peer.Latest}");
        if (report.Digest != own && Majorities.Agree(_raft.Membership, member => Find(member.Id)?.Latest == (report.Index, report.Digest)))
            throw new ViolationException($"DIG {node.Id} has heard a majority differ from it at entry {report.Index}, and goes on");

        long confirmed = Math.Max(before.Confirmed, FindAgreed(node.AppliedIndex));
        before.JudgeDigests(node, confirmed, doubted: peer.DiffersFrom > confirmed && _raft.Membership.IsVoter(from) ? report.Index : 0);
        List<(NodeId To, DigestNotice Message)> notices = Sent.All<DigestNotice>(sent);
        foreach (Peer other in _peers)
        {
            if (other.IsOdd(confirmed) && (confirmed > before.Confirmed || (other == peer && !wasOdd))) TakeVerdict(notices, other, other.DiffersFrom);
        }

        JudgeRest(notices);
        return true;
    }

    /// <summary>Reports count within a term, and among the same peers.</summary>
    private void FollowPeers()
    {
        ReadOnlySpan<PeerProgress> peers = _raft.Peers;
        bool isSame = _term == _raft.Term && peers.Length == _peers.Count;
        for (int i = 0; isSame && i < peers.Length; i++) isSame = peers[i].Id == _peers[i].Id;
        if (isSame) return;
        (_term, _noticed) = (_raft.Term, 0);
        _peers.Clear();
        foreach (PeerProgress peer in peers) _peers.Add(new Peer(peer.Id));
    }

    private long FindAgreed(long own)
    {
        long agreed = IsAgreed(own) ? own : 0;
        foreach (Peer peer in _peers)
        {
            if (peer.Agreed > agreed && IsAgreed(peer.Agreed)) agreed = peer.Agreed;
        }

        return agreed;
    }

    private bool IsAgreed(long index) => Majorities.Agree(
        _raft.Membership,
        (Checker: this, Own: node.Id, Index: index),
        static (asked, member) => member.Id == asked.Own || asked.Checker.Find(member.Id)?.Agreed >= asked.Index);

    private Peer? Find(NodeId id)
    {
        foreach (Peer peer in _peers)
        {
            if (peer.Id == id) return peer;
        }

        return null;
    }

    private void TakeVerdict(List<(NodeId To, DigestNotice Message)> notices, Peer peer, long index)
    {
        if (!Take(notices, peer, index, byMajority: true) && node.TryGetDigest(index, out _))
            throw new ViolationException($"DIG {node.Id} does not tell {peer.Id} what a majority has at entry {index}");
    }

    private bool Take(List<(NodeId To, DigestNotice Message)> notices, Peer peer, long index, bool byMajority)
    {
        bool isKnown = node.TryGetDigest(index, out ulong own);
        foreach ((NodeId to, DigestNotice notice) in notices)
        {
            if (to == peer.Id && notice == new DigestNotice(_term, index, isKnown ? own : notice.Digest, byMajority)) return notices.Remove((to, notice));
        }

        return false;
    }

    private void JudgeRest(List<(NodeId To, DigestNotice Message)> notices)
    {
        if (notices.Count > 0) throw new ViolationException($"COST {node.Id} sends {notices[0]} without a cause");
    }

    private sealed class Peer(NodeId id)
    {
        public NodeId Id => id;

        public (long Index, ulong Digest) Latest { get; private set; }

        public long Agreed { get; private set; }

        /// <summary>0: it is not known to differ.</summary>
        public long DiffersFrom { get; private set; }

        public bool IsOdd(long confirmed) => DiffersFrom > 0 && DiffersFrom <= confirmed;

        /// <summary>Digests are chains, so an agreement outweighs each difference up to its index: the peer has started again.</summary>
        public void Add(in DigestReport report, bool isSame)
        {
            if (report.Index >= Latest.Index) Latest = (report.Index, report.Digest);
            if (isSame) Agreed = Math.Max(Agreed, report.Index);
            else if (report.Index > Agreed && (DiffersFrom == 0 || report.Index < DiffersFrom)) DiffersFrom = report.Index;
            if (DiffersFrom <= Agreed) DiffersFrom = 0;
        }
    }
}
