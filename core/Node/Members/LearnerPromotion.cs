using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Orders;

/// <summary>
/// Handles promotable learners on the leader without an admin request (thesis §4.2.1). It promotes all learners that have caught up in one change, and removes
/// a learner that has made no progress for a long time (Z13). Each new leader restarts that timer.
/// </summary>
internal sealed class LearnerPromotion(RaftNode raft, RaftOptions options)
{
    private readonly List<Learner> _learners = [];
    private readonly List<MembershipChange> _changes = [];

    /// <summary>Promotes or removes learners. Called once in each pass.</summary>
    public void Tick(TimeSpan now)
    {
        if (raft.IsLeader && raft.Membership.HasPromotable) Decide(now);
        else if (_learners.Count > 0) _learners.Clear();
    }

    private void Decide(TimeSpan now)
    {
        _changes.Clear();
        _learners.RemoveAll(learner => raft.ProgressOf(learner.Peer.Id) != learner.Peer);
        foreach (PeerProgress peer in raft.Peers)
        {
            if (raft.Membership.FindOrDefault(peer.Id).Attributes.HasFlag(MemberAttributes.Promotable)) Watch(peer, now);
        }

        Membership before = raft.Membership;

        // Witnesses wait until they would be outnumbered by the other voters. Before that, a witness adds no safety, only one more node that must not fail.
        NodeId[] voters = [.. before.Voters, .. _changes.Where(change => change.Target == MembershipTarget.Voter).Select(change => change.Node)];
        if (2 * voters.Count(before.IsWitness) >= voters.Length)
            _changes.RemoveAll(change => change.Target == MembershipTarget.Voter && before.IsWitness(change.Node));
        if (_changes.Count > 0 && raft.ChangeMembership([.. _changes], now) == MembershipStatus.Proposed)
            raft.Effects.Events.Add(new ChangeProposed([.. _changes], Order: null, before));
    }

    private void Watch(PeerProgress peer, TimeSpan now)
    {
        if (_learners.Find(learner => learner.Peer == peer) is not { } learner) _learners.Add(learner = new Learner(peer));
        long lag = raft.Log.LastIndex - peer.CountedMatch;
        long received = peer.SnapshotProgress;
        bool isReady = raft.HasCaughtUp(peer.Id) && peer.CountedMatch >= raft.MembershipIndex && now - peer.LastContact <= options.HeartbeatInterval;
        if (isReady || peer.CountedMatch > learner.MatchMax || received > learner.Received) (learner.ProgressAt, learner.IsReported) = (now, false);
        (learner.MatchMax, learner.Received) = (Math.Max(learner.MatchMax, peer.CountedMatch), received);
        if (isReady)
        {
            _changes.Add(new MembershipChange(peer.Id, MembershipTarget.Voter));
        }
        else if (now - learner.ProgressAt >= options.StaleLearnerTimeout)
        {
            _changes.Add(new MembershipChange(peer.Id, MembershipTarget.Removed, StaysOut: true));
        }
        else if (now - learner.ProgressAt >= options.StaleLearnerTimeout / 2 && !learner.IsReported)
        {
            learner.IsReported = true;
            raft.Effects.Events.Add(new LearnerStalls(peer.Id, lag));
        }
    }

    private sealed class Learner(PeerProgress peer)
    {
        public PeerProgress Peer => peer;

        /// <summary>
        /// The highest match index that the learner has reached. A learner that keeps restarting and acknowledges the same entries again is not making
        /// progress.
        /// </summary>
        public long MatchMax { get; set; } = -1;

        /// <inheritdoc cref="PeerProgress.SnapshotProgress"/>
        public long Received { get; set; }

        public TimeSpan ProgressAt { get; set; }

        public bool IsReported { get; set; }
    }
}
