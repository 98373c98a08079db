using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.Reads;
using DEngine.Core.Replication;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Divergence;

/// <summary>
/// Compares what the nodes have applied (S2). The leader periodically sends its digest at an index, and the others respond with theirs at the same index. A
/// node that differs from a majority stops. If two nodes differ and no majority has decided which is correct, neither serves any requests.
/// </summary>
internal sealed class DigestComparison(RaftNode raft, Applier applier, MessageSender sender, INodeObserver observer, ReadGate gate, NodeOptions options)
{
    private readonly DigestPoll _poll = new();
    private PeerDigestStatus[] _peerStatuses = [];
    private long _peerStatusesTerm;
    private TimeSpan _nextDigestAt;
    private long _noticedIndex;
    private long _previousNoticedIndex;
    private DigestNotice _pendingNotice;
    private long _pendingNoticeIndex = long.MaxValue;

    /// <summary>The highest index at which a majority of the voters is known to have this node's digest, or 0 if there is none yet.</summary>
    public long ConfirmedIndex { get; private set; }

    /// <summary>
    /// The index of an unresolved digest mismatch, or 0 if there is none. At this index, this node is known to differ from another, and no majority has decided
    /// which is correct. While it is not 0, requests are rejected as if there were no leader.
    /// </summary>
    public long MismatchIndex { get; private set; }

    /// <summary>
    /// Whether this node stops reporting its digest. A leader then does not count it as <see cref="IsUpToDate"/>, and does not move leadership to it by
    /// preference.
    /// </summary>
    public bool WithholdsReports { private get; set; }

    /// <summary>Whether the state may differ from the cluster's state at the applied index, so that nothing is served.</summary>
    public bool IsStateUntrusted => MismatchIndex > 0 || raft.IsAbandoned || raft.IsWitness;

    /// <summary>The time at which <see cref="CompareIfDue"/> next has work to do, or null if this node is not the leader.</summary>
    public TimeSpan? NextDeadline => raft.IsLeader ? _nextDigestAt : null;

    /// <summary>Whether this node is the leader, and the comparison results belong to its current term.</summary>
    private bool IsComparing => raft.IsLeader && _peerStatusesTerm == raft.Term;

    /// <summary>
    /// Gets the digest that a voter last reported to this leader. Returns false if the voter has reported nothing in this term, or if this node is not the
    /// leader.
    /// </summary>
    public bool TryGetReported(NodeId peer, out long index, out ulong digest)
    {
        PeerDigestStatus? status = IsComparing ? StatusOf(peer) : null;
        index = status?.ReportedIndex ?? 0;
        digest = status?.ReportedDigest ?? 0;
        return index > 0;
    }

    /// <summary>Whether a peer has applied what this leader had applied one comparison before the latest, with the same result.</summary>
    public bool IsUpToDate(NodeId peer) =>
        IsComparing && StatusOf(peer) is { DiffersFrom: 0, AgreedIndex: > 0 and var agreed } && agreed >= _previousNoticedIndex;

    /// <summary>
    /// Resets the confirmation after a snapshot has replaced the state, because the majority confirmed the old state. An unresolved mismatch remains until a
    /// majority confirms the new state.
    /// </summary>
    public void OnRestored() => ConfirmedIndex = 0;

    /// <summary>Sends this node's digest to all peers, if it is the leader and the next comparison is due.</summary>
    public void CompareIfDue(TimeSpan now)
    {
        if (!raft.IsLeader || now < _nextDigestAt) return;
        _nextDigestAt = now + options.DigestInterval;
        PreparePeerStatuses();

        // A leader that is a majority by itself gets no responses that could confirm its digest.
        Confirm(AgreedByMajority());
        long index = IndexToCompare();
        if (!applier.TryGetDigest(index, out ulong digest)) return;
        (_previousNoticedIndex, _noticedIndex) = (_noticedIndex, index);
        foreach (PeerDigestStatus status in _peerStatuses)
        {
            sender.Send(status.Peer, new DigestNotice(raft.Term, index, digest, ByMajority: index <= ConfirmedIndex));

            // Both may have forgotten the index at which the peer first differed. Digests are chains, so it also differs at the confirmed index.
            if (HasDiverged(status)) SendMajorityDigest(status.Peer, status.DiffersFrom);
            if (ConfirmedIndex < index) SendMajorityDigest(status.Peer, ConfirmedIndex);
        }
    }

    /// <summary>
    /// Returns the index to compare at. Under load, this is a multiple of the spacing, whose digest every node keeps for a long time. Otherwise, or if a
    /// snapshot covers that index, it is the applied index.
    /// </summary>
    private long IndexToCompare()
    {
        long spaced = applier.AppliedIndex - (applier.AppliedIndex % options.DigestSpacing);
        return spaced > _noticedIndex && applier.TryGetDigest(spaced, out _) ? spaced : applier.AppliedIndex;
    }

    /// <summary>
    /// Resets the comparison results if the term or the peers have changed. A report from an earlier term may have come from an earlier incarnation of the
    /// peer.
    /// </summary>
    private void PreparePeerStatuses()
    {
        ReadOnlySpan<PeerProgress> peers = raft.Peers;
        bool isAsBefore = IsComparing && peers.Length == _peerStatuses.Length;
        for (int i = 0; isAsBefore && i < peers.Length; i++) isAsBefore = peers[i].Id == _peerStatuses[i].Peer;
        if (isAsBefore) return;
        _peerStatuses = new PeerDigestStatus[peers.Length];
        for (int i = 0; i < peers.Length; i++) _peerStatuses[i] = new PeerDigestStatus(peers[i].Id);
        _peerStatusesTerm = raft.Term;
        (_previousNoticedIndex, _noticedIndex) = (0, 0);
    }

    /// <summary>
    /// Handles a digest notice. Either the leader reports its digest, or a follower asks for this node's digest because the leader has told it that it differs
    /// from a majority.
    /// </summary>
    public void OnNotice(NodeId from, in DigestNotice notice)
    {
        if (notice.Term != raft.Term || raft.IsWitness) return;
        if (from != raft.Leader || raft.IsLeader)
        {
            if (applier.TryGetDigest(notice.Index, out ulong asked)) Report(from, notice.Index, asked);
            return;
        }

        if (notice.Index <= applier.AppliedIndex)
        {
            Compare(notice);
        }
        else if (_pendingNoticeIndex == long.MaxValue || _pendingNotice.Term != notice.Term)
        {
            // The first notice is kept until its entry is applied, so that a node that always lags behind is compared too.
            _pendingNotice = notice;
            _pendingNoticeIndex = notice.Index;
        }
    }

    /// <summary>Responds to the notice that has been waiting for this entry, if there is one.</summary>
    public void OnApplied(long index)
    {
        if (index < _pendingNoticeIndex) return;
        _pendingNoticeIndex = long.MaxValue;
        if (_pendingNotice.Term == raft.Term && !raft.IsLeader && !raft.Leader.IsNone && !raft.IsWitness) Compare(_pendingNotice);
    }

    private void Compare(in DigestNotice notice)
    {
        if (!applier.TryGetDigest(notice.Index, out ulong own)) return;
        if (own == notice.Digest)
        {
            if (notice.ByMajority) Confirm(notice.Index);
        }
        else if (notice.Index > raft.AgreedIndex)
        {
            // After an accepted data loss, the logs themselves may differ at that index (Y6), so this does not mean that the same entries had different
            // effects.
            return;
        }
        else if (notice.ByMajority)
        {
            AskOthers(notice, own);
        }
        else
        {
            RecordMismatch(raft.Leader, notice.Index, own, notice.Digest);
        }

        if (!WithholdsReports) Report(raft.Leader, notice.Index, own);
    }

    private void Report(NodeId to, long index, ulong own) => sender.Send(to, new DigestReport(raft.Term, index, own));

    /// <summary>
    /// Asks the other voters for their digests, after the leader has reported that a majority differs from this node. The claim of a single node is not trusted
    /// (M2).
    /// </summary>
    private void AskOthers(in DigestNotice notice, ulong own)
    {
        RecordMismatch(raft.Leader, notice.Index, own, notice.Digest);
        _poll.Begin(notice.Index);
        _poll.Add(raft.Id, own);
        _poll.Add(raft.Leader, notice.Digest);
        foreach (PeerProgress peer in raft.Peers)
        {
            if (peer.Id != raft.Leader && raft.Membership.IsVoter(peer.Id))
                sender.Send(peer.Id, new DigestNotice(raft.Term, notice.Index, own, ByMajority: false));
        }
    }

    /// <summary>Handles another voter's response to a poll. A majority either confirms this node's digest, or makes the node stop.</summary>
    private void OnPollResponse(NodeId from, in DigestReport report)
    {
        if (report.Index != _poll.Index || !applier.TryGetDigest(report.Index, out ulong own)) return;
        _poll.Add(from, report.Digest);
        if (_poll.IsMajority(raft.Membership, own)) Confirm(report.Index);
        else if (report.Digest != own && _poll.IsMajority(raft.Membership, report.Digest))
            throw StateDivergedException.FromMajority(raft.Id, report.Index, own, report.Digest);
    }

    /// <summary>Handles a node's report of its digest at an index that it was asked about.</summary>
    public void OnReport(NodeId from, in DigestReport report)
    {
        if (report.Term == raft.Term && !raft.IsLeader) OnPollResponse(from, report);
        if (!IsComparing || report.Term != raft.Term) return;
        if (StatusOf(from) is not { } status || !applier.TryGetDigest(report.Index, out ulong own)) return;
        long confirmed = ConfirmedIndex;
        bool hadDiverged = HasDiverged(status);
        status.OnReport(report.Index, report.Digest, report.Digest == own);
        if (report.Digest != own) CheckOwnDigest(report, own);
        Confirm(AgreedByMajority());
        if (!HasDiverged(status) && status.DiffersFrom > 0) RecordMismatch(from, report.Index, own, report.Digest);
        foreach (PeerDigestStatus other in _peerStatuses)
        {
            // A peer that has already been notified is notified again at the next comparison, and not after every response.
            bool isNews = ConfirmedIndex > confirmed || (other == status && !hadDiverged);
            if (isNews && HasDiverged(other)) SendMajorityDigest(other.Peer, other.DiffersFrom);
        }
    }

    /// <summary>Stops the leader if a majority of the voters reports the same digest at this index, and that digest differs from the leader's.</summary>
    private void CheckOwnDigest(in DigestReport report, ulong own)
    {
        (long index, ulong digest) = (report.Index, report.Digest);
        bool isMajority = raft.Membership.IsQuorum(
            voter => StatusOf(voter) is { } status && status.ReportedIndex == index && status.ReportedDigest == digest);
        if (isMajority) throw StateDivergedException.FromMajority(raft.Id, index, own, digest);
    }

    private long AgreedByMajority() => raft.Membership.ReachedByQuorum(
        this, static (comparison, voter) => comparison.AgreedIndexOf(voter));

    private long AgreedIndexOf(NodeId voter) => voter == raft.Id ? applier.AppliedIndex : StatusOf(voter)?.AgreedIndex ?? 0;

    /// <summary>Records that a majority has this node's digest at an index. Because digests are chains, that also confirms all earlier indexes.</summary>
    private void Confirm(long index)
    {
        if (index <= ConfirmedIndex) return;
        ConfirmedIndex = index;
        if (MismatchIndex == 0 || MismatchIndex > index) return;
        MismatchIndex = 0;
        observer.OnEvent(new StateConfirmed(index));
    }

    private void RecordMismatch(NodeId other, long index, ulong own, ulong others)
    {
        // A majority has confirmed this node's digests up to the confirmed index. A mismatch with a learner decides nothing.
        if (index <= ConfirmedIndex || !raft.Membership.IsVoter(other)) return;
        if (!IsStateUntrusted) observer.OnEvent(new StateDiffers(other, index, own, others));
        MismatchIndex = Math.Max(MismatchIndex, index);
        gate.Hide();
    }

    /// <summary>Returns whether a peer has a different digest at an index where a majority is known to have the leader's.</summary>
    private bool HasDiverged(PeerDigestStatus status) => status.DiffersFrom > 0 && status.DiffersFrom <= ConfirmedIndex;

    private void SendMajorityDigest(NodeId peer, long index)
    {
        if (applier.TryGetDigest(index, out ulong digest)) sender.Send(peer, new DigestNotice(raft.Term, index, digest, ByMajority: true));
    }

    private PeerDigestStatus? StatusOf(NodeId peer)
    {
        foreach (PeerDigestStatus status in _peerStatuses)
        {
            if (status.Peer == peer) return status;
        }

        return null;
    }
}
