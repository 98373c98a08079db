using DEngine.Core.Members;
using DEngine.Core.Orders;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants.Behavior;

namespace DEngine.Simulation.Invariants.Administration;

/// <summary>
/// Checks automatic promotion (Z13). A leader promotes a promotable learner soon after the learner has caught up, and only while it responds. It removes a
/// learner that makes no progress when the timeout expires, never removes one that makes progress, and warns about a stall at most once.
/// </summary>
internal sealed class PromotionChecker(RaftNode raft, RaftOptions options)
{
    private readonly List<Learner> _learners = [];
    private long _membersIndex;

    public void BeforePass(TimeSpan now)
    {
        if (!raft.IsLeader || !raft.Membership.HasPromotable)
        {
            _learners.Clear();
            return;
        }

        _membersIndex = raft.MembershipIndex;
        Refresh(now);
        foreach (Learner learner in _learners) Watch(learner, now);
    }

    public void OnEvent(NodeEvent happened, TimeSpan now)
    {
        if (happened is LearnerStalls stalls)
        {
            if (Find(stalls.Learner) is not { IsReported: false } learner || now - learner.ProgressAt < options.StaleLearnerTimeout / 10)
                throw Violation(stalls.Learner, "warns too early or twice about");
            learner.IsReported = true;
        }

        if (happened is not ChangeProposed { Order: null, IsReplacement: false } proposed) return;
        foreach (MembershipChange change in proposed.Changes) Check(change, now);
    }

    public void OnPass(TimeSpan now)
    {
        if (!raft.IsLeader || !raft.Membership.HasPromotable) return;

        // An admin request in this pass may have added a learner.
        Refresh(now);
        bool mayChange = ChangeChecker.FindObstacle(raft) is null;
        foreach (Learner learner in _learners)
        {
            PeerProgress peer = learner.Peer;
            long lag = raft.Log.LastIndex - peer.CountedMatch;
            bool isReady = mayChange && lag == 0 && now - peer.LastContact <= options.HeartbeatInterval && !raft.Membership.IdentityOf(peer.Id).IsNone
                && (!peer.IsWitness || MayAddWitness());
            learner.ReadySince = isReady ? learner.ReadySince ?? now : null;
            if (now - learner.ReadySince > Bounds.ForTimeout(options)) throw Violation(peer.Id, "does not promote");
            if (mayChange && now - learner.PossibleProgressAt > options.StaleLearnerTimeout * 2) throw Violation(peer.Id, "does not remove");
        }
    }

    private void Refresh(TimeSpan now)
    {
        _learners.RemoveAll(learner => raft.ProgressOf(learner.Peer.Id) != learner.Peer || !raft.Membership.FindOrDefault(learner.Peer.Id).IsPromotable);
        foreach (PeerProgress peer in raft.Peers)
        {
            if (raft.Membership.FindOrDefault(peer.Id).IsPromotable && Find(peer.Id) is null)
                _learners.Add(new Learner(peer) { ProgressAt = now, PossibleProgressAt = now });
        }
    }

    private void Watch(Learner learner, TimeSpan now)
    {
        PeerProgress peer = learner.Peer;
        long received = peer.SnapshotProgress;
        if (received > learner.Received || peer.CountedMatch > learner.MatchMax) learner.ProgressAt = now;
        if (received != learner.Received || peer.CountedMatch != learner.Match
            || (IsResponding(peer, now) && !ChangeChecker.IsFarBehind(raft, options, peer.Id)))
            (learner.PossibleProgressAt, learner.IsReported) = (now, false);
        (learner.Received, learner.Match, learner.MatchMax) = (received, peer.CountedMatch, Math.Max(learner.MatchMax, peer.CountedMatch));
    }

    private void Check(in MembershipChange change, TimeSpan now)
    {
        if (Find(change.Node) is not { Peer: var peer } learner) throw Violation(change.Node, "changes, without an admin request,");
        if (change.Target == MembershipTarget.Removed)
        {
            if (now - learner.ProgressAt < options.StaleLearnerTimeout) throw Violation(peer.Id, "prematurely removes");
        }
        else if (!IsResponding(peer, now) || peer.CountedMatch < _membersIndex || (peer.IsWitness && 2 * CountWitnesses() >= raft.Membership.Voters.Length))
        {
            throw Violation(peer.Id, "prematurely promotes");
        }
    }

    private bool IsResponding(PeerProgress peer, TimeSpan now) => now - peer.LastContact <= options.ElectionTimeoutMax;

    private int CountWitnesses() => raft.Membership.Voters.ToArray().Count(raft.Membership.IsWitness);

    private bool MayAddWitness() => _learners.Count == 1 && 2 * (CountWitnesses() + 1) < raft.Membership.Voters.Length + 1;

    private Learner? Find(NodeId node) => _learners.Find(learner => learner.Peer.Id == node);

    private ViolationException Violation(NodeId learner, string what) => new($"OPR {raft.Id} {what} {learner}; the members are {raft.Membership}");

    private sealed class Learner(PeerProgress peer)
    {
        public PeerProgress Peer => peer;

        public long Match { get; set; }

        public long MatchMax { get; set; }

        public long Received { get; set; }

        /// <summary>The last time that the learner held more entries than ever before, or its snapshot transfer made progress.</summary>
        public TimeSpan ProgressAt { get; set; }

        /// <summary>The last time that the learner's progress changed in any way, or it was responding and not far behind.</summary>
        public TimeSpan PossibleProgressAt { get; set; }

        /// <summary>Whether the leader has warned about the learner since <see cref="PossibleProgressAt"/>.</summary>
        public bool IsReported { get; set; }

        /// <summary>The time since which the learner could have been promoted in every pass, or null if it cannot be promoted now.</summary>
        public TimeSpan? ReadySince { get; set; }
    }
}
